internal import KubernetesClient
internal import Platform
internal import Synchronization

/// The controller's records in Secrets of its namespace: `quorate-records-0`, `quorate-records-1` and so on, many records in
/// each. They are read by name alone, so no right to list Secrets is needed.
final class SecretRecords: Sendable {
    private struct State {
        /// All records, by key, each with the number of its Secret.
        var records: [String: (secret: Int, value: [UInt8])] = [:]
    }

    static let namePrefix = "quorate-records-"
    /// Kubernetes takes 1 MiB, all keys and values together.
    static let room = 1_000_000
    /// So many missing Secrets in a row are the end.
    private static let gap = 3

    private let client: KubernetesClient
    private let namespace: String
    private let turns = KeyedLock()
    private let state = Mutex(State())

    init(_ client: KubernetesClient, namespace: String) {
        self.client = client
        self.namespace = namespace
    }

    // MARK: Names

    /// A record's key as one in a Secret: `/` is `_`, and whatever a Secret does not take is `X` and two digits.
    static func dataKey(_ key: String) -> String {
        key.utf8.reduce(into: "") { text, byte in
            switch byte {
            case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "0")...UInt8(ascii: "9"), UInt8(ascii: "-"),
                UInt8(ascii: "."):
                text.unicodeScalars.append(Unicode.Scalar(byte))
            case UInt8(ascii: "/"): text += "_"
            default: text += "X" + (byte < 16 ? "0" : "") + String(byte, radix: 16)
            }
        }
    }

    /// Nil for a name that is not ours.
    static func key(_ dataKey: String) -> String? {
        var bytes: [UInt8] = []
        var rest = Array(dataKey.utf8)[...]
        while let byte = rest.popFirst() {
            switch byte {
            case UInt8(ascii: "_"): bytes.append(UInt8(ascii: "/"))
            case UInt8(ascii: "X"):
                guard rest.count >= 2, let value = UInt8(String(decoding: rest.prefix(2), as: UTF8.self), radix: 16) else {
                    return nil
                }
                bytes.append(value)
                rest = rest.dropFirst(2)
            default: bytes.append(byte)
            }
        }
        return String(validating: bytes, as: UTF8.self)
    }

    private func name(_ secret: Int) -> String { "\(Self.namePrefix)\(secret)" }

    // MARK: Reading

    /// Reads all records anew.
    func load() async throws(KubernetesError) -> [String: [UInt8]] {
        var records: [String: (secret: Int, value: [UInt8])] = [:]
        var doubled: [(key: String, secret: Int)] = []
        var (number, missing) = (0, 0)
        while missing < Self.gap {
            if let secret = try await self.client.get(.secret, self.namespace, self.name(number)) {
                missing = 0
                for entry in secret["data"]?.mapping?.entries ?? [] {
                    guard let key = Self.key(entry.key), let value = Base64.decode((entry.value.string ?? "").utf8) else {
                        continue
                    }
                    // It outgrew the one before, and the move was not finished.
                    if let before = records[key] { doubled.append((key, before.secret)) }
                    records[key] = (number, value)
                }
            } else {
                missing += 1
            }
            number += 1
        }
        for (key, secret) in doubled { try await self.patch(secret, key, nil) }
        let all = records
        self.state.withLock { $0.records = all }
        return all.mapValues(\.value)
    }

    // MARK: Writing

    /// - Parameter value: Nil removes the record.
    func set(_ key: String, _ value: [UInt8]?) async throws(KubernetesError) {
        // One after the other, so that each knows how much room is left.
        try await self.turns.hold([""]) { () async throws(KubernetesError) in
            let before = self.state.withLock { $0.records[key] }
            guard let value else {
                guard let before else { return }
                try await self.patch(before.secret, key, nil)
                self.state.withLock { $0.records[key] = nil }
                return
            }
            guard before?.value != value else { return }
            let size = Self.size(key, value)
            guard size <= Self.room, Self.dataKey(key).utf8.count <= 253 else {
                throw KubernetesError(
                    .invalid, "\(key) has \(value.count) bytes: a Secret takes \(Self.room), its name among them")
            }
            let secret = self.secret(for: key, size, from: before?.secret)
            try await self.patch(secret, key, value)
            self.state.withLock { $0.records[key] = (secret, value) }
            if let before, before.secret != secret { try await self.patch(before.secret, key, nil) }
        }
    }

    private static func size(_ key: String, _ value: [UInt8]) -> Int { self.dataKey(key).utf8.count + value.count }

    /// The first Secret with room from the record's own one on: of two with the same record, the later has the newer.
    private func secret(for key: String, _ size: Int, from first: Int?) -> Int {
        self.state.withLock { state in
            var sizes: [Int: Int] = [:]
            for (other, record) in state.records where other != key {
                sizes[record.secret, default: 0] += Self.size(other, record.value)
            }
            return ((first ?? 0)...).first { sizes[$0, default: 0] + size <= Self.room } ?? 0
        }
    }

    private func patch(_ secret: Int, _ key: String, _ value: [UInt8]?) async throws(KubernetesError) {
        let entry: Node = value.map { .string(Base64.encode($0)) } ?? .null
        let patch = Node.mapping(["data": .mapping(Mapping([(Self.dataKey(key), entry)]))])
        do {
            _ = try await self.client.merge(.secret, self.namespace, self.name(secret), patch)
        } catch {
            guard error.code == .notFound else { throw error }
            guard let value else { return }
            try await self.create(secret, key, value)
        }
    }

    /// Makes a Secret that is not there, or not any more, with all that it should have.
    private func create(_ secret: Int, _ key: String, _ value: [UInt8]) async throws(KubernetesError) {
        var data = self.state.withLock { $0.records.filter { $0.value.secret == secret }.mapValues(\.value) }
        data[key] = value
        let entries = data.sorted { $0.key < $1.key }.map { (Self.dataKey($0.key), Node.string(Base64.encode($0.value))) }
        _ = try await self.client.create(
            .secret,
            .mapping([
                "metadata": .mapping([
                    "name": .string(self.name(secret)), "namespace": .string(self.namespace),
                    "labels": .mapping(["app.kubernetes.io/managed-by": "quorate"]),
                ]), "type": "Opaque", "data": .mapping(Mapping(entries)),
            ]))
    }
}
