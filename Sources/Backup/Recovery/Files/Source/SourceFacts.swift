internal import Backups
internal import EtcdFiles
internal import EtcdWire
internal import Platform
internal import WALArchive

/// All that is in a source.
package struct SourceFacts: Sendable, Hashable {
    package var source: RecoverySource
    package var database: DatabaseFacts?
    /// Databases that a leader sent and the member had not begun to use.
    package var received: [DatabaseFacts] = []
    package var log: LogFacts?
    /// `.snap` files, oldest first.
    package var snaps: [SnapFacts] = []
    /// Which releases start on a data directory; nil of anything else.
    package var fit: ReleaseFit?
    /// What is wrong with files other than databases and the log.
    package var findings: [Finding] = []

    /// Called with every log entry, those that others replace included, and where it stands.
    typealias EntryVisitor = (RaftEntry, LogItem, inout FindingLog) -> Void

    static func gather(
        _ source: RecoverySource, disk: any Disk, prefixDepth: Int? = nil, visit: EntryVisitor = { _, _, _ in },
        progress: ProgressReport? = nil
    ) throws(RecoveryError) -> SourceFacts {
        var facts = SourceFacts(source: source)
        if let database = source.database {
            facts.database = try DatabaseSurvey.run(database, disk: disk, prefixDepth: prefixDepth, progress: progress)
        } else if source.kind == .dataDirectory {
            let what = source.snap == nil ? "there is no directory of snapshots" : "there is no database"
            facts.findings.append(Finding(source.snap.map { "\($0)/db" } ?? source.path, at: 0, what))
        }
        for database in source.received {
            facts.received.append(try DatabaseSurvey.run(database, disk: disk, progress: progress))
        }
        var members = LoggedMembers()
        if let log = source.log {
            facts.log = try LogWalk.run(log, disk: disk, progress: progress) { entry, item, findings in
                let content = Self.content(entry, item, log, &findings)
                members.add(entry, isAboutMembers: content?.isAboutMembers ?? false)
                visit(entry, item, &findings)
            }
        }
        if source.kind == .archive { facts.findings += try Self.checkArchive(source.path, disk: disk) }
        if let snap = source.snap {
            let walked = try SnapWalk.run(snap, disk: disk)
            facts.snaps = walked.snaps
            facts.findings += walked.findings
        }
        if let database = facts.database, let log = facts.log { facts.fit = ReleaseFit(database, log, members, facts.snaps) }
        let (snaps, log, index) = (facts.snaps, facts.log, facts.database?.consistentIndex ?? 0)
        facts.database?.correctMembers { members.members(at: index, snaps, log, rows: $0) }
        for place in facts.received.indices { facts.received[place].correctMembers { _ in nil } }
        return facts
    }

    /// Compares an archive's segments with their manifests, and those with one another.
    private static func checkArchive(_ path: String, disk: any Disk) throws(RecoveryError) -> [Finding] {
        let archive = ArchiveDirectory(path, disk: disk)
        var findings: [Finding] = []
        do throws(BackupError) {
            let catalog = try archive.catalog()
            for (name, what) in catalog.damaged.sorted(by: { $0.key < $1.key }) {
                findings.append(Finding("\(path)/\(name)", at: 0, what))
            }
            for segment in catalog.closed {
                do throws(BackupError) { try archive.verify(segment) } catch {
                    guard RecoveryError(error).code != .disk else { throw error }
                    findings.append(Finding("\(path)/\(segment.name)", at: 0, error.message))
                }
            }
        } catch {
            throw RecoveryError(error)
        }
        return findings
    }

    private static func content(
        _ entry: RaftEntry, _ item: LogItem, _ directory: String, _ findings: inout FindingLog
    ) -> EntryContent? {
        do throws(WireError) {
            return try EntryContent(entry)
        } catch {
            findings.add("\(directory)/\(item.segment)", at: item.offset, "entry \(entry.index) is not a request: \(error)")
            return nil
        }
    }
}
