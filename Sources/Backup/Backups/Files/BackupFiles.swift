package import Platform

/// The files of a backup store, by name: `orders-20261122T230000Z.snapshot`, `archive/62845eec-0/…`. In a directory, in a
/// bucket, or in memory. Every call blocks, for as long as a network takes.
///
/// A name is relative, of parts between single `/`, none of which is `.` or `..`. No file's name is the directory of another's.
package protocol BackupFiles: Sendable {
    /// What the URI of a file begins with, without a `/` at its end: `file:///srv/backups`, `s3://bucket/prefix`.
    var uri: String { get }
    /// A guarantee that this store was found not to give, as text for people; nil if none is known.
    var limitation: String? { get }
    /// The files whose names begin with `prefix`, sorted by bytes.
    func list(_ prefix: String) throws(BackupError) -> [BackupFile]
    /// Nil where there is none.
    func stat(_ name: String) throws(BackupError) -> BackupFile?
    /// Up to `count` bytes from `offset` on; fewer only at the end of the file.
    func read(_ name: String, at offset: Int64, count: Int) throws(BackupError) -> [UInt8]
    /// The same of the file that was found, and of no other that has its name now.
    /// - Throws: ``BackupError/Code/conflict`` where it has changed.
    func read(_ file: BackupFile, at offset: Int64, count: Int) throws(BackupError) -> [UInt8]
    /// Writes a small file, durably: whoever reads it finds what was there before, or all of this.
    /// - Throws: ``BackupError/Code/conflict`` where the condition does not hold. Then nothing was written.
    @discardableResult
    func put(_ name: String, _ bytes: [UInt8], if condition: PutCondition) throws(BackupError) -> BackupFile
    /// Begins a large file. It is not there before it is committed.
    func upload(_ name: String) throws(BackupError) -> any BackupUpload
    /// Removes files in this order. One that is not there is no error.
    func remove(_ names: [String]) throws(BackupError)
    /// The room that is left; nil where that is not known.
    func freeBytes() -> Int64?
    /// Removes what uploads that were given up have left, but nothing that somebody may still write.
    func sweep() throws(BackupError)

    /// What is directly in a folder, sorted by bytes: files, and folders as names that end with `/`.
    /// - Parameter folder: Empty, or a name that ends with `/`.
    func entries(_ folder: String) throws(BackupError) -> [BackupFile]
    /// Removes the files that a writer has left, and then the mark that spoke for them, unless the writer may be at work still.
    /// - Parameters:
    ///   - mark: A hidden file that its writer has put before the others, and removes once they are complete.
    ///   - newest: When the newest file of the store was written: no later than now, by the store's own clock.
    func removeLeftovers(_ files: [BackupFile], of mark: BackupFile, newest: Timestamp) throws(BackupError)
    /// Takes a folder out of sight at once, however many files it has: from then on there is `.NAME.removed` beside it or
    /// in its place. Who reads folders passes over what has such a mark.
    /// - Parameter folder: A name that ends with `/`.
    func retire(_ folder: String) throws(BackupError)
}

extension BackupFiles {
    package var limitation: String? { nil }

    package func entries(_ folder: String) throws(BackupError) -> [BackupFile] {
        var entries: [BackupFile] = []
        for file in try self.list(folder) {
            guard let slash = file.name.utf8.dropFirst(folder.utf8.count).firstIndex(of: UInt8(ascii: "/")) else {
                entries.append(file)
                continue
            }
            let name = String(file.name[...slash])
            if entries.last?.name == name { continue }
            entries.append(BackupFile(name: name, size: 0, modified: Timestamp(seconds: 0), tag: ""))
        }
        return entries
    }

    /// Without locks, a writer is taken for dead after a day.
    package func removeLeftovers(_ files: [BackupFile], of mark: BackupFile, newest: Timestamp) throws(BackupError) {
        guard (files + [mark]).allSatisfy({ newest - $0.modified > .seconds(86_400) }) else { return }
        try self.remove((files + [mark]).map(\.name))
    }

