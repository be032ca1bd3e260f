package import Platform

/// The file that kube-apiserver's `--encryption-provider-config` names.
package struct EncryptionConfiguration: Sendable, Hashable, CustomStringConvertible {
    /// One way to read a value. A provider with several keys becomes one of these for each.
    package enum Provider: Sendable, Hashable {
        case identity
        case key(StorageCipher, name: String, secret: [UInt8])
        case kms(Node)

        /// As in the prefix of the values that it writes: `aescbc:v1:key1`.
        package var keyID: String {
            switch self {
            case .identity: SecretDecryption.identity
            case .key(let cipher, let name, _): "\(cipher.rawValue):v1:\(name)"
            case .kms(let node): "kms:\(node["apiVersion"]?.string ?? "v1"):\(node["name"]?.string ?? "")"
            }
        }

        var node: Node {
            switch self {
            case .identity: return .mapping(["identity": .mapping([:])])
            case .kms(let node): return .mapping(["kms": node])
            case .key(let cipher, let name, let secret):
                let key = Node.mapping(["name": .string(name), "secret": .string(Base64.encode(secret))])
                return .mapping([cipher.rawValue: .mapping(["keys": [key]])])
            }
        }
    }

    private struct Rule: Sendable, Hashable {
        var resources: [String]
        var providers: [Provider]
    }

    private var rules: [Rule] = []

    /// That of an API server without the flag: it reads only plaintext.
    package init() {}

    /// Reads YAML or JSON. Errors never quote the file, which has keys.
    /// - Parameter path: For errors.
    package init(_ bytes: [UInt8], path: String) throws(BackupError) {
        func invalid(_ why: String) -> BackupError {
            BackupError(.damaged, "\(path) is not a valid EncryptionConfiguration: \(why)")
        }
        let document = Node.read(yaml: bytes, duplicateKeys: .keepLast).first { $0.root?.isNull != true }
        guard let root = document?.root, document?.errors.isEmpty == true else { throw invalid("it is not YAML or JSON") }
        guard ["EncryptionConfiguration", "EncryptionConfig"].contains(root["kind"]?.string) else {
            throw invalid("it has another kind")
        }
        for entry in root["resources"]?.sequence ?? [] {
            var rule = Rule(resources: entry["resources"]?.sequence?.compactMap(\.string) ?? [], providers: [])
            for provider in entry["providers"]?.sequence ?? [] {
                let fields = provider.mapping?.entries.filter { !$0.value.isNull } ?? []
                guard fields.count == 1, let field = fields.first else {
                    throw invalid("a provider must have exactly one type")
                }
                if field.key == "identity" || field.key == "kms" {
                    rule.providers.append(field.key == "kms" ? .kms(field.value) : .identity)
                    continue
                }
                guard let cipher = StorageCipher(rawValue: field.key), let keys = field.value["keys"]?.sequence, !keys.isEmpty
                else { throw invalid("a provider has an unknown type, or no keys") }
                for key in keys {
                    // Go's base64 skips line breaks, as a block scalar has at its end.
                    guard let name = key["name"]?.string, !name.isEmpty, let text = key["secret"]?.string,
                        let secret = Base64.decode(text.utf8.filter { $0 != 10 && $0 != 13 }),
                        cipher.keySizes.contains(secret.count)
                    else { throw invalid("a key of \(cipher.rawValue) lacks its name, or a base64 secret of a valid length") }
                    rule.providers.append(.key(cipher, name: name, secret: secret))
                }
            }
            guard !rule.resources.isEmpty, !rule.providers.isEmpty else {
                throw invalid("an entry has no resources or providers")
            }
            self.rules.append(rule)
        }
        guard !self.rules.isEmpty else { throw invalid("it has no resources") }
    }

    /// Whether it configures nothing, so that it has no valid file.
    package var isEmpty: Bool { self.rules.isEmpty }

    /// The key IDs, without their secrets.
    package var description: String { self.rules.flatMap(\.providers).map(\.keyID).joined(separator: ", ") }

    /// An equivalent file, without the comments of the original.
    package var yaml: String {
        let rules = self.rules.map { rule in
            Node.mapping([
                "resources": .sequence(rule.resources.map(Node.string)), "providers": .sequence(rule.providers.map(\.node)),
            ])
        }
        return Node.mapping([
            "apiVersion": "apiserver.config.k8s.io/v1", "kind": "EncryptionConfiguration", "resources": .sequence(rules),
        ]).yaml()
    }

    /// This configuration, with the providers of another that have the IDs of missing keys. They come last, so new writes are
    /// encrypted as before. An ID does not identify a key, so check the values again with the result.
    package func adding(_ missing: some Sequence<SecretDecryption.Group>, from other: Self) -> Self {
        var result = self
        for group in missing.sorted() {
            let resource = group.resource ?? "secrets"
            // The ID in a value ends at the first colon of the key's name.
            let candidates = other.providers(for: group.resource).filter { "\($0.keyID):".hasPrefix("\(group.keyID):") }
            for provider in candidates where !result.providers(for: resource).contains(provider) {
                if let index = result.ruleIndices(for: resource).last {
                    result.rules[index].providers.append(provider)
                } else if let index = result.rules.firstIndex(where: { $0.providers == [.identity, provider] }) {
                    // The name of a KMS provider may appear only once.
                    result.rules[index].resources.append(resource)
                } else {
                    result.rules.append(Rule(resources: [resource], providers: [.identity, provider]))
                }
            }
        }
        return result
    }

    /// This configuration with `identity` in place of each KMS provider, for an API server that must not contact a plugin.
    package var withoutKMS: Self {
        var result = self
        result.rules = self.rules.map { rule in
            Rule(resources: rule.resources, providers: rule.providers.map { if case .kms = $0 { .identity } else { $0 } })
        }
        return result
    }

    /// The providers that the API server tries, in order.
    /// - Parameter resource: Such as `secrets` or `deployments.apps`. Nil if it is unknown, and any provider may apply.
    package func providers(for resource: String?) -> [Provider] {
        guard let resource else { return self.rules.flatMap(\.providers) + [.identity] }
        let indices = self.ruleIndices(for: resource)
        return indices.isEmpty ? [.identity] : indices.flatMap { self.rules[$0].providers }
    }

    /// The most specific name applies: the resource, then its group's wildcard, then `*.*`.
    private func ruleIndices(for resource: String) -> [Int] {
        for names in [[resource, "\(resource)."], ["*.\(resource.drop { $0 != "." }.dropFirst())"], ["*.*"]] {
            let indices = self.rules.indices.filter { self.rules[$0].resources.contains(where: names.contains) }
            if !indices.isEmpty { return indices }
        }
        return []
    }
}
