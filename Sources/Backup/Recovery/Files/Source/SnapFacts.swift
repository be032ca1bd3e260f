internal import EtcdFiles
package import EtcdWire
internal import Platform
internal import Store

/// A `.snap` file: how far the log had come, and who the members were.
package struct SnapFacts: Sendable, Hashable {
    package var path: String
    package var index: UInt64
    package var term: UInt64
    package var confState: ConfState?
    /// Ids of the members in the older store within it.
    package var members: [UInt64] { self.tree?.members.map(\.id) ?? [] }
    /// The older store's members; nil where the file has none, or cannot be read.
    var tree: V2Membership?
    /// What clients of the v2 API have in the older store.
    var v2Keys: [String] = []
    var hasV2Directories = false

}

/// Reads and checks a member's Raft snapshots.
enum SnapWalk {
    /// Reads all `.snap` files of a directory.
    static func run(
        _ directory: String, disk: any Disk
    ) throws(RecoveryError) -> (snaps: [SnapFacts], findings: [Finding]) {
        let files = SnapshotFiles(directory, disk: disk)
        var snaps: [SnapFacts] = []
        var findings: [Finding] = []
        do throws(WALError) {
            for name in try files.list() {
                var facts = SnapFacts(path: Self.path(directory, name), index: name.index, term: name.term)
                do throws(WALError) {
                    let snapshot = try files.load(name)
                    facts.confState = snapshot.metadata.confState
                    facts.tree = try Self.tree(snapshot.data, of: facts.path)
                    if let paths = try? V2Membership.clientPaths(json: snapshot.data) {
                        facts.v2Keys = paths.keys
                        facts.hasV2Directories = !paths.directories.isEmpty
                    }
                    if let what = Self.contradiction(facts) { findings.append(Finding(facts.path, at: 0, what)) }
                } catch {
                    guard error.code != .disk else { throw error }
                    findings.append(Finding(RecoveryError(error)))
                }
                snaps.append(facts)
            }
        } catch {
            throw RecoveryError(error)
        }
        return (snaps, findings)
    }

    private static func path(_ directory: String, _ name: WALSnapshot) -> String {
        func padded(_ value: UInt64) -> String {
            let digits = String(value, radix: 16)
            return String(repeating: "0", count: 16 - digits.count) + digits
        }
        return "\(directory)/\(padded(name.term))-\(padded(name.index)).snap"
    }

    private static func contradiction(_ facts: SnapFacts) -> String? {
        guard let state = facts.confState, !facts.members.isEmpty else { return nil }
        let known = Set(state.voters + state.learners + state.learnersNext + state.votersOutgoing)
        let missing = facts.members.first { !known.contains($0) } ?? known.sorted().first { !facts.members.contains($0) }
        return missing.map { "its members and its confState differ in \(hexadecimal($0))" }
    }

    private static func tree(_ json: [UInt8], of path: String) throws(WALError) -> V2Membership? {
        // From 3.6 on there may be none.
        guard !json.isEmpty else { return nil }
        do throws(StoreError) {
            return try V2Membership(json: json)
        } catch {
            throw WALError(.corrupt, path, at: 0, error.message)
        }
    }
}
