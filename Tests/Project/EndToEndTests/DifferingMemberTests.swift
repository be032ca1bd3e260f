internal import EtcdWire
internal import Network
internal import Platform
internal import Resources
internal import TestSupport
internal import Testing

extension EndToEnd {
    /// Takes three comparisons of the members' data, ten seconds apart, and several restores.
    @Suite("An external cluster with a corrupt member", .enabled(if: isLongRun))
    struct DifferingMemberTests {
        private static let flag = Array("flag".utf8)
        private static let value = Array("INTACT-INTACT".utf8)

        @Test("The backups follow the majority, although that member leads and is the first to be read")
        func corruptLeader() async throws {
            let (workspace, connector) = (try await Workspace(), GRPCConnector())
            let deployment = ProcessDeployment(workspace)
            let members = try await EtcdProcess.startCluster(workspace.etcd, size: 3)
            var failure: (any Error)?
            do { try await Self.run(members, workspace, deployment, connector) } catch { failure = error }
            await connector.close()
            try await deployment.stop()
            if let failure { throw TestSupportError("\(failure)\n\(Files.read("\(workspace.site)/controller.log"))") }
        }

        /// Changes a value on the disk of the member with the lowest ID, and makes it the leader.
        /// - Returns: Another member.
        static func corrupt(
            _ members: [EtcdProcess], _ workspace: Workspace, _ connector: GRPCConnector
        ) async throws -> EtcdProcess {
            let clients = members.map { connector.connect(to: [$0.clientURL], timeout: hangTimeout) }
            _ = try await clients[0].put(PutRequest(key: Self.flag, value: Self.value))
            var ids: [UInt64] = []
            for client in clients { ids.append(try await client.range(RangeRequest(key: Self.flag)).header.memberID) }
            let place = try #require(ids.indices.min { ids[$0] < ids[$1] })
            try await members[place].stop()
            let database = "\(members[place].dataDirectory)/member/snap/db"
            try await workspace.run(["LC_ALL=C", "sed", "-i", "s/INTACT-INTACT/BROKEN-BROKEN/g", database])
            try members[place].start()
            try await members[place].waitUntilHealthy()
            let leader = try #require(ids.firstIndex(of: try await clients[(place + 1) % 3].status().leader))
            _ = try await clients[leader].moveLeader(MoveLeaderRequest(targetID: ids[place]))
            return members[(place + 1) % 3]
        }

        private static func run(
            _ members: [EtcdProcess], _ workspace: Workspace, _ deployment: ProcessDeployment, _ connector: GRPCConnector
        ) async throws {
            let intact = try await Self.corrupt(members, workspace, connector)
            let client = connector.connect(to: [intact.clientURL], timeout: hangTimeout)
            let manifest = """
                apiVersion: quorate.dev/v1alpha1
                kind: EtcdCluster
                metadata: {name: c}
                spec:
                  external: {endpoints: ['\(intact.clientURL)']}
                  backup: {store: {directory: {path: \(workspace.backups)}}, archive: {}, disable: [schedule, verification]}

                """
            try Files.write(manifest, to: "\(workspace.home)/c.yaml")
            try deployment.startController()
            _ = try await poll("the controller responds") { try? await workspace.run(deployment.cli + ["get", "ec"]) }
            try await workspace.run(deployment.cli + ["apply", "-f", "c.yaml"])
            func wait(until what: String, _ condition: (EtcdCluster) -> Bool) async throws -> EtcdClusterStatus {
                try await poll(within: Story.timeout, every: Story.interval, what) {
                    let json = try await workspace.run(deployment.cli + ["get", "ec", "c", "-o", "json"])
                    let cluster = try EtcdCluster(json: Array(json.utf8))
                    return condition(cluster) && cluster.condition("BackupReady")?.status == .true ? cluster.status : nil
                }
            }
            /// Succeeds only on the intact members.
            func write(_ key: UInt8) async throws -> Int64 {
                let compare = Compare(target: .value, key: Self.flag, operand: .value(Self.value))
                return try await client.txn(TxnRequest(compare: [compare], success: [.put(PutRequest(key: [key]))]))
                    .header.revision
            }
            let first = try await wait(until: "the first snapshot") { $0.status.backup.recoveryWindow != nil }
            for key in UInt8(1)...5 { _ = try await write(key) }
            let unnoticed = SystemClock().now() + .seconds(2)
            let second = try await wait(until: "a new timeline") { $0.status.timelineID != first.timelineID }
            let revision = try await write(6)
            let written = SystemClock().now()
            let last = try await wait(until: "the write is archived") {
                $0.status.backup.recoveryWindow?.latest ?? written > written
            }
            #expect(last.timelineID == second.timelineID && last.rollbackID == nil)

            let restore = ["quorate", "restore-files", "--from", workspace.backups, "-o", "json", "--snapshot-file"]
            let text = try await workspace.run(restore + ["latest.db"])
            let report = try Node.read(json: Array(text.drop { $0 != "{" }.utf8))
            let hash = try await client.hashKV(HashKVRequest(revision: revision)).hash
            #expect(report["revision"]?.int == .init(revision) && report["hashKV"]?.int == .init(hash))
            let refusal = try await workspace.run(restore + ["early.db", "--to-time", unnoticed.rfc3339], exitCode: 3)
            #expect(refusal.contains("whose data differed from the majority's"), "\(refusal)")
        }
    }
}
