package import Platform

/// The key that commands present to the operator's API, so that other pods cannot use it. It is in a Secret of the operator's
/// namespace.
package struct OperatorAPIKey: Sendable, Hashable {
    static let secret = "quorate-console"
    private static let field = "key"

    package let text: String

    init(text: String) { self.text = text }

    /// 256 bits that nobody can guess.
    init() {
        var random = SystemRandomNumberGenerator()
        let digits = (0..<32).map { _ in String(UInt8.random(in: 0...255, using: &random), radix: 16) }
        self.text = digits.map { $0.count == 1 ? "0\($0)" : $0 }.joined()
    }

    /// - Returns: Nil where the Secret has none.
    init?(in secret: Node) {
        guard let bytes = secret.secretData(Self.field), !bytes.isEmpty else { return nil }
        self.text = String(decoding: bytes, as: UTF8.self)
    }

    /// Reads the key, or makes it. Whoever deletes the Secret has another one made at the operator's next start.
    package static func ensure(_ client: KubernetesClient, namespace: String) async throws(KubernetesError) -> OperatorAPIKey {
        if let there = try await client.get(.secret, namespace, Self.secret) {
            if let key = OperatorAPIKey(in: there) { return key }
            let made = OperatorAPIKey()
            let data: Node = .mapping([Self.field: .string(made.text)])
            _ = try await client.merge(.secret, namespace, Self.secret, .mapping(["stringData": data]))
            return made
        }
        let made = OperatorAPIKey()
        do throws(KubernetesError) {
            let object = Node.ownSecret(Self.secret, namespace, [Self.field: Array(made.text.utf8)])
            _ = try await client.create(.secret, object)
            return made
        } catch {
            // Another operator was faster, or the answer was lost.
            guard error.code == .alreadyExists || error.code == .unavailable,
                let key = try await client.get(.secret, namespace, Self.secret).flatMap({ OperatorAPIKey(in: $0) })
            else { throw error }
            return key
        }
    }
}

extension Node {
    /// A Secret of the operator's own.
    package static func ownSecret(
        _ name: String, _ namespace: String, _ data: [String: [UInt8]], labels: [String: String] = [:]
    ) -> Node {
        var all: Mapping = ["app.kubernetes.io/managed-by": "quorate"]
        for (name, value) in labels.sorted(by: { $0.key < $1.key }) { all[name] = .string(value) }
        var fields = Mapping()
        for (name, bytes) in data.sorted(by: { $0.key < $1.key }) { fields[name] = .string(Base64.encode(bytes)) }
        return .mapping([
            "apiVersion": "v1", "kind": "Secret",
            "metadata": .mapping([
                "name": .string(name), "namespace": .string(namespace),
                "labels": .mapping(all),
            ]),
            "type": "Opaque", "data": .mapping(fields),
        ])
    }
}
