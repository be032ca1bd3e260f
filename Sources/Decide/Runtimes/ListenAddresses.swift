internal import Platform

/// The fixed listen addresses of the one member in a pod.
package struct ListenAddresses: Sendable, Hashable {
    /// An address, without brackets: etcd does not listen on names. The member advertises ``RuntimeConfiguration/host``.
    package var address: String
    package var client = 2379
    package var peer = 2380
    /// Of `/readyz` and `/metrics`, in clear text, for programs of the same pod.
    package var health = 2381

    package init(address: String) {
        self.address = address
    }

    /// `0.0.0.0`; where there are addresses of IPv6 that others reach, `::`, which stands for those of both kinds.
    ///
    /// - Parameter interfaces: What `/proc/net/if_inet6` says: a line for each address, whose fourth word is its scope.
    package static func everyAddress(interfaces: String) -> String {
        let isReachedBySix = interfaces.split(separator: "\n").contains { line in
            let words = line.split(separator: " ")
            return words.count > 5 && words[3] == "00"
        }
        return isReachedBySix ? "::" : "0.0.0.0"
    }

    /// `http://127.0.0.1:2381`
    package var healthURL: String {
        let isEverywhere = ["0.0.0.0", "::"].contains(self.address)
        return "http://\(HostAndPort(host: isEverywhere ? "127.0.0.1" : self.address, port: self.health))"
    }

    /// Where to listen for a URL at which others reach the member.
    func listening(for url: String) -> String {
        let (scheme, rest) = URLParts.splitScheme(url)
        guard let scheme, let port = HostAndPort.split(rest).port else { return url }
        return "\(scheme)://\(HostAndPort.bracketed(self.address)):\(port)"
    }
}
