internal import Backups
internal import EtcdWire
internal import Platform
internal import Recovery

/// The state of a WAL that its member is writing to.
enum RunningLog: Sendable, Equatable {
    case sound(memberID: UInt64)
    case unreadable(String)

    /// Reads all of it. Blocks.
    ///
    /// A record that is being appended, or a segment that is being purged, can look like damage. So only a fault that is found
    /// twice at the same place counts.
    init(_ directory: String, disk: any Disk, progress: ProgressReport?) {
        var id: UInt64?
        func fault() -> String? {
            do throws(RecoveryError) {
                let facts = try LogWalk.run(directory, disk: disk, progress: progress)
                id = facts.metadata?.nodeID ?? id
                return facts.findings.first(where: \.isDamage).map { "\(RecoveryError($0))" }
            } catch {
                return "\(error)"
            }
        }
        let first = fault()
        if let first, fault() == first {
            self = .unreadable(first)
        } else {
            self = id.map { .sound(memberID: $0) } ?? .unreadable(first ?? "\(directory) has no readable header")
        }
    }
}