    /// Without renames, a file says that the folder beside it is being removed.
    package func retire(_ folder: String) throws(BackupError) {
        let place = try FileName(checking: String(folder.dropLast()))
        try self.put("\(place.folder)\(place.removed)", Array("\(place.leaf) is being removed\n".utf8), if: .always)
    }

    /// Removes the files of a folder that was retired, and its mark last, so that whoever is interrupted can go on.
    /// - Parameter entry: Any entry of the folder around it. It is left alone unless it is such a mark.
    package func removeRetired(_ entry: BackupFile) throws(BackupError) {
        let isMoved = entry.name.hasSuffix("/")
        let mark = FileName(isMoved ? String(entry.name.dropLast()) : entry.name)
        guard let retired = mark.retired else { return }
        let folder = isMoved ? entry.name : "\(mark.folder)\(retired)/"
        try self.removeInAnyOrder(try self.list(folder).map(\.name))
        try self.remove([mark.name])
    }
}

extension BackupFiles {
    /// The first `limit` bytes of a file; nil if there is none. In a bucket, that takes one request.
    package func readIfPresent(_ name: String, limit: Int) throws(BackupError) -> [UInt8]? {
        do throws(BackupError) {
            return try self.read(name, at: 0, count: limit)
        } catch {
            if error.code == .notFound { return nil }
            // A directory has one error code for a missing file and for an unreadable one.
            guard error.code == .disk, try self.stat(name) == nil else { throw error }
            return nil
        }
    }

    /// For stores that cannot make a read depend on the tag: looks at the file again afterwards.
    package func read(_ file: BackupFile, at offset: Int64, count: Int) throws(BackupError) -> [UInt8] {
        let result = Result { () throws(BackupError) in try self.read(file.name, at: offset, count: count) }
        // Where it has changed, that is why a part of it is missing.
        guard try self.stat(file.name)?.tag == file.tag else { throw .changed("\(self.uri)/\(file.name)") }
        return try result.get()
    }
}

extension BackupError {
    /// A file is not the one any more of which the first part was read.
    package static func changed(_ uri: String) -> BackupError {
        BackupError(.conflict, at: uri, "the file was changed or removed while it was read; try again")
    }
}

/// A file of a store.
package struct BackupFile: Sendable, Hashable {
    package var name: String
    package var size: Int64
    package var modified: Timestamp
    /// Differs whenever the contents do. Nothing else can be read from it. Empty where the store tells nothing of the file.
    package var tag: String
    /// The storage class, if the file cannot be read until it is restored from cold storage. Only listings have it.
    package var coldStorageClass: String?

    package init(name: String, size: Int64, modified: Timestamp, tag: String) {
        self.name = name
        self.size = size
        self.modified = modified
        self.tag = tag
    }
}

/// When a file may be written.
package enum PutCondition: Sendable, Hashable {
    case always
    /// There must be none of the name.
    case absent
    /// The one that is there must have this tag.
    case unchanged(String)
}

/// A large file on its way. Bytes are taken in order.
package protocol BackupUpload: AnyObject, Sendable {
    func write(_ bytes: [UInt8]) throws(BackupError)
    /// Makes it durable, and gives it its name.
    /// - Throws: ``BackupError/Code/conflict`` where there is a file of the name.
    func commit() throws(BackupError) -> BackupFile
    /// Drops what was written. Does nothing after ``commit()``.
    func abandon()
}

/// The directory or bucket of a backup store.
package enum BackupLocation: Sendable, Hashable {
    /// An absolute path.
    case directory(String)
    case s3(S3Location)

    /// What paths of its files begin with, for a ``BackupDisk``: `/srv/backups` or `s3://bucket/prefix`.
    package var path: String {
        switch self {
        case .directory(let path): path
        case .s3(let place): place.uri
        }
    }

    /// Nil for a directory. A bucket may be slow or away, and locks nothing.
    package var bucketKind: BucketKind? {
        switch self {
        case .directory: nil
        case .s3: .s3
        }
    }

    package var isInBucket: Bool { self.bucketKind != nil }

    /// A store that only a URI names. Its endpoint and keys come from the environment.
    package init(_ kind: BucketKind, bucket: String, prefix: String) {
        switch kind {
        case .s3: self = .s3(S3Location(bucket: bucket, prefix: prefix))
        }
    }
}

