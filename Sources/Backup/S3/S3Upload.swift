internal import Backups
internal import Platform
internal import Synchronization

/// A large file on its way into a bucket: two parts travel while a third fills. What is smaller than one goes in one request.
final class S3Upload: ObservableUpload {
    private let files: S3Files
    private let name: String
    private let support: ConditionSupport
    private let state: Mutex<State>
    private let sent = Mailbox<Result<Part, BackupError>>()

    private static let maxInFlight = 2

    private struct Part: Sendable {
        var number: Int
        /// As the store gave it.
        var tag: String
        var content: S3Files.Piece
    }

    private struct State: Sendable {
        var buffer: [UInt8] = []
        /// Nil before the first part was full.
        var id: String?
        var parts: [Part] = []
        var count = 0
        var onTheirWay = 0
        var failure: BackupError?
        var isOver = false
        var onProgress: (@Sendable () -> Void)?
    }

    init(_ files: S3Files, _ name: String, _ support: ConditionSupport) {
        self.support = support
        self.files = files
        self.name = name
        self.state = Mutex(State())
    }

    private var client: S3Client { self.files.client }
    private var key: String { self.client.place.key(self.name) }

    func onProgress(_ handler: @escaping @Sendable () -> Void) { self.state.withLock { $0.onProgress = handler } }

    func write(_ bytes: [UInt8]) throws(BackupError) {
        try self.state.withLock { state throws(BackupError) in
            try self.requireOpen(state)
            var rest = bytes[...]
            while !rest.isEmpty {
                // Grown step by step, it would be there twice, and end up larger than a part.
                if state.buffer.isEmpty { state.buffer.reserveCapacity(self.client.limits.part) }
                let taken = rest.prefix(self.client.limits.part - state.buffer.count)
                state.buffer += taken
                rest = rest.dropFirst(taken.count)
                if state.buffer.count == self.client.limits.part { try self.sendPart(&state) }
            }
        }
    }

    private func requireOpen(_ state: State) throws(BackupError) {
        if let failure = state.failure { throw failure }
        guard !state.isOver else { throw BackupError(.refused, "\(self.client.uri(self.key)): this upload has ended") }
    }

    private func sendPart(_ state: inout State) throws(BackupError) {
        let id: String
        if let begun = state.id { id = begun } else { id = try self.begin() }
        state.id = id
        while state.onTheirWay >= Self.maxInFlight { try self.receive(&state) }
        state.count += 1
        let number = state.count
        var request = S3Request(method: "PUT", key: self.key, body: state.buffer, right: "s3:PutObject")
        request.query = [("partNumber", "\(number)"), ("uploadId", id)]
        request.tries = 8
        request.onProgress = state.onProgress
        state.buffer = []
        state.onTheirWay += 1
        startThread(named: "s3.part") { [client = self.client, sent = self.sent, request] in
            sent.send(Result { () throws(BackupError) in try Self.send(request, number, client) })
        }
    }

    private static func send(_ request: S3Request, _ number: Int, _ client: S3Client) throws(BackupError) -> Part {
        var request = request
        let body = request.body ?? []
        let hashes = BodyHashes(body)
        request.hashes = hashes
        let response = try client.call(request)
        guard let tag = response.headers["etag"] else {
            throw BackupError(.unavailable, "\(client.uri(request.key)): \(request.action): the store's response has no ETag")
        }
        return Part(number: number, tag: tag, content: .init(size: body.count, sha256: hashes.sha256))
    }

    /// Waits for at least one part.
    private func receive(_ state: inout State) throws(BackupError) {
        for result in self.sent.receive() ?? [] {
            state.onTheirWay -= 1
            switch result {
            case .success(let part): state.parts.append(part)
            case .failure(let error): state.failure = state.failure ?? error
            }
        }
        if let failure = state.failure { throw failure }
    }

    /// - Returns: The id of the upload.
    private func begin() throws(BackupError) -> String {
        var request = S3Request(
            method: "POST", key: self.key, body: [], right: "s3:PutObject", root: "InitiateMultipartUploadResult")
        request.query = [("uploads", "")]
        let response = try self.client.call(request)
        guard let id = response.document?["UploadId"], !id.isEmpty else {
            throw BackupError(.unavailable, "\(self.client.uri(self.key)): the store did not begin the upload")
        }
        return id
    }

    func commit() throws(BackupError) -> BackupFile {
        try self.state.withLock { state throws(BackupError) in
            try self.requireOpen(state)
            guard state.id != nil else {
                let file = try self.files.put(self.name, state.buffer, if: .absent)
                state.isOver = true
                state.buffer = []
                return file
            }
            if state.buffer.count > 0 { try self.sendPart(&state) }
            while state.onTheirWay > 0 { try self.receive(&state) }
            let file = try self.complete(state)
            state.isOver = true
            return file
        }
    }

    private func complete(_ state: State) throws(BackupError) -> BackupFile {
        let parts = state.parts.sorted { $0.number < $1.number }
        // Some stores know the condition of a PUT, and ignore it here.
        guard try self.files.stat(self.name) == nil else { throw self.conflict }
        let list = parts.map { "<Part><PartNumber>\($0.number)</PartNumber><ETag>\(xmlEscaped($0.tag))</ETag></Part>" }.joined()
        let body =
            "<CompleteMultipartUpload xmlns=\"http://s3.amazonaws.com/doc/2006-03-01/\">\(list)</CompleteMultipartUpload>"
        var request = S3Request(
            method: "POST", key: self.key, body: Array(body.utf8), right: "s3:PutObject",
            root: "CompleteMultipartUploadResult")
        request.query = [("uploadId", state.id ?? "")]
        request.headers = [("content-type", "application/xml")] + self.support.headers(.absent)
        request.isLong = true
        let codes: Set<String> = ["PreconditionFailed", "ConditionalRequestConflict"]
        let response = try self.client.call(request, accepting: codes) { tries throws(BackupError) in
            try self.files.find(self.name, parts.map(\.content), tries: tries)
        }
        // After this error S3 requires a new upload. The parts are no longer in memory, so the caller starts again.
        guard response.code != "ConditionalRequestConflict" else {
            throw BackupError(
                .unavailable, "\(self.client.uri(self.key)): \(request.action): a concurrent request interfered; try again")
        }
        guard response.code.isEmpty else { throw self.conflict }
        return try self.files.file(self.name, parts.reduce(0) { $0 + Int64($1.content.size) }, response)
    }

    private var conflict: BackupError {
        BackupError(.conflict, "\(self.client.uri(self.key)): completing an upload: the object already exists")
    }

    func abandon() {
        self.state.withLock { state in
            guard !state.isOver else { return }
            state.isOver = true
            state.buffer = []
            // Parts that arrive later than this would stay.
            while state.onTheirWay > 0 { try? self.receive(&state) }
            // What stays all the same is swept a day later.
            if let id = state.id { try? self.client.drop(upload: id, of: self.key) }
        }
    }
}
