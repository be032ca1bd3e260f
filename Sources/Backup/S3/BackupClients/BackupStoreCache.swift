package import Backups
package import Platform
package import Synchronization
internal import WALArchive

/// Opens backup stores, and keeps one client for each.
package final class BackupStoreCache: BackupStores {
    package static let shared = BackupStoreCache()
    /// For stores of specs that were not admitted. ``shared`` would remember their settings for other readers of the same URI.
    package static let unadmitted = BackupStoreCache()

    private struct State {
        var files: [BackupLocation: any BackupFiles] = [:]
        /// The buckets of specs, by what URIs in them begin with.
        var buckets: [String: S3Location] = [:]
        /// How a bucket is reached that no spec names.
        var access = S3Location(bucket: "")
    }

    typealias Open = @Sendable (BackupLocation) throws(BackupError) -> any BackupFiles

    private let open: Open
    private let state = Mutex(State())

    init(open: @escaping Open = BackupStoreCache.open) {
        self.open = open
    }

    package func files(of place: BackupLocation) throws(BackupError) -> any BackupFiles {
        if case .s3(let bucket) = place { self.state.withLock { $0.buckets[bucket.uri] = bucket } }
        return try self.client(of: place)
    }

    /// The files of the store at `s3://BUCKET/PREFIX`, reached as ``reachBuckets(as:)`` says.
    package func files(ofStore uri: String) throws(BackupError) -> any BackupFiles {
        let (plain, time) = SnapshotLocation.splitTime(from: uri)
        let parts = plain.dropFirst("s3://".count).split(separator: "/")
        var place = self.state.withLock { $0.access }
        place.asOf = time
        place.bucket = String(parts.first ?? "")
        place.prefix = parts.dropFirst().joined(separator: "/")
        return try self.client(of: .s3(place))
    }

    package func files(at uri: String) throws(BackupError) -> (files: any BackupFiles, name: String) {
        try self.files(at: uri, preferring: [])
    }

    /// - Parameter preferred: Each is used for its prefix, and the first of a bucket for the rest of that bucket.
    fileprivate func files(
        at uri: String, preferring preferred: [S3Location]
    ) throws(BackupError) -> (files: any BackupFiles, name: String) {
        let (plain, time) = SnapshotLocation.splitTime(from: uri)
        let buckets = preferred.map { place in
            var whole = place
            whole.prefix = ""
            return whole
        }
        let chosen = (preferred + buckets).first { "\(plain)/".hasPrefix("\($0.uri)/") }
        var place = if let chosen { chosen } else { try self.place(of: plain) }
        let name = String(plain.dropFirst(place.uri.count + 1))
        place.asOf = time
        return (try self.client(of: .s3(place)), name)
    }

    private func place(of uri: String) throws(BackupError) -> S3Location {
        let (buckets, access) = self.state.withLock { ($0.buckets, $0.access) }
        let known = buckets.keys.filter { uri == $0 || uri.hasPrefix("\($0)/") }.max { $0.utf8.count < $1.utf8.count }
        if let known, let place = buckets[known] { return place }
        let parts = uri.split(separator: "/", maxSplits: 3, omittingEmptySubsequences: false)
        guard parts.count >= 3, parts[0] == "s3:", parts[1].isEmpty, !parts[2].isEmpty else {
            throw BackupError(.refused, at: uri, "expected s3://BUCKET/NAME")
        }
        // Another part of a bucket that a spec names is reached in the same way, but not with one namespace's keys.
        let same = buckets.sorted { $0.key < $1.key }.map(\.value).first {
            $0.bucket == parts[2] && $0.credentialsSecret == nil
        }
        var place = same ?? access
        place.bucket = String(parts[2])
        place.prefix = ""
        return place
    }

    /// Reaches buckets that no spec names with the endpoint, CA and credentials of `access`, instead of the environment's.
    package func reachBuckets(as access: S3Location) { self.state.withLock { $0.access = access } }

    package func reading(bucketOf place: S3Location) -> any BackupStores { PreferredBuckets(stores: self, places: [place]) }

    package func secret(_ name: SecretName) throws(BackupError) -> [String: String] {
        guard let read = Self.readSecret.withLock(\.self) else { throw .noKubernetes(name) }
        return try read(name)
    }

    private func client(of place: BackupLocation) throws(BackupError) -> any BackupFiles {
        if let files = self.state.withLock({ $0.files[place] }) { return files }
        var files = try self.open(place)
        // In a bucket the open end of an archive is in pieces.
        if place.isInBucket { files = PiecedFiles(files, readsAtOnce: 8) }
        return self.state.withLock { state in
            // Somebody else may have been quicker.
            if let first = state.files[place] { return first }
            state.files[place] = files
            return files
        }
    }

    /// The disk, on which the files of all stores can be read by path.
    /// - Parameter scratch: A directory for what was fetched.
    package func disk(over disk: any Disk, scratch: String) -> any Disk {
        BackupDisk(disk, stores: self, scratch: scratch)
    }

    private static let open: Open = { place throws(BackupError) in
        guard case .s3(var bucket) = place else { return DirectoryFiles(path: place.path, disk: RealDisk()) }
        let time = bucket.asOf.take()
        let files = try S3Files(
            bucket, environment: BackupStoreCache.environment, over: HTTPS3Transport(environment: BackupStoreCache.environment),
            readSecret: BackupStoreCache.readSecret.withLock(\.self))
        if let time { return S3FilesAsOf(files, asOf: time) }
        return files
    }

    /// Set by an operator before it opens a store.
    package static let readSecret = Mutex<S3Files.ReadSecret?>(nil)

    /// The endpoint that the environment or the AWS profile gives a bucket without one; empty for AWS.
    package static func defaultEndpoint(of place: S3Location) -> String {
        S3Files.defaultEndpoint(of: place, environment: self.environment, disk: RealDisk())
    }

    private static var environment: [String: String] { HelperProgram.processEnvironment() }
}

/// Reads all of some buckets the way one spec says, whatever other specs say of parts of them.
private struct PreferredBuckets: BackupStores {
    let stores: BackupStoreCache
    let places: [S3Location]

    func files(of place: BackupLocation) throws(BackupError) -> any BackupFiles { try self.stores.files(of: place) }

    func files(at uri: String) throws(BackupError) -> (files: any BackupFiles, name: String) {
        try self.stores.files(at: uri, preferring: self.places)
    }

    func reading(bucketOf place: S3Location) -> any BackupStores {
        PreferredBuckets(stores: self.stores, places: self.places + [place])
    }
}
