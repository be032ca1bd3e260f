package import Platform

extension Limits {
    /// Far above etcd's default request limit of 1.5 MiB, and the depth of the largest CRDs.
    package static let storedObject = {
        var limits = Limits()
        limits.size = 16 << 20
        limits.depth = 128
        limits.nodes = 2_000_000
        return limits
    }()
}

extension Node {
    /// Reads JSON or self-described CBOR.
    static func read(stored bytes: [UInt8]) throws(ObjectDecodingError) -> Node {
        if StorageEncoding(bytes) == .cbor { return try CBORReader.read(bytes) }
        guard let node = try? Node.read(json: bytes, limits: .storedObject) else { throw .malformed }
        return node
    }

    var entries: [Mapping.Entry] { self.mapping?.entries ?? [] }

    /// With keys in byte order, as Go writes maps to JSON.
    func sortingKeys() -> Node {
        if let elements = self.sequence { return .sequence(elements.map { $0.sortingKeys() }) }
        guard self.mapping != nil else { return self }
        let sorted = self.entries.sorted { $0.key.utf8.lexicographicallyPrecedes($1.key.utf8) }
        return .mapping(Mapping(sorted.map { ($0.key, $0.value.sortingKeys()) }))
    }

    /// The value under a path of keys. Setting it does nothing unless its parent exists and is a mapping.
    subscript(path path: [String]) -> Node? {
        get { path.reduce(Optional(self)) { $0?[$1] } }
        set {
            guard let key = path.first, var mapping = self.mapping else { return }
            if path.count == 1 { mapping[key] = newValue } else { mapping[key]?[path: Array(path.dropFirst())] = newValue }
            self = .mapping(mapping)
        }
    }

    mutating func remove(_ keys: [String], under path: String...) {
        for key in keys { self[path: path + [key]] = nil }
    }
}
