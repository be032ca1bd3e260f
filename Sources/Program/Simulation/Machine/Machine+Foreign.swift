internal import MemberCore
internal import Platform
internal import Resources
internal import Runtimes

extension Machine {
    /// Runs a cluster that somebody else made, with members `etcd-1`, `etcd-2` and so on, until one of them leads.
    /// - Returns: What a spec says to adopt it.
    func runForeign(_ count: Int) throws(RuntimeError) -> AdoptSpec {
        let engine = EngineChoice(type: .native, version: Engine().version, binaryDirectory: nil)
        let cluster = RuntimeConfiguration(name: "etcd", dataDirectory: "/var/lib/etcd", host: "10.0.0.5", engine: engine)
        var places: [MemberLocation] = []
        for number in 1...count {
            let place = try self.provision("etcd-\(number)", of: cluster, on: nil, security: nil)
            self.places[place.name]?.isForeign = true
            places.append(place)
        }
        let options = EtcdOptions()
        let start = StartOptions(
            clusterState: .new, initialCluster: places.map { InitialMember(name: $0.name, peerURL: $0.peerURL) },
            token: "etcd-cluster",
            tuning: MemberTuning(
                quota: StorageSpec().quota, heartbeatInterval: options.heartbeatInterval,
                electionTimeout: options.electionTimeout, snapshotCount: options.snapshotCount),
            security: nil)
        for place in places { _ = try self.start(place.name, of: cluster, with: start) }
        for _ in 0..<600 where !self.cluster.members.contains(where: { $0.withCore { $0.isLeader } == true }) {
            self.pass(.milliseconds(100))
        }
        var adopt = AdoptSpec()
        adopt.endpoints = places.map(\.clientURL)
        adopt.clusterID = self.places[places[0].name]?.process.map { String($0.clusterID, radix: 16) }
        return adopt
    }
}
