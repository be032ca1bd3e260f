internal import EtcdWire

/// A write of a drill, and the value that it puts: `CLIENT/NUMBER`.
struct WriteID: Hashable, Sendable, CustomStringConvertible {
    var client: Int32
    var number: Int32

    var description: String { "\(self.client)/\(self.number)" }
}

/// A key that the clients of a drill write, below their prefix.
enum LoadKey: Hashable, Sendable, CustomStringConvertible {
    /// `w/CLIENT/NUMBER`: written once, so that each write that is lost has a name.
    case own(WriteID)
    /// `s/NUMBER`: written by all clients.
    case shared(Int32)

    var description: String {
        switch self {
        case .own(let write): "w/\(write)"
        case .shared(let number): "s/\(number)"
        }
    }
}

typealias LoadModel = EtcdKeyModel<LoadKey, WriteID>

/// Where the keys of a drill are, and how they are written.
struct LoadPrefix: Sendable, Hashable {
    /// With a slash at the end.
    let text: String
    let start: [UInt8]
    /// The first key after all that begin so.
    let end: [UInt8]

    init(_ text: String) {
        self.text = text.hasSuffix("/") ? text : "\(text)/"
        self.start = Array(self.text.utf8)
        self.end = self.start.dropLast() + [UInt8(ascii: "/") + 1]
    }

    func name(_ key: LoadKey) -> String { "\(self.text)\(key)" }
    func bytes(_ key: LoadKey) -> [UInt8] { self.start + Array("\(key)".utf8) }

    /// Nil for what no client of a drill wrote.
    func read(_ row: KeyValue) -> (key: LoadKey, row: LoadModel.Row)? {
        guard row.key.starts(with: self.start), let value = Self.numbers(row.value[...]) else { return nil }
        let rest = row.key.dropFirst(self.start.count)
        let key: LoadKey?
        switch rest.first {
        case UInt8(ascii: "w"): key = Self.numbers(rest.dropFirst(2)).map { .own($0) }
        case UInt8(ascii: "s"): key = Int32(String(decoding: rest.dropFirst(2), as: UTF8.self)).map { .shared($0) }
        default: key = nil
        }
        guard let key else { return nil }
        let stored = LoadModel.Row(
            value: value, createRevision: row.createRevision, modRevision: row.modRevision, version: row.version)
        return (key, stored)
    }

    func write(_ key: LoadKey, _ row: LoadModel.Row) -> KeyValue {
        KeyValue(
            key: self.bytes(key), createRevision: row.createRevision, modRevision: row.modRevision, version: row.version,
            value: Array("\(row.value)".utf8))
    }

    private static func numbers(_ text: ArraySlice<UInt8>) -> WriteID? {
        let parts = text.split(separator: UInt8(ascii: "/"), omittingEmptySubsequences: false)
        guard parts.count == 2, let client = Int32(String(decoding: parts[0], as: UTF8.self)),
            let number = Int32(String(decoding: parts[1], as: UTF8.self))
        else { return nil }
        return WriteID(client: client, number: number)
    }
}
