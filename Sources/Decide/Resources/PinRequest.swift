/// The snapshots that a cluster's annotations ask to pin and to unpin. The controller records pins in the backup store, so
/// they outlast the annotations and the cluster's object.
package struct PinRequest: Sendable, Hashable {
    package static let pinAnnotation = "requests.quorate.dev/pin-snapshots"
    package static let unpinAnnotation = "requests.quorate.dev/unpin-snapshots"
    /// The action in `status.blocked` while a pin names no snapshot.
    package static let blockedAction = "ExpireSnapshots"
    /// How many names the list of unpinned snapshots keeps.
    private static let maxUnpinned = 20

    package private(set) var pinned: [String]
    package private(set) var unpinned: [String]

    package init(in metadata: ObjectMeta) {
        func names(_ annotation: String) -> [String] {
            (metadata.annotations[annotation] ?? "").split { $0.isWhitespace || $0 == "," }.map {
                Self.snapshotName(String($0))
            }
        }
        self.pinned = names(Self.pinAnnotation)
        self.unpinned = names(Self.unpinAnnotation)
    }

    /// The name of a snapshot that is given by its name, its file's name, its path or its URI.
    package static func snapshotName(_ reference: String) -> String {
        let file = reference.split(separator: "/").last ?? reference[...]
        return String(file.hasSuffix(".snapshot") ? file.dropLast(".snapshot".count) : file)
    }

    /// Whether each named snapshot is to be pinned. One that is in both lists is.
    package var changes: [String: Bool] {
        Dictionary(self.unpinned.map { ($0, false) } + self.pinned.map { ($0, true) }) { $1 }
    }

    /// The values of both annotations; nil for one that is to be removed.
    package var annotations: [(name: String, value: String?)] {
        [(Self.pinAnnotation, self.pinned), (Self.unpinAnnotation, self.unpinned)].map { name, names in
            (name, names.isEmpty ? nil : names.joined(separator: " "))
        }
    }

    package mutating func set(_ name: String, isPinned: Bool) {
        self.pinned = self.pinned.filter { $0 != name } + (isPinned ? [name] : [])
        self.unpinned = (self.unpinned.filter { $0 != name } + (isPinned ? [] : [name])).suffix(Self.maxUnpinned)
    }
}
