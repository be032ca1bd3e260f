/// An object that is stored under one key.
package protocol StoredObject: Sendable {
    /// The keys of all objects of the type begin with it.
    static var keyPrefix: String { get }
    var storeKey: String { get }
    /// The revision that changed the object last; 0 for one that was not stored yet. Not a part of the stored bytes.
    var modRevision: Int64 { get set }

    init(stored value: [UInt8], modRevision: Int64) throws
    func storedBytes() -> [UInt8]
}

/// Objects as they were at one revision.
package struct ObjectList<Object: StoredObject>: Sendable {
    /// In the order of keys.
    package var items: [Object]
    /// The key each item is stored under.
    package var keys: [String]
    /// The store's revision the list was read at: a watch from the next one misses nothing.
    package var revision: Int64
    /// Why values could not be read, by key.
    package var unreadable: [String: String]

    package init(items: [Object] = [], keys: [String] = [], revision: Int64 = 0, unreadable: [String: String] = [:]) {
        self.items = items
        self.keys = keys
        self.revision = revision
        self.unreadable = unreadable
    }
}

/// The keys that begin with a prefix, as etcd's requests name them.
package struct PrefixRange: Sendable, Hashable {
    package var start: [UInt8]
    /// The first key after the range; `[0]` when the range ends with the last key there is.
    package var end: [UInt8]

    package init(prefix: String) {
        self.start = Array(prefix.utf8)
        var end = self.start
        while let last = end.last, last == 0xFF { end.removeLast() }
        if let last = end.last { end[end.count - 1] = last + 1 } else { end = [0] }
        self.end = end
    }
}
