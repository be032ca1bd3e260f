package import Platform

/// The kubeconfig file and context that a command line names.
package struct KubeconfigChoice: Sendable, Hashable {
    package var file: String?
    package var context: String?

    package init(file: String? = nil, context: String? = nil) {
        self.file = file
        self.context = context
    }

    /// In a pod that nobody gave a kubeconfig, its service account; else the user of the kubeconfig.
    package func access(
        environment: [String: String] = CredentialProgram.environment(), disk: any Disk = RealDisk()
    ) throws(CommandError) -> (access: KubernetesAccess, isInPod: Bool) {
        var environment = environment
        do throws(KubernetesError) {
            let isGiven = self.file != nil || self.context != nil || !(environment["KUBECONFIG"] ?? "").isEmpty
            if !isGiven, let own = try KubernetesAccess.inPod(environment: environment, disk: disk) { return (own, true) }
            if let file { environment["KUBECONFIG"] = absolutePath(file) }
            let access = try KubernetesAccess.kubeconfig(
                environment: environment, context: self.context, disk: disk, run: CredentialProgram.run)
            return (access, false)
        } catch {
            throw CommandError(.usage, error.message)
        }
    }
}
