internal import EtcdWire
internal import Network
internal import Platform
internal import Resources
internal import TestSupport
internal import Testing

extension EndToEnd {
    /// Each test waits for several compactions or comparisons, which the controller looks for every ten seconds.
    @Suite("An external cluster that is too large to scan", .enabled(if: isLongRun))
    struct LargeMemberTests {
        @Test("A corrupt member is found", arguments: [true, false])
        func corruptMember(isCompacted: Bool) async throws {
            try await Self.run(isCompacted: isCompacted, isCorrupt: true) {
                $0.condition("MemberDiffers")?.reason == "DiffersFromMajority"
            }
        }

        @Test("The replica has the hashes that etcd stores for its compactions")
        func replica() async throws {
            try await Self.run(isCompacted: true, isCorrupt: false) { cluster in
                let (replica, snapshot) = (cluster.status.backup.replica, cluster.status.backup.lastSnapshot)
                #expect(replica?.lastMismatch == nil)
                return replica?.lastMatch?.revision ?? 0 > snapshot?.revision ?? .max
            }
        }

        /// Backs up 40 MB under a writer until a condition holds, and expects that no member has scanned its keys by then.
        private static func run(isCompacted: Bool, isCorrupt: Bool, until condition: (EtcdCluster) -> Bool) async throws {
            let (workspace, connector) = (try await Workspace(), GRPCConnector())
            let deployment = ProcessDeployment(workspace)
            let members = try await EtcdProcess.startCluster(workspace.etcd, size: 3)
            var failure: (any Error)?
            do {
                let intact = isCorrupt ? try await DifferingMemberTests.corrupt(members, workspace, connector) : members[0]
                let client = connector.connect(to: [intact.clientURL], timeout: hangTimeout)
                var revision: Int64 = 0
                for key in UInt8(1)...40 {
                    let put = PutRequest(key: [key], value: [UInt8](repeating: key, count: 1_000_000))
                    revision = try await client.put(put).header.revision
                }
                if isCompacted { _ = try await client.compact(CompactionRequest(revision: revision - 1, physical: true)) }
                try await Self.protect(intact, workspace, deployment)
                var polls = 0
                try await poll(within: .seconds(400), every: .seconds(1), "the comparison has its result") {
                    polls += 1
                    let revision = try await client.put(PutRequest(key: [0, UInt8(polls % 4)])).header.revision
                    if isCompacted, polls % 20 == 0 { _ = try await client.compact(CompactionRequest(revision: revision - 1)) }
                    let json = try await workspace.run(deployment.cli + ["get", "ec", "c", "-o", "json"])
                    return condition(try EtcdCluster(json: Array(json.utf8))) ? () : nil
                }
                for member in members {
                    let metrics = try await workspace.run(["curl", "-sS", "\(member.clientURL)/metrics"])
                    #expect(metrics.contains("\netcd_mvcc_hash_rev_duration_seconds_count 0\n"))
                }
            } catch {
                failure = error
            }
            await connector.close()
            try await deployment.stop()
            if let failure { throw TestSupportError("\(failure)\n\(Files.read("\(workspace.site)/controller.log"))") }
        }

        private static func protect(_ member: EtcdProcess, _ workspace: Workspace, _ deployment: ProcessDeployment) async throws
        {
            let manifest = """
                apiVersion: quorate.dev/v1alpha1
                kind: EtcdCluster
                metadata: {name: c}
                spec:
                  external: {endpoints: ['\(member.clientURL)']}
                  backup: {store: {directory: {path: \(workspace.backups)}}, replica: {}, disable: [schedule, verification]}

                """
            try Files.write(manifest, to: "\(workspace.home)/c.yaml")
            try deployment.startController()
            _ = try await poll("the controller responds") { try? await workspace.run(deployment.cli + ["get", "ec"]) }
            try await workspace.run(deployment.cli + ["apply", "-f", "c.yaml"])
        }
    }
}
