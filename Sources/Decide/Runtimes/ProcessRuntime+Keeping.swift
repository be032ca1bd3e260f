package import Platform

/// A member that runs, or that an agent would restart without a controller.
package struct UnattendedMember: Sendable, Hashable {
    package var name: String
    /// With which it was last started.
    package var cluster: RuntimeConfiguration
    package var token: String
    /// The etcd cluster ID of its data, hexadecimal; nil if that cannot be read.
    package var clusterID: String?
    /// When it was provisioned.
    package var createdAt: Timestamp
    package var isRunning: Bool
}

extension ProcessRuntime {
    /// The members that no controller has stopped.
    /// - Parameters:
    ///   - directory: Has a directory for each cluster.
    ///   - unlessAllRun: Whether to return none if none of them has ended.
    package func unattendedMembers(below directory: String, unlessAllRun: Bool) throws(RuntimeError) -> [UnattendedMember] {
        var found: [(member: UnattendedMember, data: String)] = []
        for (name, place) in try self.places(below: directory) {
            guard let record = try? place.record(on: self.disk), record.ran, !record.stopped, let start = record.lastStart,
                let createdAt = Timestamp(rfc3339: record.created)
            else { continue }
            var cluster = start.cluster
            cluster.term = try self.term(of: cluster)
            let member = UnattendedMember(
                name: name, cluster: cluster, token: start.options.token, clusterID: nil, createdAt: createdAt,
                isRunning: try !self.processes(on: [place.data]).isEmpty)
            found.append((member, place.data))
        }
        if unlessAllRun, found.allSatisfy({ $0.member.isRunning }) { return [] }
        for index in found.indices { found[index].member.clusterID = self.clusterID(found[index].data) }
        return found.map { $0.member }
    }

    /// Starts members again that ended by themselves, as they were last started: for a time in which no controller does.
    ///
    /// - Parameters:
    ///   - directory: Has a directory for each cluster.
    ///   - uid: The one cluster whose members are meant; nil for all.
    /// - Returns: Who was started, and who could not be: a sentence each.
    package func startEnded(below directory: String, of uid: String? = nil) async throws(RuntimeError) -> [String] {
        var remarks: [String] = []
        for (member, place) in try self.places(below: directory) {
            guard let record = try? place.record(on: self.disk), uid == nil || record.owner?.uid == uid, record.ran,
                !record.stopped, let start = record.lastStart, try self.processes(on: [place.data]).isEmpty
            else { continue }
            do throws(RuntimeError) {
                var cluster = start.cluster
                // Who took the cluster over since wants its members to run too.
                cluster.term = try self.term(of: cluster)
                _ = try await self.start(member, of: cluster, with: start.options)
                remarks.append("\(member) exited, and was restarted")
            } catch {
                remarks.append("\(member) exited, and could not be restarted: \(error)")
            }
        }
        return remarks
    }

    /// Ends all members in order, since nothing will run here for a while. They do not count as stopped:
    /// ``startEnded(below:)`` starts them again.
    ///
    /// - Parameters:
    ///   - directory: Has a directory for each cluster.
    ///   - grace: How long each may take before it is killed.
    package func endAll(below directory: String, grace: Duration) async throws(RuntimeError) {
        let places = try self.places(below: directory).map(\.place)
        let processes = try self.table.scan(for: Set(places.map(\.data)))
        for place in places {
            for process in processes[place.data] ?? [] { try await self.end(process, on: place, grace: grace) }
        }
        self.reap()
    }

    private func places(below directory: String) throws(RuntimeError) -> [(member: String, place: MemberDirectory)] {
        try RuntimeError.onDisk { () throws(DiskError) in
            guard try self.disk.stat(directory) != nil else { return [] }
            var places: [(String, MemberDirectory)] = []
            for cluster in try self.disk.list(directory).map({ "\(directory)/\($0)" })
            where try self.disk.stat(cluster)?.isDirectory == true {
                places += try self.disk.list(cluster).filter { $0 != removedName }.map {
                    ($0, MemberDirectory(path: "\(cluster)/\($0)"))
                }
            }
            return places
        }
    }
}
