package import Backups
package import Platform

extension StaticPod {
    /// The manifest of a component, such as `kube-apiserver`; nil if the host has none.
    package static func read(_ name: String, on system: any HostSystem) throws(CommandError) -> StaticPod? {
        let path = "\(self.directory)/\(name).yaml"
        guard let bytes = try system.read(path) else { return nil }
        return try StaticPod(bytes, path: path)
    }

    /// Where a kube-apiserver is reached on its own host, without a path.
    var advertisedURL: String? {
        self.flag("advertise-address").map { "https://\(HostAndPort.bracketed($0)):\(self.flag("secure-port") ?? "6443")" }
    }

    /// Whether a process is this pod's. The manifest may have been edited since it started, so only the program and the flag
    /// that says which data it serves are compared.
    func runs(_ process: HostProcess) -> Bool {
        func program(_ arguments: [String]) -> Substring? { arguments.first?.split(separator: "/").last }
        guard program(process.arguments) == program(self.arguments) else { return false }
        return ["data-dir", "etcd-servers", "kubeconfig"].allSatisfy {
            self.flag($0) == Self.values(of: $0, in: process.arguments).last
        }
    }
}
