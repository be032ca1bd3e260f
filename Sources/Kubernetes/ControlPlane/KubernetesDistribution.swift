internal import Backups
internal import Glibc
package import Platform
internal import Resources

/// Where a Kubernetes distribution keeps etcd's certificates, and how it restores a snapshot.
///
/// Sources: the files that kubeadm generates, and the documentation and source code of the others.
package enum KubernetesDistribution: String, CaseIterable, Sendable {
    case kubeadm, kubespray, k3s, rke2, talos, k0s

    package struct Files {
        package var authority: String
        package var certificate: String
        package var key: String
        /// The member's own certificates, whose expiry is checked too.
        package var others: [String] = []
    }

    /// The first distribution whose etcd CA is on this host, or in a directory that this user may not read.
    package static func detect(on disk: any Disk) -> Self? {
        Self.allCases.first { distribution in
            do throws(DiskError) { return try disk.stat(distribution.files(on: disk).authority) != nil } catch {
                return error.code == EACCES
            }
        }
    }

    package func files(on disk: any Disk) -> Files {
        func files(in directory: String, _ authority: String, _ client: String, others: [String] = []) -> Files {
            Files(
                authority: "\(directory)/\(authority)", certificate: "\(directory)/\(client).crt",
                key: "\(directory)/\(client).key",
                others: others.map { "\(directory)/\($0)" })
        }
        switch self {
        case .kubeadm:
            return files(in: "/etc/kubernetes/pki/etcd", "ca.crt", "healthcheck-client", others: ["server.crt", "peer.crt"])
        case .k3s, .rke2: return files(in: "/var/lib/rancher/\(self)/server/tls/etcd", "server-ca.crt", "server-client")
        case .talos: return files(in: "/system/secrets/etcd", "ca.crt", "admin")
        case .k0s: return files(in: "/var/lib/k0s/pki", "etcd/ca.crt", "apiserver-etcd-client")
        case .kubespray:
            let (directory, suffix) = ("/etc/ssl/etcd/ssl", "-key.pem")
            let key = (try? disk.list(directory))?.first { $0.hasPrefix("admin-") && $0.hasSuffix(suffix) }
            let client = "\(directory)/\(key?.dropLast(suffix.count) ?? "admin-HOST")"
            return Files(authority: "\(directory)/ca.pem", certificate: "\(client).pem", key: client + suffix)
        }
    }

    /// What its control plane cannot be rebuilt without, besides etcd's data, as far as this host has it.
    package func hostFiles(on system: any HostSystem) throws(CommandError) -> [String] {
        let paths: [String] =
            switch self {
            case .kubeadm: try KubeadmHost.hostFiles(on: system)
            case .kubespray:
                ["/etc/ssl/etcd/ssl", "/etc/kubernetes/ssl", "/etc/kubernetes/kubeadm-config.yaml", StaticPod.directory]
            case .k3s, .rke2:
                ["token", "cred", "tls"].map { "/var/lib/rancher/\(self)/server/\($0)" } + [
                    "/etc/rancher/\(self)", "/etc/rancher/node/password", "/var/lib/rancher/\(self)/agent/pod-manifests",
                ]
            case .k0s: ["/var/lib/k0s/pki", "/etc/k0s"]
            // Its secrets are in the machine configuration, which is kept outside of the nodes.
            case .talos: []
            }
        return try system.existing(paths)
    }

    /// What else a restore on new hosts needs.
    package var keysNotice: String {
        let needed =
            switch self {
            case .kubeadm:
                "the CAs and sa.key of /etc/kubernetes/pki, and the encryption configuration if Secrets are encrypted"
            case .kubespray: "/etc/kubernetes/ssl and /etc/ssl/etcd/ssl, with the key for encryption at rest"
            case .k3s, .rke2:
                "/etc/rancher/\(self), /var/lib/rancher/\(self)/server/token and, to keep a node's name, its "
                    + "/etc/rancher/node/password. Do not copy tls or cred back: \(self) restores them from the snapshot, and "
                    + "may refuse to start with newer files"
            case .talos: "the machine configuration, with its CAs and the key for encryption at rest"
            case .k0s: "/var/lib/k0s/pki, and any configuration for encryption at rest"
            }
        return "New hosts also need \(needed).\(self == .talos ? "" : " --host-files DIR unpacks what the store has of them.")"
    }

    /// The steps that restore the whole cluster from a snapshot file.
    package func restoreSteps(from path: String) -> [String] {
        let file = shellQuoted(path)
        switch self {
        case .kubeadm:
            return [
                "Copy \(file) to every control-plane host. Finish each step on all hosts before the next.",
                "Stop the control plane: systemctl stop kubelet; pkill -x 'etcd|kube-apiserver|kube-controller|kube-scheduler'",
                "Once etcd has exited, keep its data: mv /var/lib/etcd/member "
                    + "/var/lib/etcd/member.before-$(date -u +%Y%m%dt%H%M%Sz)",
                "With each host's name and peer URL from its etcd.yaml: quorate restore-files --from \(file) --bump-revision 0 "
                    + "--data-dir /var/lib/etcd/new --name NAME --initial-cluster NAME1=URL1,NAME2=URL2,NAME3=URL3",
                "Start the control plane: mv /var/lib/etcd/new/member /var/lib/etcd/ && systemctl start kubelet",
            ]
        case .kubespray:
            return [
                "Stop etcd on enough hosts that it has no quorum. While it has one, the playbook ignores the snapshot.",
                "Put the lost hosts in the inventory group broken_etcd.",
                "ansible-playbook recover-control-plane.yml --limit etcd,kube_control_plane -e etcd_snapshot=\(file)",
            ]
        case .k3s, .rke2:
            let (service, server) = (self == .k3s ? "k3s" : "rke2-server", "/var/lib/rancher/\(self)/server")
            let stop =
                self == .k3s
                ? "On every server: systemctl stop k3s"
                : "On every server, stop RKE2 and its pods, because etcd's pod outlives the service: "
                    + "systemctl stop rke2-server && rke2-killall.sh"
            return [
                stop,
                "On one server, remove the server: setting from /etc/rancher/\(self)/config.yaml and config.yaml.d. "
                    + "--cluster-reset is refused while it is set.",
                "There, with the original token in place: \(self) server --cluster-reset --cluster-reset-restore-path=\(file) "
                    + "--etcd-s3=false --token \"$(cat \(server)/token)\"",
                "Start that server: systemctl start \(service)",
                "On each other server, with server: set to the restored one: "
                    + "mv \(server)/db \(server)/db.before-$(date -u +%Y%m%dt%H%M%Sz) && systemctl start \(service)",
                "The reset changes etcd's cluster ID. For backups to resume, set spec.external.clusterID on every server to "
                    + "the ID that quorate describe reports.",
            ]
        case .talos:
            return [
                "Reset the EPHEMERAL partition of every control-plane node, and wait until its etcd service is Preparing.",
                "talosctl --nodes NODE bootstrap --recover-from=\(file)",
            ]
        case .k0s:
            return [
                "This needs an archive from an earlier k0s backup. Unpack it, replace its etcd-snapshot.db with \(file), and "
                    + "pack it again.",
                "On a fresh controller: k0s restore ARCHIVE", "Start that controller, and join the others to it again.",
            ]
        }
    }
}
