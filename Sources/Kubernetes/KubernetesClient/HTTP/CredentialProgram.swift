internal import Platform

/// Runs the `exec` plugins of kubeconfig files.
package enum CredentialProgram {
    /// Returns what the program prints. There is no timeout, since it may wait for the user to log in.
    package static func run(_ program: KubernetesAccess.Program) throws(KubernetesError) -> [UInt8] {
        guard let name = program.command.first, !name.isEmpty else {
            throw KubernetesError(.unauthorized, "the kubeconfig names no program for credentials: exec.command is empty")
        }
        do {
            return try HelperProgram(program.command, environment: program.environment).run()
        } catch {
            throw KubernetesError(.unauthorized, "\(name), which the kubeconfig names for credentials, \(error)")
        }
    }

    /// All environment variables of this process.
    package static func environment() -> [String: String] { HelperProgram.processEnvironment() }
}
