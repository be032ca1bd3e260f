package import EtcdFiles
package import Platform
internal import Raft
internal import Store

/// What an open member consists of.
package struct MemberParts: ~Copyable {
    var store: Store
    var raft: RaftNode
    let storage: MemoryStorage
    let files: MemberFiles
    let identity: MemberIdentity
    /// Where the ids of this run's requests begin.
    let firstRequestID: UInt64
    /// What was found in the data directory that someone should know of, though the member runs.
    package var remarks: [String] = []

    /// What a run of a member is given from outside, so that a run can be repeated.
    package struct Circumstances {
        /// Decides the election timeouts.
        package var seed: UInt64
        /// A date, or whatever else is above that of any earlier run: request ids begin there.
        package var firstRequestID: UInt64
        package var uptime: Duration
        /// What the data directory's disk has left, in bytes; nil if that is not known.
        package var freeBytes: Int64?

        package init(seed: UInt64, firstRequestID: UInt64, uptime: Duration) {
            self.seed = seed
            self.firstRequestID = firstRequestID
            self.uptime = uptime
        }
    }

    /// Opens a member's data directory, or begins a new member of a new cluster in it.
    ///
    /// - Parameter joining: The cluster that a new member joins; nil: it begins one.
    /// - Throws: ``MemberError``. What is on the disk stays as it is.
    package static func open(
        _ configuration: MemberConfiguration, joining: ClusterToJoin? = nil, disk: any Disk, _ circumstances: Circumstances
    ) throws(MemberError) -> MemberParts {
        let place = MemberDirectory(configuration, disk)
        if try place.hasLog() { return try self.reopen(place, configuration, circumstances) }
        if let joining { return try self.join(joining, place, configuration, circumstances) }
        return try self.begin(place, configuration, circumstances)
    }
}

/// Where a member's files are.
package struct MemberDirectory {
    package let log: String
    package let snapshots: SnapshotFiles
    package let database: String
    /// The saved key index. It is not in `member/snap`, where etcd warns of files that it does not know.
    package let indexCache: StampedFile
    let disk: any Disk
    let logConfiguration: WALConfiguration

    package init(_ configuration: MemberConfiguration, _ disk: any Disk) {
        let member = configuration.dataDirectory + "/member"
        self.log = configuration.walDirectory.isEmpty ? member + "/wal" : configuration.walDirectory
        self.snapshots = SnapshotFiles(member + "/snap", disk: disk)
        self.database = member + "/snap/db"
        self.indexCache = StampedFile("\(member)/\(IndexImage.fileName)", format: IndexImage.format, disk: disk)
        self.disk = disk
        self.logConfiguration = WALConfiguration(segmentBytes: configuration.segmentBytes)
    }

    package func isThere(_ path: String) throws(MemberError) -> Bool {
        do throws(DiskError) { return try self.disk.stat(path) != nil } catch { throw MemberError(.disk, error.description) }
    }

    /// Whether the member has run here before. An empty WAL directory, as provisioning tools leave it, counts as none.
    /// - Throws: If there is a database without a WAL. The WAL is created first, so it was lost, and with it the member's vote.
    package func hasLog() throws(MemberError) -> Bool {
        do throws(WALError) {
            guard try WriteAheadLog.isAbsent(self.log, disk: self.disk) else { return true }
        } catch {
            throw MemberError(error)
        }
        guard try self.isThere(self.database) else { return false }
        throw MemberError(.corrupt, "\(self.log): the WAL is missing, although there is a database; see quorate inspect")
    }

    func makeDirectories() throws(MemberError) {
        do throws(DiskError) { try self.disk.makeDirectory(self.snapshots.directory) } catch {
            throw MemberError(.disk, error.description)
        }
    }

    /// Whether the database that a leader sent with its snapshot at `index` is there, and has not been installed.
    func hasReceivedDatabase(_ index: UInt64) throws(MemberError) -> Bool {
        try self.isThere(self.snapshots.receivedDatabasePath(index))
    }

    /// Puts the database that a leader sent in the place of the member's own.
    func installReceived(_ index: UInt64, instead backend: BoltBackend) throws(MemberError) -> BoltBackend {
        do throws(DiskError) {
            try self.disk.rename(self.snapshots.receivedDatabasePath(index), to: self.database)
            try self.disk.syncDirectory(self.snapshots.directory)
        } catch {
            throw MemberError(.disk, error.description)
        }
        // Backups that are being read from the old one end well: only they still see it.
        do throws(StoreError) { try backend.close(isReplaced: true) } catch { throw MemberError(.disk, error.message) }
        return try self.openDatabase()
    }

    /// What databases that peers are still sending are called.
    package static let partSuffix = ".part"

    /// Removes the copies of the database that an earlier run left: those from leaders, whole or partial, and that of a
    /// defragmentation. The member has opened its own database and WAL, and nobody else uses the directory.
    func removeSpareDatabases() throws(MemberError) {
        do throws(DiskError) {
            for name in try self.disk.list(self.snapshots.directory)
            where name.hasSuffix(Self.partSuffix) || name.hasSuffix(BoltCopy.suffix) || name.hasSuffix(".snap.db") {
                try self.disk.remove("\(self.snapshots.directory)/\(name)")
            }
        } catch {
            throw MemberError(.disk, error.description)
        }
    }

    /// The last entry that a database holds.
    package static func appliedIndex(of path: String, _ disk: any Disk) throws(MemberError) -> UInt64 {
        let database = try self.open(path, disk)
        let index: UInt64
        do throws(StoreError) { index = try BoltBackend.appliedIndex(of: database) } catch {
            throw MemberError(.corrupt, error.message)
        }
        do throws(BoltError) { try database.close() } catch { throw MemberError(.disk, error.description) }
        return index
    }

    private static func open(_ path: String, _ disk: any Disk, defersSearch: Bool = false) throws(MemberError) -> BoltDatabase {
        var options = BoltDatabase.Options()
        options.defersSyncs = true
        options.defersFreePageSearch = defersSearch
        do throws(BoltError) { return try BoltDatabase.open(path, disk: disk, options: options) } catch {
            throw MemberError(error.cause == nil ? .corrupt : .disk, error.description)
        }
    }

    /// The saved key index, if it fits a database that was just opened. Otherwise its file is removed.
    func loadIndexCache(for backend: BoltBackend) -> IndexImage? {
        let stamp = backend.committedStamp
        guard let image = self.indexCache.read(stamp: stamp, { IndexImage(decoding: $0) }) else {
            self.indexCache.remove()
            return nil
        }
        backend.indexStamp = IndexStamp(stamp, of: image)
        return image
    }

    /// - Parameter defersSearch: See ``FreePageRecovery``.
    func openDatabase(defersSearch: Bool = false) throws(MemberError) -> BoltBackend {
        let database = try Self.open(self.database, self.disk, defersSearch: defersSearch)
        do throws(StoreError) { return try BoltBackend(database) } catch { throw MemberError(.corrupt, error.message) }
    }
}
