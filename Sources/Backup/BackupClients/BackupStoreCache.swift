package import Backups
internal import HelperPrograms
package import Platform
package import S3
package import Synchronization
internal import WALArchive

/// Opens backup stores, and keeps one client for each.
package final class BackupStoreCache: BackupStores {
    package static let shared = BackupStoreCache()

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
        let parts = uri.dropFirst("s3://".count).split(separator: "/")
        var place = self.state.withLock { $0.access }
        place.bucket = String(parts.first ?? "")
        place.prefix = parts.dropFirst().joined(separator: "/")
        return try self.client(of: .s3(place))
    }

    package func files(at uri: String) throws(BackupError) -> (files: any BackupFiles, name: String) {
        let (buckets, access) = self.state.withLock { ($0.buckets, $0.access) }
        let known = buckets.keys.filter { uri == $0 || uri.hasPrefix("\($0)/") }.max { $0.utf8.count < $1.utf8.count }
        if let known, let place = buckets[known] {
            return (try self.client(of: .s3(place)), String(uri.dropFirst(known.count + 1)))
        }
        let parts = uri.split(separator: "/", maxSplits: 3, omittingEmptySubsequences: false)
        guard parts.count >= 3, parts[0] == "s3:", parts[1].isEmpty, !parts[2].isEmpty else {
            throw BackupError(.refused, "\(uri): expected s3://BUCKET/NAME")
        }
        // Another part of a bucket that a spec names is reached in the same way, but not with one namespace's keys.
        let same = buckets.sorted { $0.key < $1.key }.map(\.value).first {
            $0.bucket == parts[2] && $0.credentialsSecret == nil
        }
        var place = same ?? access
        place.bucket = String(parts[2])
        place.prefix = ""
        return (try self.client(of: .s3(place)), parts.count > 3 ? String(parts[3]) : "")
    }

    /// Reaches buckets that no spec names with the endpoint, CA and credentials of `access`, instead of the environment's.
    package func reachBuckets(as access: S3Location) { self.state.withLock { $0.access = access } }

    package func reading(bucketOf place: S3Location) -> any BackupStores { OneBucket(stores: self, place: place) }

    package func secret(_ name: SecretName) throws(BackupError) -> [String: String] {
        guard let read = Self.readSecret.withLock(\.self) else { throw .noKubernetes(name) }
        return try read(name)
    }

    fileprivate func client(of place: BackupLocation) throws(BackupError) -> any BackupFiles {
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
        switch place {
        case .directory(let path): DirectoryFiles(path: path, disk: RealDisk())
        case .s3(let bucket):
            try S3Files(
                bucket, environment: BackupStoreCache.environment,
                over: HTTPS3Transport(environment: BackupStoreCache.environment),
                readSecret: BackupStoreCache.readSecret.withLock(\.self))
        }
    }

    /// Set by an operator before it opens a store.
    package static let readSecret = Mutex<S3Files.ReadSecret?>(nil)

    /// The endpoint that the environment or the AWS profile gives a bucket without one; empty for AWS.
    package static func defaultEndpoint(of place: S3Location) -> String {
        S3Files.defaultEndpoint(of: place, environment: self.environment, disk: RealDisk())
    }

    private static var environment: [String: String] { HelperProgram.processEnvironment() }
}

/// Reads all of one bucket the way one spec says, whatever other specs say of parts of it.
private struct OneBucket: BackupStores {
    let stores: BackupStoreCache
    let place: S3Location

    func files(of place: BackupLocation) throws(BackupError) -> any BackupFiles { try self.stores.files(of: place) }

    func files(at uri: String) throws(BackupError) -> (files: any BackupFiles, name: String) {
        var whole = self.place
        whole.prefix = ""
        guard let place = [self.place, whole].first(where: { "\(uri)/".hasPrefix("\($0.uri)/") }) else {
            return try self.stores.files(at: uri)
        }
        return (try self.stores.client(of: .s3(place)), String(uri.dropFirst(place.uri.count + 1)))
    }
}
