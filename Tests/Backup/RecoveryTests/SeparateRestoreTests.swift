import Backups
import Mutations
import Platform
@testable import Recovery
import TestSupport
import Testing

/// Members that are restored one by one, and the snapshot file from which all of them can be restored.
@Suite struct SeparateRestoreTests {
    private static func cluster(_ name: String) -> NewCluster {
        NewCluster(name: name, members: (1...3).map { NewCluster.Member(name: "m\($0)", peerURLs: ["http://m\($0):2380"]) })
    }

    private static func restore(
        _ made: Fabricated, _ name: String, from source: String? = nil, _ change: (inout RestoreRequest) -> Void = { _ in }
    ) throws -> RestoreReport {
        var request = RestoreRequest(
            from: [source ?? made.path], to: "/out-\(made.disk.operationCount)", cluster: Self.cluster(name))
        change(&request)
        return try Restore.run(request, disk: made.disk)
    }

    @Test func onlyEqualStatesShareAClusterID() throws {
        let made = try Fabricated(seed: 1, steps: 60, applied: 20)
        let first = try Self.restore(made, "m1")
        let second = try Self.restore(made, "m2")
        #expect(first.clusterID == second.clusterID && first.memberID != second.memberID)
        #expect(first.memberID == hexadecimal(ClusterIdentity(Self.cluster("m1")).memberID))
        #expect(first.otherMembers.contains { $0.contains("--bump-revision \(first.bump)") })
        let advised = try Self.restore(made, "m3") { $0.bump = .by(first.bump) }
        #expect(advised.clusterID == first.clusterID)

        let bumped = try Self.restore(made, "m3") { $0.bump = .by(first.bump + 1) }
        let unmarked = try Self.restore(made, "m3") { $0.marksCompacted = false }
        let earlier = try Self.restore(made, "m3") {
            $0.target = .revision(first.revision - 1)
            $0.bump = .by(first.bump + 1)
        }
        #expect(earlier.startRevision == first.startRevision)
        let ids: Set<String> = [first.clusterID, bumped.clusterID, unmarked.clusterID, earlier.clusterID]
        #expect(ids.count == 4)
    }

    @Test func aSingleMemberAndAnUnchangedSnapshotKeepEtcdsIDs() throws {
        let made = try Fabricated(seed: 1, steps: 60, applied: 20)
        let single = try Restore.run(RestoreRequest(from: [made.path], to: "/single"), disk: made.disk)
        #expect(single.clusterID == "cdf818194e3a8c32" && single.otherMembers.isEmpty)

        _ = try Restore.writeSnapshot(RestoreRequest(from: [made.path], to: "/s.db", bump: .by(0)), disk: made.disk)
        let plain = try Self.restore(made, "m1", from: "/s.db") { $0.bump = .by(0) }
        let bumped = try Self.restore(made, "m1", from: "/s.db")
        #expect(plain.clusterID == hexadecimal(ClusterIdentity(Self.cluster("m1")).clusterID))
        #expect(bumped.clusterID != plain.clusterID && !plain.otherMembers.isEmpty)
    }

    @Test func aSnapshotFileIsNeverOverwritten() throws {
        let made = try Fabricated(seed: 1, steps: 30, applied: 15)
        let request = RestoreRequest(from: [made.path], to: "/files/s.db")
        let report = try Restore.writeSnapshot(request, disk: made.disk)
        let error = #expect(throws: RecoveryError.self) { try Restore.writeSnapshot(request, disk: made.disk) }
        #expect(error?.code == .refused)
        #expect(try made.disk.list("/files") == ["s.db"])
        #expect(try SavedSnapshot.verify("/files/s.db", made.disk).sha256 == report.snapshotSHA256)
        #expect(try Verify.run("/files/s.db", disk: made.disk).isSound)
        #expect(report.node["snapshotFile"]?.string == "/files/s.db" && report.node["dataDirectory"]?.string == nil)
    }

    @Test func aCrashLeavesAWholeSnapshotFileOrNone() throws {
        let dry = try Fabricated(seed: 1, steps: 10, applied: 5)
        let request = RestoreRequest(from: [dry.path], to: "/s.db")
        let start = dry.disk.operationCount
        _ = try Restore.writeSnapshot(request, disk: dry.disk)
        for operation in start...dry.disk.operationCount {
            let made = try Fabricated(seed: 1, steps: 10, applied: 5)
            made.disk.stop(after: operation)
            let isDone = (try? Restore.writeSnapshot(request, disk: made.disk)) != nil
            for state in made.disk.crashStates() {
                if try state.disk.stat("/s.db") == nil {
                    #expect(!isDone, "stopped after \(operation)")
                    _ = try Restore.writeSnapshot(request, disk: state.disk)
                }
                _ = try SavedSnapshot.verify("/s.db", state.disk)
            }
        }
    }

