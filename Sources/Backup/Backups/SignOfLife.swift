package import Platform

/// The contents of `.life.UID.json`, which shows that a cluster's controller still uses a store. While it is fresh, no other
/// cluster takes that store or removes that cluster's backups.
///
/// It does not go stale by itself, because two hosts' clocks can differ, and a bucket bills and may keep every write. For
/// example, A uses the store, and B wants it. B marks A's sign as asked. A reads its sign every ``answerInterval`` and renews
/// it, so B waits. If A is lost, B sees no renewal for ``timeout`` by its own clock, and marks the sign as expired.
package struct SignOfLife: Sendable, Hashable {
    package enum State: String, Sendable {
        case alive, asked, expired
    }

    /// How often a controller reads its own sign.
    package static let answerInterval = Duration.seconds(10)
    /// How often it renews a sign that nobody has asked for.
    package static let idleInterval = Duration.seconds(3600)
    /// How long a request must stay unanswered. It is the delay of a recovery from a total loss.
    package static let timeout = Duration.seconds(30)

    package static let prefix = ".life."
    private static let kind = "SignOfLife"
    /// How many uids each list keeps.
    private static let maxAskers = 16

    package let uid: String
    package var state = State.alive
    package private(set) var renewals: Int64 = 0
    /// The time of the last renewal by the owner's clock. It is only shown.
    package private(set) var renewedAt: Timestamp?
    /// The uids of the clusters that wait for a renewal, and of those that have had one.
    package private(set) var askedBy: [String] = []
    package private(set) var answered: [String] = []

    package init(uid: String) {
        self.uid = uid
    }

    package var isFresh: Bool { self.state != .expired }

    package mutating func renew(at time: Timestamp) {
        self.state = .alive
        self.renewals &+= 1
        self.renewedAt = time
        self.answered = (self.answered.filter { !self.askedBy.contains($0) } + self.askedBy).suffix(Self.maxAskers)
        self.askedBy = []
    }

    package mutating func ask(as uid: String) {
        self.state = .asked
        if !self.askedBy.contains(uid) { self.askedBy = (self.askedBy + [uid]).suffix(Self.maxAskers) }
    }

    /// Why the backups of its cluster are kept, and the remedy.
    package var removalObstacle: String {
        "the backups of the cluster with uid \(self.uid) are kept, because its sign of life in the store is fresh. If it still "
            + "runs, delete it or give it another store. If it is lost, the sign expires "
            + "\(Self.timeout.components.seconds) s after spec.backup.supersedes has named that uid"
    }
}

// MARK: The file

extension SignOfLife {
    package static func fileName(of uid: String) -> String {
        "\(self.prefix)\(uid.filter { $0.isASCII && ($0.isLetter || $0.isNumber || $0 == "-") }).json"
    }

    /// A damaged file counts as a request that has just been made: a running cluster replaces it, and any other's expires.
    package init(of uid: String, decoding bytes: [UInt8]) {
        self.init(uid: uid)
        let node = try? Node.read(json: bytes)
        self.state = node?["state"]?.string.flatMap { State(rawValue: $0) } ?? .asked
        self.renewals = node?["renewals"]?.int.flatMap { Int64(exactly: $0) } ?? 0
        self.renewedAt = node.flatMap { try? FieldReader(object: $0, path: "").time("renewedAt") }
        self.askedBy = node?["askedBy"]?.sequence?.compactMap(\.string) ?? []
        self.answered = node?["answered"]?.sequence?.compactMap(\.string) ?? []
    }

    /// Nil if the cluster has none: it was deleted, or an earlier version has run it. Blocks.
    package static func read(of uid: String, in files: any BackupFiles) throws(BackupError) -> SignOfLife? {
        try files.readIfPresent(self.fileName(of: uid), limit: 1 << 16).map { SignOfLife(of: uid, decoding: $0) }
    }

    /// The sign of a cluster unless it has expired. One that cannot be read counts as fresh. Blocks.
    package static func fresh(of uid: String, in files: any BackupFiles) -> SignOfLife? {
        do { return try self.read(of: uid, in: files).flatMap { $0.isFresh ? $0 : nil } } catch { return SignOfLife(uid: uid) }
    }

    /// Blocks.
    package func write(to files: any BackupFiles, if condition: PutCondition = .always) throws(BackupError) {
        var fields: Mapping = [
            "apiVersion": .string(FieldReader.apiVersion), "kind": .string(Self.kind), "state": .string(self.state.rawValue),
            "renewals": .int(self.renewals), "askedBy": .sequence(self.askedBy.map { .string($0) }),
            "answered": .sequence(self.answered.map { .string($0) }),
        ]
        fields["renewedAt"] = self.renewedAt.map { .string($0.rfc3339) }
        try files.put(Self.fileName(of: self.uid), Node.mapping(fields).json() + [UInt8(ascii: "\n")], if: condition)
    }

    /// Replaces this sign with another cluster's change of it. Blocks.
    /// - Throws: ``BackupError/Code/conflict`` if it was renewed or removed meanwhile.
    package func replace(with changed: SignOfLife, in files: any BackupFiles) throws(BackupError) {
        let name = Self.fileName(of: self.uid)
        guard let file = try files.stat(name), try Self.read(of: self.uid, in: files) == self else {
            throw .changed("\(files.uri)/\(name)")
        }
        try changed.write(to: files, if: .unchanged(file.tag))
    }
}

/// What a store shows of other clusters that the one which has listed it could harm.
package struct OtherClusters: Sendable, Hashable {
    /// The fresh sign of a cluster that this one would have to take the store from.
    package var holder: SignOfLife?
    /// Whether only that sign keeps this cluster from taking the store.
    package var isTaking = false
    /// The uids of the clusters that were never deleted, and whose snapshots this one has inherited or may be asked to remove.
    package var undeleted: Set<String> = []
    /// The names of the snapshots that each of those had inherited itself, by uid.
    package var inherited: [String: Set<String>] = [:]
    /// The signs of those that are fresh, by uid.
    package var freshSigns: [String: SignOfLife] = [:]
    /// Why ``holder`` cannot be asked for a renewal, as in a store that is full or read-only. Only a controller sets it.
    package var askFailure: String?

    package init() {}
}

extension StoreOwners {
    /// Whether the store still belongs to a controller of an earlier term of the writer's own cluster. The cluster's sign is
    /// then that controller's.
    package func hasEarlierTerm(than writer: StoreWriter) -> Bool {
        self[writer.uid].map { $0.term < writer.term } ?? false
    }

    /// The fresh sign of a cluster, or of an earlier term of its own, that would lose the store to `owner`, given the verdict on
    /// that. Blocks.
    func holder(against owner: SnapshotOwner, _ verdict: Verdict, in files: any BackupFiles) -> SignOfLife? {
        let rivals: [String] =
            switch verdict {
            case .claim(let claimed):
                claimed.entries.filter { $0.supersededBy == owner.uid }.map(\.uid)
                    + (!owner.isElected && self.hasEarlierTerm(than: owner.writer) ? [owner.uid] : [])
            case .conflict(.otherCluster(let uid)):
                [uid] + self.entries.filter { $0.cluster == owner.key && $0.uid != uid }.map(\.uid)
            case .owned, .conflict: []
            }
        for uid in rivals where self[uid]?.supersededBy == nil && !owner.deletedUIDs.contains(uid) {
            if let sign = SignOfLife.fresh(of: uid, in: files) { return sign }
        }
        return nil
    }
}

extension FileSnapshotStore {
    /// The store's files, without any fence that the caller has not asked for.
    package var files: any BackupFiles { self.directory.files }
}
