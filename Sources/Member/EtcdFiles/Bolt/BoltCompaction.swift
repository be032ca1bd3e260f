package import Platform

extension BoltReadTransaction {
    /// Copies what this shows into a new file with hardly a free page in it: etcd's defragmentation. Leaves are filled to nine
    /// tenths, as etcd does. The new file gets its name once it is complete and durable; one of that name is replaced.
    ///
    /// - Parameters:
    ///   - disk: Where the new file is made.
    ///   - transactionKeys: How many keys are held in memory at a time.
    package func compact(into path: String, disk: any Disk, transactionKeys: Int = 10_000) throws(BoltError) {
        let copy = try self.copy(beside: path, disk: disk, transactionKeys: transactionKeys)
        try copy.complete()
        try copy.database.close()
        try onDisk(path) { () throws(DiskError) in
            try disk.rename(copy.database.path, to: path)
            try disk.syncDirectory(parentDirectory(of: path))
        }
    }

    /// Makes such a copy, which is durable and has a name beside `path`. One that an earlier process left there is removed.
    package func copy(beside path: String, disk: any Disk, transactionKeys: Int = 10_000) throws(BoltError) -> BoltCopy {
        let temporary = path + BoltCopy.suffix
        try onDisk(temporary) { () throws(DiskError) in
            if try disk.stat(temporary) != nil { try disk.remove(temporary) }
        }
        var options = BoltDatabase.Options(pageSize: self.meta.pageSize, fillPercent: 0.9)
        options.syncsCommits = false
        let copy = BoltCopy(try BoltDatabase.open(temporary, disk: disk, options: options))
        do {
            let filler = copy.filler(from: self, transactionKeys: transactionKeys)
            try filler.run { () throws(BoltError) in try self.root.copy(to: [], filler) }
        } catch {
            copy.discard()
            throw error
        }
        return copy
    }
}

/// A copy of a database with hardly a free page in it, made while the database goes on, to take its place: see
/// ``BoltDatabase/replace(with:)``. It is handed from thread to thread, and used by one at a time.
package final class BoltCopy: @unchecked Sendable {
    /// What its name ends with.
    package static let suffix = ".compacting"

    fileprivate let database: BoltDatabase

    fileprivate init(_ database: BoltDatabase) { self.database = database }

    /// A key of a bucket at the top.
    package struct Key: Sendable, Hashable {
        package var bucket: [UInt8]
        package var key: [UInt8]

        package init(bucket: [UInt8], key: [UInt8]) {
            self.bucket = bucket
            self.key = key
        }
    }

    /// Gives keys the values that they have in a later snapshot of the database, durably.
    package func update(_ keys: [Key], from snapshot: BoltReadTransaction) throws(BoltError) {
        let filler = self.filler(from: snapshot, transactionKeys: 10_000)
        try filler.run { () throws(BoltError) in
            for key in keys {
                let name = key.key
                if let value = try snapshot.value(name, in: key.bucket) {
                    unsafe try filler.put(name.span.bytes, value.span.bytes, in: [key.bucket])
                } else {
                    try filler.remove(name, in: [key.bucket])
                }
            }
        }
    }

    fileprivate func filler(from snapshot: BoltReadTransaction, transactionKeys: Int) -> BoltFiller {
        BoltFiller(self.database, transactionKeys: transactionKeys) { [database] () throws(BoltError) in
            // The database may have been closed, and its pages overwritten, while they were read.
            try snapshot.checkUndisturbed()
            // Little by little: others' syncs, as of a log, wait for all that is written at a time.
            try database.sync()
        }
    }

    /// Gives back what the file grew ahead of use.
    fileprivate func complete() throws(BoltError) {
        try self.database.trim()
        try self.database.sync()
    }

    /// Removes its file. One that cannot be removed is in nobody's way but for the room that it needs.
    package func discard() {
        try? self.database.close()
        try? self.database.disk.remove(self.database.path)
    }
}

/// Makes a copy of a database, or brings one up to date, on whatever thread runs it while the database goes on.
package struct BoltCopyStep: Sendable {
    fileprivate let snapshot: BoltReadTransaction
    fileprivate let path: String
    fileprivate let disk: any Disk
    fileprivate let copy: BoltCopy?
    fileprivate let changed: [BoltCopy.Key]

    /// Whether the copy is yet to be made.
    package var isFirst: Bool { self.copy == nil }

    /// Runs once. Where it throws, no copy is left.
    package func run() throws(BoltError) -> BoltCopy {
        defer { self.snapshot.close() }
        guard let copy else { return try self.snapshot.copy(beside: self.path, disk: self.disk) }
        do {
            try copy.update(self.changed, from: self.snapshot)
        } catch {
            copy.discard()
            throw error
        }
        return copy
    }
}

extension BoltDatabase {
    /// What is to be done to give a copy all that is committed now.
    ///
    /// - Parameters:
    ///   - copy: Nil where there is none yet.
    ///   - changed: The keys that were changed since it was given anything.
    package func copyStep(_ copy: BoltCopy?, changed: [BoltCopy.Key]) throws(BoltError) -> BoltCopyStep {
        BoltCopyStep(snapshot: try self.snapshot(), path: self.path, disk: self.disk, copy: copy, changed: changed)
    }

    /// Copies what is committed into a new file with hardly a free page in it; see
    /// ``BoltReadTransaction/compact(into:disk:transactionKeys:)``.
    package func compact(into path: String, transactionKeys: Int = 10_000) throws(BoltError) {
        let snapshot = try self.snapshot()
        defer { snapshot.close() }
        try snapshot.compact(into: path, disk: self.disk, transactionKeys: transactionKeys)
    }

    /// Puts a copy that holds all that is committed in the place of the file, and goes on with it. Snapshots there are show
    /// what they showed. A crash leaves the one or the other.
    package func replace(with copy: BoltCopy) throws(BoltError) {
        precondition(!self.hasWriter, "a database is replaced between transactions")
        precondition(!self.isSyncing, "a database is replaced between syncs")
        try copy.complete()
        try onDisk(self.path) { () throws(DiskError) in try self.disk.rename(copy.database.path, to: self.path) }
        try self.adopt(copy.database)
    }

    /// Rewrites the file without its free pages. Nothing else is done meanwhile.
    package func defragment(transactionKeys: Int = 10_000) throws(BoltError) {
        try self.checkUsable()
        let snapshot = try self.snapshot()
        defer { snapshot.close() }
        try self.replace(with: snapshot.copy(beside: self.path, disk: self.disk, transactionKeys: transactionKeys))
    }
}

extension BoltReadBucket {
    fileprivate func copy(to path: [[UInt8]], _ filler: BoltFiller) throws(BoltError) {
        try filler.createBucket(path, sequence: self.sequence)
        try self.forEachElement { (key, value, isBucket) throws(BoltError) in
            if isBucket {
                let name = [UInt8](copying: key)
                try self.bucket(name)?.copy(to: path + [name], filler)
            } else {
                try filler.put(key, value, in: path)
            }
            return true
        }
    }
}
