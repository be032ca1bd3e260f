internal import Platform

/// What a member's log takes, and the volume that its data is on.
package struct MemberSpace: Sendable, Hashable, Codable {
    /// Of the log's segments.
    package var logBytes: Int64
    /// What the member may still write on the volume, and its whole size.
    package var freeBytes: Int64
    package var totalBytes: Int64

    package init(logBytes: Int64, freeBytes: Int64, totalBytes: Int64) {
        self.logBytes = logBytes
        self.freeBytes = freeBytes
        self.totalBytes = totalBytes
    }
}

extension ProcessRuntime {
    /// How long a look at a disk counts: clusters are tended more often than their disks fill.
    private static let spaceLifetime: Duration = .seconds(15)

    /// The space of a member's disk; nil where it has no data, or that cannot be told.
    func space(of directory: MemberDirectory) -> MemberSpace? {
        let uptime = self.clock.uptime()
        if let last = self.spaces[directory], uptime - last.seenAt < Self.spaceLifetime { return last.space }
        var space: MemberSpace?
        if let logBytes = try? directory.logBytes(on: self.disk), let volume = volumeBytes(at: directory.data) {
            space = MemberSpace(logBytes: logBytes, freeBytes: volume.free, totalBytes: volume.total)
        }
        self.spaces[directory] = (uptime, space)
        return space
    }
}
