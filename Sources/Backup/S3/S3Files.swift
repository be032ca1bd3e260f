package import Backups
internal import Glibc
package import Platform
internal import Synchronization

/// The files of a bucket below a prefix, over S3's own API. Nothing is asked of the store before the first call.
///
/// It needs `s3:GetObject`, `s3:PutObject`, `s3:DeleteObject`, `s3:AbortMultipartUpload` on the files, and `s3:ListBucket` and
/// `s3:ListBucketMultipartUploads` on the bucket.
package final class S3Files: BackupFiles {
    let client: S3Client
    let conditions: ConditionalWriteProbe
    /// The last result of ``versionListingFailure(of:)``.
    let versionProbe = Mutex<(time: Timestamp, failure: String?)?>(nil)

    package var uri: String { self.client.place.uri }

    package var limitation: String? {
        let headers = self.conditions.missing.joined(separator: " and ")
        guard !headers.isEmpty else { return nil }
        return "\(self.uri) does not support conditional writes (\(headers)). Objects are checked before they are written, but "
            + "two controllers that write at the same instant could overwrite each other's backups. Never run two."
    }

    /// Returns the keys and values of a Secret. It may block.
    package typealias ReadSecret = @Sendable (SecretName) throws(BackupError) -> [String: String]

    /// - Parameters:
    ///   - environment: Where the place leaves something open: endpoint, region, credentials.
    ///   - connection: Carries what is sent; one can serve all stores.
    ///   - disk: Has the files of credentials and authorities.
    /// - Throws: ``BackupError/Code/refused`` where the place cannot be one.
    package convenience init(
        _ place: S3Location, environment: [String: String], over connection: any S3Transport,
        disk: any Disk = RealDisk(), clock: any WallClock = SystemClock(), readSecret: ReadSecret? = nil
    ) throws(BackupError) {
        try self.init(
            place, environment: environment, over: connection, disk: disk, clock: clock, limits: S3Limits(),
            readSecret: readSecret
        ) { wait in usleep(UInt32(clamping: wait.nanoseconds / 1000)) }
    }

    init(
        _ place: S3Location, environment: [String: String], over connection: any S3Transport, disk: any Disk,
        clock: any WallClock, limits: S3Limits, readSecret: ReadSecret? = nil, pause: @escaping @Sendable (Duration) -> Void
    ) throws(BackupError) {
        self.client = try S3Client(
            place, environment: environment, over: connection, disk: disk, clock: clock, limits: limits, readSecret: readSecret,
            pause: pause)
        self.conditions = ConditionalWriteProbe(self.client)
    }

    /// The endpoint that the environment or the AWS profile gives a bucket whose location names none. Blocks.
    /// - Returns: Empty for AWS, and if the profile cannot be read, in which case the bucket cannot be opened either.
    package static func defaultEndpoint(of place: S3Location, environment: [String: String], disk: any Disk) -> String {
        let profile = try? ProfileSettings(of: place, files: LocalFiles(environment: environment, disk: disk))
        return profile?.endpoint(of: "s3", environment: environment)?.url ?? ""
    }

    /// The whole name of a file in the bucket.
    func key(_ name: String) throws(BackupError) -> String {
        guard isFileName(name) else {
            throw BackupError(.refused, at: self.uri, "\(name.debugDescription) is not a file's name")
        }
        return self.client.place.key(name)
    }

    package func list(_ prefix: String) throws(BackupError) -> [BackupFile] {
        try self.bulkList(prefix, after: "", firstPageOnly: false).files
    }

    /// The store is asked for folders as such: then one costs no more than a file, however much is in it.
    package func entries(_ folder: String) throws(BackupError) -> [BackupFile] {
        var (files, folders) = ([BackupFile](), Set<String>())
        try self.pages(folder, delimiter: "/") { page in
            files += page.files
            folders.formUnion(page.folders)
            return true
        }
        let places = folders.map { name in
            BackupFile(name: String(name.dropLast()), size: 0, modified: Timestamp(seconds: 0), tag: "")
        }
        let named = self.ours(places).map { place in
            BackupFile(name: "\(place.name)/", size: place.size, modified: place.modified, tag: place.tag)
        }
        return (self.ours(files) + named).sorted { $0.name.utf8.lexicographicallyPrecedes($1.name.utf8) }
    }

    /// - Parameter take: Returns whether to fetch the next page.
    func pages(
        _ prefix: String, delimiter: String? = nil, after name: String = "", _ take: (ObjectPage) -> Bool
    ) throws(BackupError) {
        var token: String?
        var asksRestoreStatus = false
        while true {
            var request = S3Request(method: "GET", key: "", right: "s3:ListBucket", root: "ListBucketResult")
            request.query = [("list-type", "2"), ("prefix", self.client.place.key(prefix))]
            if let delimiter { request.query.append(("delimiter", delimiter)) }
            if let token {
                request.query.append(("continuation-token", token))
            } else if !name.isEmpty {
                request.query.append(("start-after", self.client.place.key(name)))
            }
            if asksRestoreStatus { request.headers = [("x-amz-optional-object-attributes", "RestoreStatus")] }
            let response = try self.client.call(request)
            guard var page = ObjectPage(response.document) else { throw self.client.error(request, response, .unavailable) }
            if let cold = page.files.first(where: { $0.coldStorageClass != nil }) {
                // Only a store that has such objects is sent a header that it may not know.
                guard asksRestoreStatus else {
                    asksRestoreStatus = true
                    continue
                }
                if try self.isReadable(key: cold.name) {
                    for place in page.files.indices { page.files[place].coldStorageClass = nil }
                }
            }
            guard take(page), let next = page.next else { return }
            guard next != token else {
                throw BackupError(.unavailable, at: self.uri, "LIST: the store keeps returning the same page")
            }
            token = next
        }
    }

    /// Whether an object can be read although it is listed as archived. In a store other than AWS, the name of a storage class
    /// may not have that meaning.
    private func isReadable(key: String) throws(BackupError) -> Bool {
        var request = S3Request(method: "GET", key: key, right: "s3:GetObject")
        request.headers = [("range", "bytes=0-0")]
        do throws(BackupError) {
            _ = try self.client.call(request)
            return true
        } catch {
            if error.code == .unavailable { throw error }
            return false
        }
    }

    /// Without what is not ours: marks of folders, and what looks whether the store obeys conditions. Sorted by bytes.
    func ours(_ found: [BackupFile]) -> [BackupFile] {
        let start = self.client.place.key("")
        let files = found.compactMap { found -> BackupFile? in
            guard found.name.hasPrefix(start) else { return nil }
            var file = found
            file.name = String(Substring(found.name.utf8.dropFirst(start.utf8.count)))
            return isFileName(file.name) && !file.name.hasPrefix(ConditionalWriteProbe.prefix) ? file : nil
        }
        return files.sorted { $0.name.utf8.lexicographicallyPrecedes($1.name.utf8) }
    }

    /// Reads the first byte: unlike with HEAD, the store then says what is wrong.
    package func stat(_ name: String) throws(BackupError) -> BackupFile? { try self.stat(name, tries: 4) }

    private func stat(_ name: String, tries: Int) throws(BackupError) -> BackupFile? {
        var request = S3Request(method: "GET", key: try self.key(name), right: "s3:GetObject", tries: tries)
        request.headers = [("range", "bytes=0-0")]
        var response = try self.client.call(request, accepting: ["NoSuchKey", "InvalidRange"])
        if response.code == "NoSuchKey" { return nil }
        if let range = response.range, response.tag != nil { return try self.file(name, range.size, response) }
        // An empty file has no first byte.
        request = S3Request(method: "HEAD", key: request.key, right: "s3:GetObject", tries: tries)
        response = try self.client.call(request, accepting: ["NoSuchKey"])
        if response.code == "NoSuchKey" { return nil }
        guard let size = response.headers["content-length"].flatMap({ Int64($0) }), size >= 0 else {
            throw BackupError(.unavailable, at: self.client.uri(request.key), "HEAD: the store's response has no size")
        }
        return try self.file(name, size, response)
    }

    /// What an answer says of a file.
    func file(_ name: String, _ size: Int64, _ response: S3Response) throws(BackupError) -> BackupFile {
        guard let tag = response.tag ?? response.document?["ETag"].map(unquoted), !tag.isEmpty else {
            throw BackupError(.unavailable, at: "\(self.uri)/\(name)", "the store's response has no ETag")
        }
        let modified = response.headers["last-modified"].flatMap { Timestamp(httpDate: $0) } ?? response.date ?? self.client.now
        return BackupFile(name: name, size: size, modified: modified.wholeSeconds, tag: tag)
    }

    package func read(_ name: String, at offset: Int64, count: Int) throws(BackupError) -> [UInt8] {
        try self.read(name, at: offset, count: count, tag: nil).bytes
    }

    package func read(_ file: BackupFile, at offset: Int64, count: Int) throws(BackupError) -> [UInt8] {
        let (bytes, isProven) = try self.read(file.name, at: offset, count: count, tag: file.tag)
        // Where no answer has told the tag, the store is asked for it.
        if isProven { return bytes }
        guard try self.stat(file.name)?.tag == file.tag else { throw .changed("\(self.uri)/\(file.name)") }
        return bytes
    }

    func read(_ name: String, version: ObjectVersion, at offset: Int64, count: Int) throws(BackupError) -> [UInt8] {
        try self.read(name, at: offset, count: count, tag: nil, version: version).bytes
    }

    /// - Parameter tag: What the file must have; nil for any.
    /// - Returns: `isProven` says that the store has told this tag with each of the bytes.
    private func read(
        _ name: String, at offset: Int64, count: Int, tag: String?, version: ObjectVersion? = nil
    ) throws(BackupError) -> (bytes: [UInt8], isProven: Bool) {
        guard offset >= 0, count >= 0 else {
            throw BackupError(.refused, at: "\(self.uri)/\(name)", "no \(count) bytes can be read at \(offset)")
        }
        var (bytes, isProven): ([UInt8], Bool) = ([], tag != nil)
        while bytes.count < count {
            // A part at a time: each has a time of its own.
            let wanted = min(count - bytes.count, self.client.limits.part)
            let (start, overflow) = offset.addingReportingOverflow(Int64(bytes.count))
            guard !overflow, start <= Int64.max - Int64(wanted) else { break }
            let part = try readPart(name, at: start, count: wanted, tag: tag, version: version)
            isProven = isProven && part.tag == tag
            if bytes.isEmpty { bytes = part.bytes } else { bytes += part.bytes }
            if start + Int64(part.bytes.count) >= part.size { break }
        }
        return (bytes, isProven && !bytes.isEmpty)
    }

    /// Bytes of a file, and what the store has told with them.
    private struct Part {
        var bytes: [UInt8]
        /// The size of the file or less, where these are its last bytes.
        var size: Int64
        var tag: String?
    }

    private func readPart(
        _ name: String, at offset: Int64, count: Int, tag: String? = nil, version: ObjectVersion? = nil,
        isConditional: Bool = true,
        tries: Int = 4
    ) throws(BackupError) -> Part {
        var request = S3Request(
            method: "GET", key: try self.key(name), right: "s3:GetObject", maxBytes: count, tries: tries)
        request.headers = [("range", "bytes=\(offset)-\(offset + Int64(count) - 1)")]
        request.brings = count
        if let version {
            request.query = [(version.isGeneration ? "generation" : "versionId", version.id)]
            request.right = "s3:GetObjectVersion"
        }
        if let tag, isConditional { request.headers += ConditionSupport.standard.headers(.unchanged(tag)) }
        let refusals: Set = tag == nil ? ["InvalidRange"] : ["InvalidRange", "PreconditionFailed", "NoSuchKey"]
        let response = try self.client.call(request, accepting: refusals)
        if response.code == "InvalidRange" { return Part(bytes: [], size: 0) }
        if response.code == "PreconditionFailed", isConditional, try self.stat(name, tries: tries)?.tag == tag {
            // A tag that a proxy has weakened (`W/"…"`) never meets a condition. The answer will tell it.
            return try self.readPart(name, at: offset, count: count, tag: tag, isConditional: false, tries: tries)
        }
        // Some stores ignore the condition.
        guard response.code.isEmpty, tag == nil || response.tag == nil || response.tag == tag else {
            throw .changed("\(self.uri)/\(name)")
        }
        if let range = response.range {
            let expected = min(Int64(count), range.size - offset)
            if range.first == offset, Int64(response.body.count) == expected {
                return Part(bytes: response.body, size: range.size, tag: response.tag)
            }
        } else if offset == 0, response.body.count <= count {
            // The whole file: some leave out the range then.
            return Part(bytes: response.body, size: Int64(response.body.count), tag: response.tag)
        }
        throw BackupError(
            .unavailable,
            at: self.client.uri(request.key), "GET: asked for \(count) bytes at \(offset), got \(response.body.count) others"
        )
    }

    @discardableResult
    package func put(_ name: String, _ body: [UInt8], if condition: PutCondition) throws(BackupError) -> BackupFile {
        var request = S3Request(method: "PUT", key: try self.key(name), body: body, right: "s3:PutObject")
        let support = try self.conditions.support(of: condition)
        let what = condition == .absent ? "it already exists" : "it was changed concurrently"
        let conflict = BackupError(.conflict, at: self.client.uri(request.key), "PUT: \(what)")
        // Without the store's help the check is not atomic; see ``limitation``.
        if support == .missing, try self.stat(name).map({ PutCondition.unchanged($0.tag) }) ?? .absent != condition {
            throw conflict
        }
        request.headers = support.headers(condition)
        let (isConditional, hashes) = (condition != .always, BodyHashes(body))
        request.hashes = hashes
        // A lost answer looks like a conflict: our own bytes there mean that it was us.
        let refusals: Set<String> =
            switch condition {
            case .always: []
            case .absent: ["PreconditionFailed"]
            case .unchanged: ["PreconditionFailed", "NoSuchKey"]
            }
        let response: S3Response
        do throws(BackupError) {
            response = try self.client.call(request, accepting: refusals) { tries throws(BackupError) in
                let piece = Piece(size: body.count, sha256: hashes.sha256)
                return isConditional ? try self.find(name, [piece], tries: tries) : nil
            }
        } catch {
            // Otherwise each snapshot would be uploaded in full to a bucket that can neither complete nor delete it.
            if error.isRefusal, condition != .absent { self.conditions.forget() }
            throw error
        }
        guard response.code.isEmpty else { throw conflict }
        return try self.file(name, Int64(body.count), response)
    }

    /// Successive bytes of a file that was written.
    struct Piece: Sendable {
        var size: Int
        /// Hexadecimal.
        var sha256: String
    }

    /// What a write would have been answered, if a file has these very bytes: then it was us who wrote it.
    func find(_ name: String, _ pieces: [Piece], tries: Int) throws(BackupError) -> S3Response? {
        guard let file = try self.stat(name, tries: tries), file.size == pieces.reduce(0, { $0 + Int64($1.size) }) else {
            return nil
        }
        var offset: Int64 = 0
        for piece in pieces where piece.size > 0 {
            let part = try self.readPart(file.name, at: offset, count: piece.size, tries: tries)
            guard BodyHashes(part.bytes).sha256 == piece.sha256 else { return nil }
            offset += Int64(piece.size)
        }
        return S3Response(status: 200, headers: ["etag": file.tag], body: [])
    }

    package func upload(_ name: String) throws(BackupError) -> any BackupUpload {
        _ = try self.key(name)
        // The probe also finds a store that refuses writes, before gigabytes have been sent.
        return S3Upload(self, name, try self.conditions.support(of: .absent))
    }

    package func remove(_ names: [String]) throws(BackupError) {
        for name in names {
            let request = S3Request(method: "DELETE", key: try self.key(name), right: "s3:DeleteObject")
            _ = try self.client.call(request, accepting: ["NoSuchKey"])
        }
    }

    /// A bucket has as much room as is paid for.
    package func freeBytes() -> Int64? { nil }

    /// Uploads that nobody completes are kept for ever, seen by no LIST, and billed.
    package func sweep() throws(BackupError) {
        var request = S3Request(
            method: "GET", key: "", right: "s3:ListBucketMultipartUploads", root: "ListMultipartUploadsResult")
        let query = [("uploads", ""), ("prefix", self.client.place.key(""))]
        request.query = query
        // SeaweedFS tells only the second, and goes on only where it alone is given.
        let markers = [("key-marker", "NextKeyMarker"), ("upload-id-marker", "NextUploadIdMarker")]
        var marker = ["", ""]
        while true {
            // A store that cannot list uploads has none in its response.
            let response = try self.client.call(request, accepting: ["NotImplemented", "MethodNotAllowed", "NoSuchUpload"])
            // By the store's clock, which has written the times.
            let yesterday = (response.date ?? self.client.now) - .seconds(86_400)
            for upload in response.document?.all("Upload") ?? [] { try self.drop(upload, before: yesterday) }
            let next = markers.map { response.document?[$0.1] ?? "" }
            // A store that does not get on must not keep anybody from writing backups.
            guard response.document?["IsTruncated"] == "true", next != marker, next != ["", ""] else {
                return try self.conditions.sweep(before: yesterday)
            }
            marker = next
            request.query = query + zip(markers, next).filter { !$0.1.isEmpty }.map { ($0.0.0, $0.1) }
        }
    }

    /// Drops an upload of a list, if it is ours and was begun before a time.
    private func drop(_ upload: XMLElement, before time: Timestamp) throws(BackupError) {
        guard let key = upload["Key"], key.hasPrefix(self.client.place.key("")), let id = upload["UploadId"], !id.isEmpty,
            let begun = upload["Initiated"].flatMap({ Timestamp(rfc3339: $0) }), begun < time
        else { return }
        try self.client.drop(upload: id, of: key)
    }
}

