internal import MemberCore
internal import Platform
internal import Runtimes
internal import Store

/// Members as processes of the simulated machine, on data directories as they are on a real one.
extension Machine: Runtime {
    func checkEngine(of cluster: RuntimeConfiguration) throws(RuntimeError) {}

    func members(of cluster: RuntimeConfiguration) throws(RuntimeError) -> [MemberProcess] {
        let own = self.places.values.filter { $0.owner == cluster.key }.map(\.place.name).sorted()
        return own.compactMap { self.look($0) }
    }

    func strangers(of cluster: RuntimeConfiguration) throws(RuntimeError) -> [String] { [] }

    func tend(_ cluster: RuntimeConfiguration) throws(RuntimeError) -> [MemberProcess] {
        let members = try self.members(of: cluster)
        for member in members { self.note(member) }
        return members
    }

    private func note(_ member: MemberProcess) {
        if member.data == .present { self.places[member.place.name]?.ran = true }
    }

    private func look(_ member: String) -> MemberProcess? {
        guard let place = self.places[member] else { return nil }
        let data = self.data(of: place)
        let runs = place.process?.isUp == true
        var process = MemberProcess(
            place: place.place, pid: runs ? place.pid : nil, startedAt: runs ? place.startedAt : nil, data: data,
            tuning: runs ? place.tuning : nil, engine: runs ? place.engine : nil,
            origin: data == .present ? place.originReport : nil)
        process.lastTuning = place.tuning
        process.lastEngine = place.lastEngine
        return process
    }

    func data(of place: Place) -> DataState {
        let member = place.place.dataDirectory + "/member"
        let log = (try? self.disk.list("\(member)/wal")) ?? []
        let hasDatabase = (try? self.disk.stat("\(member)/snap/db")) != .some(.none)
        return hasDatabase && log.contains { $0.hasSuffix(".wal") } ? .present : place.ran ? .lost : .empty
    }

    func secure(_ member: String, of cluster: RuntimeConfiguration, with certificates: MemberCertificates) throws(RuntimeError)
    {
        throw RuntimeError(.refused, "simulated members speak clear text")
    }

    func provision(
        _ member: String, of cluster: RuntimeConfiguration, on host: String?, security: MemberSecurity?
    ) throws(RuntimeError) -> MemberLocation {
        guard security == nil else { throw RuntimeError(.refused, "simulated members speak clear text") }
        if let place = self.places[member] { return place.place }
        self.count += 1
        let directory = "\(cluster.dataDirectory)/\(member)"
        let place = MemberLocation(
            name: member, clientURL: "http://\(cluster.host):\(20_000 + self.count * 2)",
            peerURL: "http://\(cluster.host):\(20_001 + self.count * 2)", dataDirectory: "\(directory)/data")
        self.places[member] = Place(place: place, directory: directory, owner: cluster.key)
        try RuntimeError.onDisk { () throws(DiskError) in try self.disk.makeDirectory(directory) }
        return place
    }

    func start(
        _ member: String, of cluster: RuntimeConfiguration, with options: StartOptions
    ) throws(RuntimeError) -> MemberProcess {
        guard var place = self.places[member] else {
            throw RuntimeError(.refused, "\(member) has no place in \(cluster.name)")
        }
        let data = self.data(of: place)
        if place.process?.isUp != true {
            guard data != .lost else {
                throw RuntimeError(.refused, "\(member) lost its data: it may only come back as a new member")
            }
            guard cluster.engine.version != Self.brokenVersion else {
                self.places[member]?.lastEngine = cluster.engine
                throw RuntimeError(.startFailed, "\(member) ended at once")
            }
            var configuration = self.configuration(place.place, options)
            configuration.level = MemberLevel.allCases.last { cluster.engine.version.hasPrefix($0.rawValue) } ?? .v35
            let process = place.process ?? self.cluster.add(configuration, on: self.disk)
            do throws(MemberError) {
                let joins = data == .empty && options.clusterState == .existing
                process.configure(configuration, joining: joins ? try self.clusterToJoin(configuration) : nil)
                process.pausedUntil = .zero
                try self.cluster.tryStart(process)
            } catch {
                throw RuntimeError(.startFailed, "\(member) ended at once: \(error)")
            }
            self.count += 1
            place.process = process
            place.pid = Int32(1000 + self.count)
            place.startedAt = self.clock.now()
            place.tuning = options.tuning
            place.engine = cluster.engine.type
            place.lastEngine = cluster.engine
            self.places[member] = place
        }
        guard let process = self.look(member) else { throw RuntimeError(.startFailed, "\(member) is not there") }
        self.note(process)
        return process
    }

