extension ActionError {
    /// The reason of a restore that has stopped a serving cluster, and cannot read the WALs of a majority of its members.
    package static let lastWritesUnreadable = "LastWritesUnreadable"
}
