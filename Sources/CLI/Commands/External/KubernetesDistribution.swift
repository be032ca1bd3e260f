internal import ArgumentParser
internal import Glibc
internal import Platform
internal import Resources

/// Where a Kubernetes distribution keeps etcd's certificates, and how it restores a snapshot.
///
/// Sources: the files that kubeadm generates, and the documentation and source code of the others.
enum KubernetesDistribution: String, CaseIterable, ExpressibleByArgument {
    case kubeadm, kubespray, k3s, rke2, talos, k0s

    struct Files {
        var authority: String
        var certificate: String
        var key: String
        /// The member's own certificates, whose expiry is checked too.
        var others: [String] = []
    }

    /// The first distribution whose etcd CA is on this host, or in a directory that this user may not read.
    static func detect(on disk: any Disk) -> Self? {
        Self.allCases.first { distribution in
            do throws(DiskError) { return try disk.stat(distribution.files(on: disk).authority) != nil } catch {
                return error.code == EACCES
            }
        }
    }

    func files(on disk: any Disk) -> Files {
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

    /// The steps that restore the whole cluster from a snapshot file.
    func restoreSteps(from path: String) -> [String] {
        let file = EtcdRestore.quoted(path)
        switch self {
        case .kubeadm:
            return [
                "Copy \(file) to every control-plane host. Finish each step on all hosts before the next.",
                "Stop the control plane, and wait until crictl ps shows no etcd: mv /etc/kubernetes/manifests{,.stopped}",
                "Keep the old data, if any: mv /var/lib/etcd /var/lib/etcd.$(date +%s)",
                "With each host's name and peer URL from its etcd.yaml: etcdutl snapshot restore \(file) --data-dir /var/lib/etcd "
                    + "--name NAME --initial-advertise-peer-urls URL --initial-cluster NAME1=URL1,NAME2=URL2,NAME3=URL3",
                "Start the control plane: mv -T /etc/kubernetes/manifests{.stopped,} && systemctl restart kubelet",
            ]
        case .kubespray:
            return [
                "Put the lost hosts in the inventory group broken_etcd.",
                "ansible-playbook recover-control-plane.yml --limit etcd,kube_control_plane -e etcd_snapshot=\(file)",
            ]
        case .k3s, .rke2:
            return [
                "Stop \(self) on all servers.",
                "On one: \(self) server --cluster-reset --cluster-reset-restore-path=\(file) --token ORIGINAL_TOKEN",
                "Start \(self) on that server.",
                "On each other server, move /var/lib/rancher/\(self)/server/db aside, and start \(self).",
            ]
        case .talos:
            return [
                "Reset the EPHEMERAL partition of every control-plane node, and wait until its etcd service is Preparing.",
                "talosctl --nodes NODE bootstrap --recover-from=\(file)",
            ]
        case .k0s:
            return [
                "Unpack an archive that k0s backup made, replace its etcd-snapshot.db with \(file), and pack it again.",
                "On a fresh controller: k0s restore ARCHIVE", "Start that controller, and join the others to it again.",
            ]
        }
    }
}