    /// `etcdutl` restores three members from a file for a point in time; then only two, and Quorate the third.
    @Test(.enabled(if: !EtcdVersion.maintained.isEmpty, "no etcdutl is installed"), arguments: EtcdVersion.maintained)
    func etcdutlRestoresAPointInTime(version: EtcdVersion) async throws {
        let binary = try EtcdBinary.find(version)
        let source = try await EtcdProcess.start(binary)
        let gateway = Gateway(source)
        try gateway.put("before", "the snapshot")
        let snapshot = try await source.saveSnapshot()
        for number in 0..<30 { try gateway.put("key/\(number)", "v") }
        let status = try await source.status()
        let index = try #require(status["raftIndex"]?.int)
        let keys = try gateway.all()
        let revision = try gateway.revision()
        for number in 0..<30 { try gateway.delete("key/\(number)") }
        source.kill()

        let now = SystemClock().now()
        let path = "\(source.directory.path)/restored.db"
        let request = RestoreRequest(
            from: [snapshot, "\(source.dataDirectory)/member/wal"], to: path, target: .time(now - .seconds(1800)),
            timeMarks: [TimeMark(index: UInt64(index), time: now - .seconds(3600))])
        let report = try Restore.writeSnapshot(request, disk: RealDisk())
        #expect(report.revision == revision && report.bump > 30)
        let mode = try await Command.run("/usr/bin/stat", ["-c", "%a", path])
        #expect(mode.text.hasPrefix("600"))

        for mixesTools in [false, true] {
            let members = try await Self.start(binary, sources: [path]) { !mixesTools || $0 < 2 }
            #expect(try Gateway(members[0]).all() == keys)
            try await Self.expectAgreement(members, startRevision: report.startRevision)
            let old = try await Command.run(
                binary.etcdctl, ["--endpoints=\(members[0].clientURL)", "get", "before", "--rev=\(revision)"])
            #expect(old.text.contains("compacted"), "\(old.text)")
            for member in members { member.kill() }
        }
    }

    /// etcd accepts a cluster ID that it did not compute.
    @Test(.enabled(if: !EtcdVersion.matrix.isEmpty, "no etcd is installed"), arguments: EtcdVersion.matrix)
    func membersFromTheSameSourcesFormACluster(version: EtcdVersion) async throws {
        let source = try await EtcdProcess.start(EtcdBinary.find(version))
        let revision = try Gateway(source).put("key", "v")
        source.kill()
        let members = try await Self.start(source.binary, sources: [source.dataDirectory], bump: 1000) { _ in false }
        try await Self.expectAgreement(members, startRevision: revision + 1000)
        for member in members { member.kill() }
    }

    /// Writes through each member, and compares their hashes.
    private static func expectAgreement(_ members: [EtcdProcess], startRevision: Int64) async throws {
        var revision = startRevision
        for member in members {
            let written = try Gateway(member).put("after/\(member.name)", "v")
            #expect(written == revision + 1)
            revision = written
        }
        var hashes: Set<Hash> = []
        for member in members {
            // A linearizable read waits until the member has applied every write.
            #expect(try Gateway(member).revision() == revision)
            let hash = try await member.hashKV(revision)
            hashes.insert(hash)
        }
        #expect(hashes.count == 1, "\(hashes)")
    }

    /// Restores three members one by one, and starts them. Ports that were taken meanwhile are replaced.
    /// - Parameter usesEtcdutl: Whether `etcdutl` restores the member with this index, from the first source.
    private static func start(
        _ binary: EtcdBinary, sources: [String], bump: Int64 = 0, usesEtcdutl: (Int) -> Bool
    ) async throws -> [EtcdProcess] {
        for attempt in 1... {
            let ports = try Loopback.freePorts(6)
            let urls: [String] = (0..<3).map { "m\($0)=http://127.0.0.1:\(ports[$0 + 3])" }
            let all = urls.joined(separator: ",")
            var members: [EtcdProcess] = []
            for index in 0..<3 {
                let member = try EtcdProcess(
                    binary, name: "m\(index)", ports: [ports[index], ports[index + 3]],
                    cluster: urls.filter { $0 != urls[index] })
                members.append(member)
                if usesEtcdutl(index) {
                    let arguments: [String] = [
                        "snapshot", "restore", sources[0], "--data-dir", member.dataDirectory, "--name", member.name,
                        "--initial-cluster", all, "--initial-advertise-peer-urls", member.peerURL,
                    ]
                    let output = try await Command.run(binary.etcdutl, arguments)
                    try #require(output.status == 0, "\(output.text)")
                } else {
                    let cluster = try NewCluster(name: member.name, initialCluster: all, token: "etcd-cluster")
                    let request = RestoreRequest(from: sources, to: member.dataDirectory, cluster: cluster, bump: .by(bump))
                    _ = try Restore.run(request, disk: RealDisk())
                }
            }
            do {
                for member in members { try member.start() }
                for member in members { try await member.waitUntilHealthy() }
                return members
            } catch {
                guard members.contains(where: { $0.log.contains("address already in use") }), attempt < 5 else { throw error }
            }
        }
        preconditionFailure("the loop returns or throws")
    }
}
