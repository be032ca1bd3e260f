/// The age identities that some backups need. Each file opens with the identity of any one of its recipients.
package struct RequiredIdentities: Sendable, Hashable {
    /// Each distinct list of recipient IDs.
    private var lists: Set<[String]>

    /// Segments whose recipients were not looked up do not count.
    package init(snapshots: [SnapshotManifest] = [], segments: [SegmentSummary] = []) {
        let ofSegments = segments.flatMap { $0.pieceRecipientIDs.isEmpty ? [$0.recipientIDs] : $0.pieceRecipientIDs }
        self.lists = Set(snapshots.compactMap(\.stored?.recipientIDs) + ofSegments).subtracting([[]])
    }

    package init(along paths: some Sequence<RecoveryPath>) {
        let paths = paths.flatMap(\.lineage)
        self.init(snapshots: paths.compactMap(\.snapshot), segments: paths.flatMap(\.segments))
    }

    /// Sorted.
    package var recipientIDs: [String] { Set(self.lists.joined()).sorted() }

    /// The recipients of the files that none of the given identities opens, sorted.
    /// - Parameter identityIDs: The recipient ID of each identity.
    package func missing(from identityIDs: Set<String>) -> [String] {
        Set(self.lists.filter { identityIDs.isDisjoint(with: $0) }.joined()).sorted()
    }
}
