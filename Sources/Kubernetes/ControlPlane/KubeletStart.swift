internal import Backups
internal import Platform

/// Starts the kubelet of a host whose etcd the control plane is waiting for.
///
/// A kubelet that has just started reads its Node before it mounts any volume, and so before it starts a static pod. The shared
/// endpoint can lead it to an API server whose etcd has no quorum, which holds each such request for a minute. Its own host's API
/// server is stopped, and refuses at once. So the kubelet is started with that address, as kubeadm configures it since 1.33.
struct KubeletStart {
    static let configuration = "/etc/kubernetes/kubelet.conf"
    /// For how long the kubelet may take to read its configuration.
    private static let timeout = Duration.seconds(30)

    let system: any HostSystem

    /// Leaves the configuration as it was. The running kubelet keeps the address until its next start.
    /// - Parameter hasStartedPods: Whether the kubelet has started a pod, which shows that it has read its configuration.
    func run(hasStartedPods: () -> Bool) throws(CommandError) {
        // Neither an unusual configuration nor a full disk may keep etcd stopped.
        guard let original = try? self.system.read(Self.configuration), let local = self.withOwnAPIServer(original),
            (try? self.system.write(local, to: Self.configuration)) != nil
        else {
            try self.system.run(["systemctl", "start", "kubelet"])
            return
        }
        let started = Result { () throws(CommandError) in try self.system.run(["systemctl", "start", "kubelet"]) }
        var waited = Duration.zero
        while case .success = started, waited < Self.timeout, !hasStartedPods() {
            self.system.sleep(for: .milliseconds(250))
            waited += .milliseconds(250)
        }
        try self.system.write(original, to: Self.configuration)
        _ = try started.get()
    }

    /// Nil if the kubeconfig has that address already, names several servers, or the host has no API server there.
    private func withOwnAPIServer(_ kubeconfig: [UInt8]) -> [UInt8]? {
        guard let server = try? StaticPod.read("kube-apiserver", on: self.system), let url = server.advertisedURL,
            [nil, "0.0.0.0", "::", server.flag("advertise-address")].contains(server.flag("bind-address")),
            let text = String(validating: kubeconfig, as: UTF8.self)
        else { return nil }
        let words = text.split(whereSeparator: \.isWhitespace)
        let addresses = zip(words, words.dropFirst()).filter { $0.0 == "server:" }.map(\.1)
        guard addresses.count == 1, let address = addresses.first, address != url else { return nil }
        return Array((text[..<address.startIndex] + url + text[address.endIndex...]).utf8)
    }
}
