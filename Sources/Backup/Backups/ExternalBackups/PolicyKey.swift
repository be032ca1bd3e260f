internal import Crypto
package import Platform

/// Authenticates the stored policy among the hosts of one control plane, also without an age identity. It is derived from a
/// private key that they all have, and is symmetric, so it cannot become a recipient.
package struct PolicyKey: Sendable, CustomReflectable {
    /// The service account signing keys, and then the keys of etcd's CA for hosts that have only etcd. The list is fixed, because
    /// whoever could choose the path could choose a file with known contents.
    private static let paths = [
        "/etc/kubernetes/pki/sa.key", "/etc/kubernetes/ssl/sa.key", "/var/lib/rancher/k3s/server/tls/service.key",
        "/var/lib/rancher/rke2/server/tls/service.key", "/var/lib/k0s/pki/sa.key", "/etc/kubernetes/pki/etcd/ca.key",
        "/etc/ssl/etcd/ssl/ca-key.pem",
    ]
    /// Without whitespace. The shortest PEM private key, Ed25519, has 112 bytes.
    private static let minBytes = 112

    private let key: [UInt8]

    /// Nil unless the file holds a private key: an empty or hidden file would give a key that anyone can derive.
    package init?(pem: [UInt8]) {
        // Tools that copy the file may change its line endings.
        let secret = pem.filter { $0 > UInt8(ascii: " ") }
        guard secret.count >= Self.minBytes, String(decoding: secret, as: UTF8.self).contains("PRIVATEKEY") else { return nil }
        let key = Self.hmac(secret, key: Array("quorate.dev/policy/host-key/v1".utf8))
        guard !key.isEmpty else { return nil }
        self.key = key
    }

    /// Blocks.
    /// - Parameter hostFiles: Those of the host's own spec. They show that the key belongs to this cluster's control plane.
    package static func read(among hostFiles: [String], on disk: any Disk) -> PolicyKey? {
        for path in self.paths where hostFiles.contains(where: { HiddenPaths.isWithin(path, absolutePath($0, from: "/")) }) {
            if let pem = HostFiles.read([path], host: "", on: disk).files.contents[path], let key = PolicyKey(pem: pem) {
                return key
            }
        }
        return nil
    }

    package var customMirror: Mirror { Mirror(self, children: [:]) }

    /// The hexadecimal MAC of a cluster's policy.
    func code(for text: String, of cluster: String) -> String {
        hexadecimal(Self.hmac(Array("\(cluster)\n\(text)".utf8), key: self.key))
    }

    private static func hmac(_ message: [UInt8], key: [UInt8]) -> [UInt8] {
        Array(HMAC<Crypto.SHA256>.authenticationCode(for: message, using: SymmetricKey(data: key)))
    }
}
