internal import Backups
internal import Network
internal import Platform

// Checks, before anything is stopped, that the control plane can start on the restored data.
extension HostRestore {
    private static let renewal = "sudo kubeadm certs renew all"

    /// Refuses if etcd could not be used with this host's certificates.
    /// - Returns: Warnings about the API server's other certificates.
    func checkCertificates(of host: KubeadmHost) throws(CommandError) -> [String] {
        let server = try StaticPod.read("kube-apiserver", on: self.io.system)
        let expired =
            self.expiries(in: host.etcd, ["cert-file", "peer-cert-file", "trusted-ca-file", "peer-trusted-ca-file"])
            + self.expiries(in: server, ["etcd-certfile"])
        guard expired.isEmpty else {
            throw CommandError(
                .unsafe,
                """
                etcd cannot be used with expired certificates, and a restore does not renew them. Nothing was changed.
                \(Set(expired).sorted().map { "  \($0)\n" }.joined())\
                On every control-plane host, run this and restart the static pods. The cluster may then need no restore:
                  \(Self.renewal)
                """)
        }
        return self.expiries(in: server, ["tls-cert-file", "kubelet-client-certificate", "proxy-client-cert-file"]).map {
            "\($0), which a restore does not fix: \(Self.renewal)"
        }
    }

    private func expiries(in pod: StaticPod?, _ flags: [String]) -> [String] {
        flags.compactMap { flag in
            guard let pod, let path = pod.flag(flag).map({ pod.hostPath(of: $0) ?? $0 }),
                let bytes = try? self.io.system.read(path),
                let certificates = try? CertificateFacts.read(String(decoding: bytes, as: UTF8.self), from: path),
                // A bundle of CAs needs only one that is valid, and a chain begins with the leaf.
                let end = flag.hasSuffix("ca-file") ? certificates.map(\.ends).max() : certificates.first?.ends,
                end < self.io.now
            else { return nil }
            return "\(path) expired at \(end)"
        }
    }

    /// Compares the API server with the version that kubeadm had recorded in the restored data. Kubernetes supports data of the
    /// minor version before its own, and, during an upgrade, of the one after it.
    /// - Returns: Warnings.
    func checkVersion(of server: StaticPod?, against contents: RestoredContents) throws(CommandError) -> [String] {
        guard let version = contents.kubeadm?.kubernetesVersion, let stored = StaticPod.kubernetesMinor(in: version),
            let tag = server?.imageTag, let own = StaticPod.kubernetesMinor(in: tag), own != stored
        else { return [] }
        let versions = "the restored data is of Kubernetes \(version), and this host's kube-apiserver is \(tag)"
        guard abs(own - stored) == 1 else {
            throw CommandError(
                .unsafe,
                "\(versions), which may be unable to read it. Nothing was changed. Choose another target, or first give the "
                    + "manifests in \(StaticPod.directory) the images of \(version)")
        }
        return [
            own > stored
                ? "\(versions). The upgrade's changes to objects are undone, so repeat it: sudo kubeadm upgrade apply \(tag)"
                : "\(versions). Upgrade this host: sudo kubeadm upgrade node"
        ]
    }
}

extension StaticPod {
    /// 34 for `v1.34.2`.
    fileprivate static func kubernetesMinor(in version: String) -> Int? {
        let numbers = version.drop { $0 == "v" }.split(separator: ".")
        return numbers.first == "1" ? numbers.dropFirst().first.flatMap { UInt16($0) }.map(Int.init) : nil
    }
}
