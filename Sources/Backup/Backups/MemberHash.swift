internal import Platform

/// What a member said of its keys when a snapshot of it was taken: its answer to HashKV.
package struct MemberHash: Sendable, Hashable {
    /// The revision that was hashed. The snapshot has it, and may have more.
    package var revision: Int64
    /// The member's compacted revision then; 0 for none. Two hashes of one revision differ where this does.
    package var compactRevision: Int64
    package var hash: UInt32

    package init(revision: Int64, compactRevision: Int64, hash: UInt32) {
        self.revision = revision
        self.compactRevision = compactRevision
        self.hash = hash
    }

    /// As a manifest has it.
    var node: Node {
        .mapping(["revision": .int(self.revision), "compactRevision": .int(self.compactRevision), "hash": .int(self.hash)])
    }

    /// Nil for what is no such hash: the snapshot has nothing to be compared with then.
    init?(_ node: Node?) {
        guard let revision = node?["revision"]?.int.flatMap({ Int64(exactly: $0) }),
            let compactRevision = node?["compactRevision"]?.int.flatMap({ Int64(exactly: $0) }),
            let hash = node?["hash"]?.int.flatMap({ UInt32(exactly: $0) })
        else { return nil }
        self.init(revision: revision, compactRevision: compactRevision, hash: hash)
    }
}
