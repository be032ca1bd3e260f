import Backups
import EtcdFiles
import EtcdWire
import Platform
import Recovery
import Testing

/// Whoever restores data must know before it runs whether clients need a user.
@Suite struct UsersTests {
    @Test("A restore says whether authentication is enabled, though only the log has it", arguments: [false, true])
    func reported(isEnabled: Bool) throws {
        var operations: [InternalRaftRequest.Operation] = [
            .authUserAdd(AuthUserAddRequest(name: "root", options: UserAddOptions(noPassword: true))),
            .authUserGrantRole(AuthUserGrantRoleRequest(user: "root", role: "root")),
            .put(PutRequest(key: [97], value: [1])),
        ]
        if isEnabled { operations.append(.authEnable(AuthEnableRequest())) }
        let member = #"{"id":7,"peerURLs":["http://127.0.0.1:2380"],"name":"m"}"#
        let change = ConfChange(kind: .addNode, nodeID: 7, context: Array(member.utf8))
        var entries = [RaftEntry(kind: .confChange, term: 1, index: 1, data: change.encoded())]
        for operation in operations {
            let index = UInt64(entries.count + 1)
            let request = InternalRaftRequest(operation: operation, header: RequestHeader(id: index))
            entries.append(RaftEntry(term: 2, index: index, data: request.encoded()))
        }
        let disk = SimulatedDisk(seed: 1)
        try disk.makeDirectory("/m")
        let log = try WriteAheadLog.create(
            "/m/wal", metadata: WALMetadata(nodeID: 7, clusterID: 9).encoded(), disk: disk, configuration: .small)
        try log.append(entries, HardState(term: 2, vote: 7, commit: UInt64(entries.count)))
        try log.close()
        let report = try Restore.run(RestoreRequest(from: ["/m/wal"], to: "/new", bump: .by(0)), disk: disk)
        #expect(report.isAuthEnabled == isEnabled)
        #expect(report.notes.contains { $0.contains("authentication is enabled") } == isEnabled, "\(report.notes)")
        #expect(try SnapshotInspector.inspect("/new/member/snap/db", disk).isAuthEnabled == isEnabled)
    }
}
