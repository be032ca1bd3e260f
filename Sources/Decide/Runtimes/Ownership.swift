internal import Platform

/// The ownership mark in a member's directory. No other cluster counts, starts, stops or removes that member.
struct DirectoryOwner: Codable, Hashable, Sendable {
    /// Nil once the cluster was deleted and its data kept: the next cluster of that name takes it over.
    var uid: String?
    /// `default/orders`
    var cluster: String
}

/// Whether a place belongs to a cluster.
enum Claim: Hashable, Sendable {
    case owned
    /// It has no mark yet, and belongs to the cluster as far as is known.
    case unmarked
    /// It belongs to another. The text ends a sentence that begins with the path.
    case foreign(String)
}

extension RuntimeConfiguration {
    /// `default/orders`
    package var key: String { "\(self.namespace)/\(self.name)" }

    var owner: DirectoryOwner { DirectoryOwner(uid: self.uid, cluster: self.key) }

    /// Whether a member may be this cluster's by its name: `orders-3`.
    func names(_ member: String) -> Bool {
        let prefix = "\(self.name)-"
        return member.hasPrefix(prefix) && Int(member.dropFirst(prefix.count)) != nil
    }

    /// - Parameter contents: Reads whose data is there. Called only for a place without a mark.
    func claim(on record: MemberRecord, contents: () throws(RuntimeError) -> DataIdentity) throws(RuntimeError) -> Claim {
        if let owner = record.owner {
            if owner.uid == self.uid { return .owned }
            if owner.uid == nil, owner.cluster == self.key { return .unmarked }
            return .foreign(
                owner.uid == nil ? "was kept when \(owner.cluster) was deleted" : "belongs to cluster \(owner.cluster)")
        }
        guard self.names(record.name) else {
            return .foreign("has no recorded owner, and is not named like a member of \(self.name)")
        }
        switch try contents() {
        // It is empty, so nothing is lost if it belongs to another.
        case .empty: return .unmarked
        case .cluster(let id) where id == self.clusterID: return .unmarked
        case .cluster, .unknown:
            // A restore that an earlier controller began.
            if let token = record.origin?.token, token == self.token { return .unmarked }
            return .foreign("has no recorded owner, and its data is not known to belong to \(self.key)")
        }
    }
}

/// What a data directory says about its cluster.
enum DataIdentity: Hashable, Sendable {
    case empty
    /// The cluster's id, hexadecimal.
    case cluster(String)
    case unknown
}

extension ProcessRuntime {
    /// The record of a member's place; nil where there is no place. Refuses another's, and changes nothing.
    func look(at directory: MemberDirectory, of cluster: RuntimeConfiguration) throws(RuntimeError) -> MemberRecord? {
        guard let record = try directory.record(on: self.disk) else { return nil }
        guard case .foreign(let whose) = try self.claim(of: cluster, on: record, in: directory) else { return record }
        throw RuntimeError(.refused, "\(directory.path) \(whose)")
    }

    /// The record of a member's place, marked as this cluster's; nil where there is no place. Refuses another's, and a
    /// controller from which another took the cluster over.
    func record(in directory: MemberDirectory, of cluster: RuntimeConfiguration) throws(RuntimeError) -> MemberRecord? {
        try self.requireTerm(of: cluster)
        guard let record = try directory.record(on: self.disk) else { return nil }
        if let own = try self.own(record, in: directory, of: cluster) { return own }
        guard case .foreign(let whose) = try self.claim(of: cluster, on: record, in: directory) else { return nil }
        throw RuntimeError(.refused, "\(directory.path) \(whose)")
    }

    /// A record that was read, marked if it was not yet; nil when the place is another cluster's.
    func own(
        _ record: MemberRecord, in directory: MemberDirectory, of cluster: RuntimeConfiguration
    ) throws(RuntimeError) -> MemberRecord? {
        switch try self.claim(of: cluster, on: record, in: directory) {
        case .owned: return record
        case .foreign: return nil
        case .unmarked:
            // A place that cannot be marked now, as on a full disk, still counts, and is marked later.
            try? self.updateRecord(of: directory) { if $0.owner?.uid == nil { $0.owner = cluster.owner } }
            guard let marked = try directory.record(on: self.disk), let uid = marked.owner?.uid else { return record }
            return uid == cluster.uid ? marked : nil
        }
    }

    func claim(
        of cluster: RuntimeConfiguration, on record: MemberRecord, in directory: MemberDirectory
    ) throws(RuntimeError) -> Claim {
        try cluster.claim(on: record) { () throws(RuntimeError) in
            guard try directory.dataState(ran: record.ran, on: self.disk) == .present else { return .empty }
            return self.clusterID(directory.data).map { DataIdentity.cluster($0) } ?? .unknown
        }
    }

    /// Refuses a path that is not in the place of a member of this cluster, or in what was moved aside of one.
    package func requireOwn(_ path: String, of cluster: RuntimeConfiguration) async throws(RuntimeError) {
        let base = try cluster.directory()
        let parts = path.dropFirst(base.utf8.count).split(separator: "/")
        guard path.hasPrefix(base + "/"), !parts.contains(".."), let first = parts.first else {
            throw RuntimeError(.refused, "\(path) is not a file of \(cluster.key)")
        }
        let place = MemberDirectory(path: ([base[...]] + parts.prefix(first == removedName ? 2 : 1)).joined(separator: "/"))
        guard let record = try place.record(on: self.disk) else {
            throw RuntimeError(.refused, "\(path) is not in a member directory of \(cluster.key)")
        }
        if case .foreign(let whose) = try self.claim(of: cluster, on: record, in: place) {
            throw RuntimeError(.refused, "\(place.path) \(whose)")
        }
    }

    package func strangers(of cluster: RuntimeConfiguration) async throws(RuntimeError) -> [String] {
        var strangers: [String] = []
        for (directory, record) in try self.allPlaces(of: cluster) where cluster.names(record.name) {
            guard case .foreign(let whose) = try self.claim(of: cluster, on: record, in: directory) else { continue }
            strangers.append("\(directory.path) \(whose)")
        }
        return strangers
    }

    package func release(_ cluster: RuntimeConfiguration) async throws(RuntimeError) {
        try self.requireTerm(of: cluster)
        for (directory, record) in try self.allPlaces(of: cluster) where record.owner == cluster.owner {
            let lock = try await self.lock(directory)
            guard var record = try directory.record(on: self.disk) else { continue }
            record.owner?.uid = nil
            self.registered.remove(directory)
            try directory.write(record, on: self.disk)
            try RuntimeError.onDisk { () throws(DiskError) in try lock.close() }
        }
        try self.removeRecord(of: cluster)
    }
}
