import EtcdFiles
import EtcdWire
import Store
import Testing

@testable import MemberCore
@testable internal import Platform

@Suite("Members of several releases")
struct LevelTests {
    /// Waits until all members know of a version of the cluster, and have rows of it.
    private func agree(_ cluster: CoreCluster, on version: String) throws -> Bool {
        try cluster.run {
            if cluster.machines.allSatisfy({ $0.clusterVersion == version && $0.storageVersion == version }) { return true }
            cluster.tellVersions()
            return false
        }
    }

    private func restart(_ cluster: CoreCluster, _ number: Int, as level: MemberLevel) throws {
        try cluster.restart(number, as: level)
        // What its database had not written is applied again.
        #expect(try cluster.run { cluster.leader != nil && cluster.machines[number].clusterVersion != nil })
    }

    /// Asks the leader for a downgrade: the version that it answers with, or its refusal.
    private func downgrade(
        _ cluster: CoreCluster, _ action: DowngradeRequest.DowngradeAction, _ version: String = ""
    ) throws -> String {
        let leader = try #require(cluster.leader)
        let answer = try cluster.ask(leader, .downgrade(DowngradeRequest(action: action, version: version)))
        switch answer {
        case .success(.other(let response as DowngradeResponse)): return response.version
        case .failure(let error): return error.message
        default: return "no answer"
        }
    }