extension S3Location {
    /// The whole name in the bucket; what all of them begin with, for an empty one.
    func key(_ name: String) -> String { self.prefix.isEmpty ? name : "\(self.prefix)/\(name)" }
}

extension S3Client {
    /// Drops the parts of an upload. It is no error if there is none.
    func drop(upload id: String, of key: String) throws(BackupError) {
        var request = S3Request(method: "DELETE", key: key, right: "s3:AbortMultipartUpload")
        request.query = [("uploadId", id)]
        _ = try self.call(request, accepting: ["NoSuchUpload", "NoSuchKey"])
    }
}

/// A page of a list of objects.
struct ObjectPage {
    /// With their whole names.
    var files: [BackupFile] = []
    /// What was asked for as one, with all that is in it. Whole names, with a `/` at the end.
    var folders: [String] = []
    /// What the next page is asked for with; nil on the last.
    var next: String?

    /// Nil for what is no such page.
    init?(_ document: XMLElement?) {
        guard let document else { return nil }
        for object in document.all("Contents") {
            guard let key = object["Key"], let size = object["Size"].flatMap({ Int64($0) }), size >= 0,
                let tag = object["ETag"], let modified = object["LastModified"].flatMap({ Timestamp(rfc3339: $0) })
            else { return nil }
            var file = BackupFile(name: key, size: size, modified: modified.wholeSeconds, tag: unquoted(tag))
            // An object keeps its class while a restored copy of it can be read. Only such a copy has an expiry date.
            if let storageClass = object["StorageClass"], ["GLACIER", "DEEP_ARCHIVE"].contains(storageClass),
                object.all("RestoreStatus").first?["RestoreExpiryDate"] == nil
            {
                file.coldStorageClass = storageClass
            }
            self.files.append(file)
        }
        self.folders = document.all("CommonPrefixes").flatMap { $0.all("Prefix") }.map(\.text)
        guard document["IsTruncated"] == "true" else { return }
        guard let next = document["NextContinuationToken"], !next.isEmpty else { return nil }
        self.next = next
    }
}