    private func configuration(_ place: MemberLocation, _ options: StartOptions) -> MemberConfiguration {
        var configuration = MemberConfiguration()
        configuration.name = place.name
        configuration.dataDirectory = place.dataDirectory
        configuration.initialAdvertisePeerURLs = [place.peerURL]
        configuration.advertiseClientURLs = [place.clientURL]
        configuration.initialCluster = options.initialCluster.map { .init(name: $0.name, peerURLs: [$0.peerURL]) }
        configuration.initialClusterState = options.clusterState == .new ? .new : .existing
        configuration.initialClusterToken = options.token
        configuration.quotaBytes = options.tuning.quota
        configuration.heartbeatInterval = options.tuning.heartbeatInterval
        configuration.electionTimeout = options.tuning.electionTimeout
        configuration.snapshotCount = self.snapshotCount
        configuration.snapshotCatchUpEntries = self.snapshotCount / 4
        configuration.segmentBytes = 64 << 10
        return configuration
    }

    /// What the first of the other members that answers says of the cluster.
    private func clusterToJoin(_ configuration: MemberConfiguration) throws(MemberError) -> ClusterToJoin {
        for named in configuration.initialCluster where named.name != configuration.name {
            let process = self.places.values.first { [$0.place.peerURL] == named.peerURLs }?.process
            guard let process, process.pausedUntil <= self.cluster.now, let members = process.withCore({ $0.store.members })
            else { continue }
            return try ClusterToJoin.match(configuration, clusterID: process.clusterID, members)
        }
        throw MemberError(.network, "no member of the cluster to join responds")
    }

    func stop(_ member: String, of cluster: RuntimeConfiguration, grace: Duration) throws(RuntimeError) {
        guard let process = self.places[member]?.process, process.isUp else { return }
        if process.pausedUntil <= self.cluster.now {
            self.resign(process)
            // What fails now fails a process that is to end anyway.
            try? process.close()
        }
        self.cluster.end(process)
    }

    func retire(_ member: String, of cluster: RuntimeConfiguration, label: String) throws(RuntimeError) -> String? {
        guard let place = self.places[member] else { return nil }
        guard place.process?.isUp != true else { throw RuntimeError(.refused, "\(member) still runs: stop it first") }
        self.count += 1
        let removed = "\(cluster.dataDirectory)/removed"
        let path = "\(removed)/\(member)-\(label)-\(self.count)"
        try RuntimeError.onDisk { () throws(DiskError) in
            try self.disk.makeDirectory(removed)
            try self.disk.rename(place.directory, to: path)
            try self.disk.syncDirectory(removed)
            try self.disk.syncDirectory(cluster.dataDirectory)
        }
        self.places[member] = nil
        self.movedAside.append(
            RemovedData(path: path, member: member, label: label, movedAt: self.clock.now(), bytes: 1 << 20))
        return path
    }

    func removed(of cluster: RuntimeConfiguration) -> RemovedListing? {
        var listing = RemovedListing()
        listing.data = self.movedAside.filter { $0.path.hasPrefix("\(cluster.dataDirectory)/") }
        return listing
    }

    func clearRemoved(_ paths: [String], of cluster: RuntimeConfiguration) throws(RuntimeError) {
        for path in paths { try RuntimeError.onDisk { () throws(DiskError) in try self.disk.removeTree(path) } }
        self.movedAside.removeAll { paths.contains($0.path) }
    }

    func deleteData(of cluster: RuntimeConfiguration) throws(RuntimeError) {
        let own = self.places.values.filter { $0.owner == cluster.key }
        guard !own.contains(where: { $0.process?.isUp == true }) else {
            throw RuntimeError(.refused, "a member is still running: stop all members of \(cluster.name) first")
        }
        for place in own { self.places[place.place.name] = nil }
        try RuntimeError.onDisk { () throws(DiskError) in try self.disk.removeTree(cluster.dataDirectory) }
    }

    func release(_ cluster: RuntimeConfiguration) throws(RuntimeError) {}

    func needsData(
        _ member: String, of cluster: RuntimeConfiguration, from origin: DataOrigin
    ) throws(RuntimeError) -> DataRequest? {
        guard let place = self.places[member] else {
            throw RuntimeError(.refused, "\(member) has no place in \(cluster.name)")
        }
        if self.data(of: place) == .present, place.origin == origin { return nil }
        try self.refuseUnlessEmpty(place)
        self.count += 1
        return DataRequest(place: place.place, directory: "\(place.directory)/restore-\(self.count)")
    }

    func fill(
        _ member: String, of cluster: RuntimeConfiguration, from origin: DataOrigin, with directory: String,
        report: RestoredData
    ) throws(RuntimeError) {
        guard let place = self.places[member] else {
            throw RuntimeError(.refused, "\(member) has no place in \(cluster.name)")
        }
        if self.data(of: place) == .present, place.origin == origin { return }
        try self.refuseUnlessEmpty(place)
        try RuntimeError.onDisk { () throws(DiskError) in
            try self.disk.syncTree(directory)
            try self.disk.rename(directory, to: place.place.dataDirectory)
            try self.disk.syncDirectory(place.directory)
        }
        self.places[member]?.origin = origin
        self.places[member]?.originReport = report
        self.places[member]?.ran = true
    }

    private func refuseUnlessEmpty(_ place: Place) throws(RuntimeError) {
        guard place.process?.isUp != true, self.data(of: place) == .empty else {
            throw RuntimeError(.refused, "\(place.place.name) runs, or has data: retire it first")
        }
    }
}