    @Test("A cluster goes from 3.5 to 3.6 and back, member by member, and keeps what it has")
    func upAndDown() throws {
        let cluster = try CoreCluster(3)
        #expect(try cluster.run { cluster.leader != nil })
        #expect(try self.agree(cluster, on: "3.5.0"))
        _ = try cluster.ask(try #require(cluster.leader), .put(PutRequest(key: [1], value: [2])))?.get()

        for number in 0..<3 {
            #expect(cluster.machines.allSatisfy { $0.clusterVersion == "3.5.0" })
            try self.restart(cluster, number, as: .v36)
        }
        #expect(try self.agree(cluster, on: "3.6.0"))
        // Nothing was said of going back.
        #expect(throws: MemberError.self) { try cluster.restart(1, as: .v35) }

        #expect(try self.downgrade(cluster, .enable, "3.4") == "etcdserver: invalid downgrade target version")
        #expect(try self.downgrade(cluster, .enable, "3.5") == "3.6")
        #expect(try self.agree(cluster, on: "3.5.0"))
        for number in 0..<3 {
            #expect(cluster.machines.contains { $0.isDowngradeEnabled })
            try self.restart(cluster, number, as: .v35)
        }
        let isOver = try cluster.run {
            if cluster.machines.allSatisfy({ !$0.isDowngradeEnabled }) { return true }
            cluster.tellVersions()
            return false
        }
        #expect(isOver)
        #expect(cluster.machines.allSatisfy { $0.clusterVersion == "3.5.0" && $0.revision == 2 })
    }

    @Test("A downgrade that is cancelled midway leads back to 3.6")
    func cancelled() throws {
        let cluster = try CoreCluster(3) { $0.level = .v36 }
        #expect(try cluster.run { cluster.leader != nil })
        #expect(try self.agree(cluster, on: "3.6.0"))
        // What is not under way can be cancelled all the same.
        #expect(try self.downgrade(cluster, .cancel) == "3.6")
        #expect(try self.downgrade(cluster, .enable, "3.5.0") == "3.6")
        #expect(try self.agree(cluster, on: "3.5.0"))
        try self.restart(cluster, 0, as: .v35)
        #expect(try self.downgrade(cluster, .cancel) == (cluster.leader == 0 ? "3.5.0" : "3.5"))
        try self.restart(cluster, 0, as: .v36)
        #expect(try self.agree(cluster, on: "3.6.0"))
    }

    @Test("A member by itself agrees with itself")
    func alone() throws {
        let cluster = try CoreCluster(1)
        func becomes(_ version: String) throws -> Bool {
            try cluster.run { cluster.machines[0].clusterVersion == version && cluster.machines[0].storageVersion == version }
        }
        #expect(try becomes("3.5.0"))
        try cluster.restart(0, as: .v36)
        #expect(try becomes("3.6.0"))
        #expect(try self.downgrade(cluster, .enable, "3.5") == "3.6")
        #expect(try becomes("3.5.0"))
        try cluster.restart(0, as: .v35)
        #expect(try cluster.run { !cluster.machines[0].isDowngradeEnabled })
        #expect(cluster.machines[0].clusterVersion == "3.5.0")
    }

    @Test("Members of 3.6 write no requests of the older store", arguments: MemberLevel.allCases)
    func entries(level: MemberLevel) throws {
        let cluster = try CoreCluster(1) { $0.level = level }
        #expect(try cluster.run { cluster.machines[0].clusterVersion == level.cluster })
        let entries = try cluster.machines[0].entries.map { try EntryContent($0) }
        let older = entries.count { if case .v2 = $0 { true } else { false } }
        let newer = entries.count { content in
            guard case .request(let request) = content else { return false }
            return switch request.operation {
            case .clusterVersionSet, .clusterMemberAttrSet: true
            default: false
            }
        }
        #expect((older, newer) == (level == .v35 ? (2, 0) : (0, 2)))
    }

    /// Source: etcd 3.6, `server/etcdserver/version/monitor.go`.
    @Test("What a cluster's version becomes")
    func decisions() {
        func decide(_ own: String, _ others: [String?], _ current: String?, _ target: String? = nil) -> String? {
            let others = Dictionary(uniqueKeysWithValues: others.enumerated().map { (UInt64($0.offset), $0.element) })
            return ClusterVersion.decide(own: own, others: others, current: current, target: target)
        }
        #expect(decide("3.6.14", ["3.5.21"], nil) == "3.5.0")
        #expect(decide("3.6.14", [nil], nil) == "3.0.0")
        #expect(decide("3.6.14", ["3.5.21"], "3.5.0") == nil)
        #expect(decide("3.6.14", ["3.6.0"], "3.5.0") == "3.6.0")
        #expect(decide("3.6.14", ["3.6.0"], "3.6.0", "3.5.0") == "3.5.0")
        #expect(decide("3.6.14", ["3.6.0"], "3.5.0", "3.5.0") == nil)
        #expect(decide("3.6.14", [nil], "3.6.0", "3.5.0") == nil)
        #expect(decide("3.6.14", ["3.6.0"], "3.5.0", "3.4.0") == nil)
        #expect(decide("3.6.14", ["3.5.21"], "3.6.0") == nil)
        #expect(decide("3.5.21", ["3.5.21"], "3.6.0") == "3.5.0")
        #expect(decide("3.5.21", ["3.4.23"], "3.6.0") == nil)
    }

    @Test("Data of another release is refused where it could be misread, and what helps is said")
    func refusals() throws {
        #expect(MemberParts.refusal(.v35, cluster: "3.5.0", storage: nil) == nil)
        #expect(MemberParts.refusal(.v35, cluster: "3.4.0", storage: nil) == nil)
        #expect(MemberParts.refusal(.v35, cluster: nil, storage: nil) == nil)
        // A leader of 3.6 may have sent its database just before its rows went back.
        #expect(MemberParts.refusal(.v35, cluster: "3.5.0", storage: "3.6.0") == nil)
        #expect(MemberParts.refusal(.v36, cluster: "3.5.0", storage: nil) == nil)
        #expect(MemberParts.refusal(.v36, cluster: "3.0.0", storage: nil) == nil)
        let newer = try #require(MemberParts.refusal(.v35, cluster: "3.6.0", storage: "3.6.0"))
        #expect(newer.contains("etcdctl downgrade enable 3.5"))
        for cluster in ["3.7.0", "3.8.0"] {
            let unsupported = try #require(MemberParts.refusal(.v37, cluster: cluster, storage: "3.8.0"))
            #expect(unsupported.contains("do not support") && !unsupported.contains("--etcd-version 3.8"))
        }
        let leap = try #require(MemberParts.refusal(.v36, cluster: "3.4.0", storage: nil))
        #expect(leap.contains("start all members as 3.5 first"))
        #expect(try #require(MemberParts.refusal(.v36, cluster: "3.6.0", storage: "3.7.0")).contains("written by etcd 3.7"))
    }

    @Test("A new member of an older release than the cluster's is turned away")
    func joining() throws {
        let url = "http://a:2380"
        #expect(throws: MemberError.self) {
            try MemberLevel.v35.checkJoining(url, PeerVersion(server: "3.6.14", cluster: "3.6.0"))
        }
        try MemberLevel.v35.checkJoining(url, PeerVersion(server: "3.6.14", cluster: "3.5.0", storage: "3.5.0"))
        try MemberLevel.v35.checkJoining(url, PeerVersion(server: "3.5.1"))
        try MemberLevel.v35.checkJoining(url, PeerVersion(server: "3.5.21", cluster: "3.6.0"))
        try MemberLevel.v36.checkJoining(url, PeerVersion(server: "3.5.1", cluster: "3.5.0"))
    }

    @Test("Members of 3.5 that began with the database of a later release go on, and correct their cluster's version")
    func begunWithLater() throws {
        let cluster = try CoreCluster(1)
        #expect(try cluster.run { cluster.machines[0].clusterVersion == "3.5.0" })
        cluster.machines[0].core.publish(clusterVersion: "3.6.0")
        try cluster.step()
        #expect(cluster.machines[0].clusterVersion == "3.6.0")
        // Writes the database.
        try cluster.commit(0)
        try cluster.restart(0)
        #expect(cluster.machines[0].clusterVersion == "3.6.0")
        #expect(try cluster.run { cluster.machines[0].clusterVersion == "3.5.0" })
    }

    @Test("The flag names a release")
    func flag() throws {
        func level(_ arguments: [String]) throws -> MemberLevel {
            try MemberSettings(arguments: arguments, environment: [:]) { _ throws(DiskError) in [] }.configuration.level
        }
        #expect(try level([]) == .v35)
        #expect(try level(["--etcd-version", "3.6"]) == .v36)
        #expect(throws: MemberConfigurationError(problems: ["--etcd-version: '3.8' should be one of 3.5, 3.6, 3.7"])) {
            try level(["--etcd-version=3.8"])
        }
    }
}