/// A bucket, a prefix in it, and the endpoint and credentials to use.
package struct S3Location: Sendable, Hashable {
    package enum Addressing: String, Sendable, Hashable, CaseIterable {
        /// `https://host/bucket/name`
        case path = "Path"
        /// `https://bucket.host/name`
        case host = "Host"
    }

    /// `https://s3.eu-central-1.amazonaws.com`, `http://127.0.0.1:9000`; empty for the one of AWS in the region.
    package var endpoint: String
    package var bucket: String
    /// Without `/` at either end; may be empty.
    package var prefix: String
    /// Empty where it is not known: the store tells it.
    package var region: String
    /// A file in the form of `~/.aws/credentials`; nil for the usual variables of the environment, and then that file.
    package var credentialsFile: String?
    /// In place of `credentialsFile`.
    package var credentialsSecret: SecretName?
    /// Nil for what suits the endpoint.
    package var addressing: Addressing?
    /// PEM. Nil for the authorities that the system trusts.
    package var caFile: String?
    /// Instead of `caFile`: a Secret with the key `ca.crt`.
    package var caSecret: SecretName?
    /// The value of `x-amz-server-side-encryption`; nil leaves it to the bucket.
    package var serverSideEncryption: String?
    /// The KMS key for `aws:kms`; nil for the account's default key.
    package var kmsKeyID: String?
    /// Set for a read-only view of a versioned bucket as it was at this time.
    package var asOf: Timestamp?

    package init(
        endpoint: String = "", bucket: String, prefix: String = "", region: String = "", credentialsFile: String? = nil,
        addressing: Addressing? = nil, caFile: String? = nil
    ) {
        self.endpoint = endpoint
        self.bucket = bucket
        self.prefix = prefix
        self.region = region
        self.credentialsFile = credentialsFile
        self.addressing = addressing
        self.caFile = caFile
    }

    /// `s3://bucket/prefix`, or `s3://bucket@TIME/prefix` for a view as of a time.
    package var uri: String {
        "s3://\(self.bucket)\(self.asOf.map(SnapshotLocation.timeSuffix) ?? "")\(self.prefix.isEmpty ? "" : "/")\(self.prefix)"
    }
}

/// A Secret in Kubernetes.
package struct SecretName: Sendable, Hashable, CustomStringConvertible {
    package var namespace: String
    package var name: String

    package init(namespace: String, name: String) {
        self.namespace = namespace
        self.name = name
    }

    package var description: String { "the Secret \(self.namespace)/\(self.name)" }
}

/// Opens stores. One for the whole program, so that each store has one client.
package protocol BackupStores: Sendable {
    func files(of place: BackupLocation) throws(BackupError) -> any BackupFiles
    /// The store that a URI such as `s3://bucket/prefix/x.snapshot` points into: one that was opened before, else one that the
    /// environment describes. With the file's name in it.
    func files(at uri: String) throws(BackupError) -> (files: any BackupFiles, name: String)
    /// The same stores, but the whole bucket of `place` is read with its endpoint and its keys.
    func reading(bucketOf place: S3Location) -> any BackupStores
    /// The keys and values of a Secret in Kubernetes. Blocks.
    func secret(_ name: SecretName) throws(BackupError) -> [String: String]
}

extension BackupStores {
    package func reading(bucketOf place: S3Location) -> any BackupStores { self }

    package func secret(_ name: SecretName) throws(BackupError) -> [String: String] { throw .noKubernetes(name) }
}

extension BackupError {
    package static func noKubernetes(_ secret: SecretName) -> BackupError {
        BackupError(.refused, "only the operator in Kubernetes can read \(secret)")
    }
}
