package import Codecs
internal import Platform

/// The contents of `.policy.NAME.json`: an external cluster's backup policy as text, and the MACs that authenticate it.
///
/// An age key cannot sign, so there is one MAC for each pair of an author's identity and a recipient. A reader needs that
/// recipient's identity, and must already trust the author. There is also one MAC for each ``PolicyKey``.
package struct StoredPolicy: Sendable, Hashable {
    private struct Code: Hashable {
        var author: AgeRecipient
        var reader: AgeRecipient
        /// Hexadecimal.
        var value: String
    }

    private static let maxBytes = 1 << 20
    private static let maxCodes = 2048

    private let cluster: String
    /// Untrusted unless ``isAuthentic(for:authors:)`` or ``isAuthentic(for:)``. Empty if the file is damaged.
    package let text: String
    private var codes: [Code] = []
    /// Hexadecimal. There are several while the hosts' keys differ, as during a rotation.
    private var hostCodes: [String] = []

    /// - Parameter cluster: `NAMESPACE/NAME`, or the name alone.
    package init(of cluster: String, text: String) {
        self.cluster = FileName(cluster).leaf
        self.text = text
    }

    package static func fileName(of cluster: String) -> String { ".policy.\(FileName(cluster).leaf).json" }

    /// Adds the MACs that are missing or wrong, and keeps those of other authors.
    package mutating func authenticate(as identities: [AgeIdentity], to readers: [AgeRecipient]) {
        for identity in identities {
            for reader in readers + [identity.recipient] {
                guard let value = self.code(identity, peer: reader, author: identity.recipient) else { continue }
                let code = Code(author: identity.recipient, reader: reader, value: value)
                if !self.codes.contains(code) { self.codes.append(code) }
            }
        }
        self.codes = self.codes.suffix(Self.maxCodes)
    }

    /// Whether one of the authors wrote this text for this cluster, as far as the identities can tell.
    package func isAuthentic(for identities: [AgeIdentity], authors: Set<AgeRecipient>) -> Bool {
        identities.contains { identity in
            authors.contains { author in
                guard let expected = self.code(identity, peer: author, author: author) else { return false }
                // Hashes are compared, so that the time taken reveals nothing about the expected value.
                return self.codes.contains {
                    $0.author == author && $0.reader == identity.recipient && sha256($0.value.utf8) == sha256(expected.utf8)
                }
            }
        }
    }

    /// Adds the key's MAC, and keeps those of other keys.
    package mutating func authenticate(with key: PolicyKey?) {
        guard let key, !self.isAuthentic(for: key) else { return }
        self.hostCodes = self.hostCodes.suffix(Self.maxCodes - 1) + [key.code(for: self.text, of: self.cluster)]
    }

    /// Whether a host with this key wrote this text for this cluster.
    package func isAuthentic(for key: PolicyKey?) -> Bool {
        guard let expected = key?.code(for: self.text, of: self.cluster) else { return false }
        return self.hostCodes.contains { sha256($0.utf8) == sha256(expected.utf8) }
    }

    private func code(_ identity: AgeIdentity, peer: AgeRecipient, author: AgeRecipient) -> String? {
        let message = Array("\(author)\n\(self.cluster)\n\(self.text)".utf8)
        return identity.authenticationCode(for: message, peer: peer, purpose: "quorate.dev/policy/v1")?
            .map { ($0 < 16 ? "0" : "") + String($0, radix: 16) }.joined()
    }

    /// Blocks.
    /// - Returns: The file, if there is one, and the condition under which a write replaces exactly that.
    package static func read(
        of cluster: String, in files: any BackupFiles
    ) throws(BackupError) -> (policy: StoredPolicy?, unchanged: PutCondition) {
        guard let file = try files.stat(self.fileName(of: cluster)) else { return (nil, .absent) }
        let bytes = file.size == 0 ? [] : try files.read(file.name, at: 0, count: self.maxBytes)
        let node = try? Node.read(json: bytes)
        var policy = StoredPolicy(of: cluster, text: node?["policy"]?.string ?? "")
        for entry in (node?["macs"]?.sequence ?? []).prefix(self.maxCodes) {
            guard let author = AgeRecipient(entry["author"]?.string ?? ""),
                let reader = AgeRecipient(entry["reader"]?.string ?? ""), let value = entry["mac"]?.string,
                value.utf8.count == 64
            else { continue }
            policy.codes.append(Code(author: author, reader: reader, value: value))
        }
        let hostCodes = (node?["hostMacs"]?.sequence ?? []).prefix(self.maxCodes)
        policy.hostCodes = hostCodes.compactMap(\.string).filter { $0.utf8.count == 64 && $0.allSatisfy(\.isHexDigit) }
        return (policy, .unchanged(file.tag))
    }

    /// Blocks.
    package func write(to files: any BackupFiles, if condition: PutCondition) throws(BackupError) {
        let codes = self.codes.map { code -> Node in
            .mapping(["author": .string("\(code.author)"), "reader": .string("\(code.reader)"), "mac": .string(code.value)])
        }
        let document = Node.mapping([
            "policy": .string(self.text), "macs": .sequence(codes), "hostMacs": .sequence(self.hostCodes.map { .string($0) }),
        ])
        try files.put(Self.fileName(of: self.cluster), document.json() + [UInt8(ascii: "\n")], if: condition)
    }
}
