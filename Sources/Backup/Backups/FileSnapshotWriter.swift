internal import Codecs
internal import Platform
internal import Synchronization

/// Receives one snapshot into a store. Any failure ends it and removes what was written.
final class FileSnapshotWriter: SnapshotWriter {
    private let name: String
    private let directory: SnapshotDirectory
    private let threads: BackupThreads
    private let inspect: SnapshotInspection
    private let scanner: (any SnapshotScanner)?
    private let state: Mutex<State>

    private struct State {
        /// Until it has its name or is dropped.
        var upload: (any BackupUpload)?
        var encoder: SnapshotEncoder?
        var relays: [SnapshotRelay] = []
        var hash = TrailingHash()
        /// It accepts no more bytes.
        var isComplete = false
        /// It is listed or dropped.
        var hasEnded = false
        /// What goes with it if it is dropped, in this order.
        var written: [String] = []
    }

    /// The contents of a snapshot that is whole and durable.
    private struct Found: Sendable {
        var sizeBytes: Int64
        var sha256: String
        var contents: SnapshotContents
        var stored: StoredForm?
    }

    /// Removes leftovers and begins the upload. Blocks, like every call here that is not `async`.
    /// - Parameter isCopy: Whether the bytes come from another store. They then replace whatever has their name here.
    init(
        _ name: String, _ directory: SnapshotDirectory, _ threads: BackupThreads, _ inspect: @escaping SnapshotInspection,
        _ streaming: SnapshotStreaming?, isCopy: Bool = false
    ) throws(BackupError) {
        self.name = name
        self.directory = directory
        self.threads = threads
        self.inspect = inspect
        self.scanner = streaming?.scanner
        let encoder = try SnapshotEncoder(streaming?.encoding ?? .plain)
        let catalog = try directory.catalog()
        guard isCopy || !catalog.manifests.contains(name) else {
            throw BackupError(.refused, "\(name): a snapshot of this name already exists")
        }
        try directory.sweep(catalog)
        if !isCopy, catalog.marks[name] != nil, try directory.files.stat(SnapshotDirectory.mark(name)) != nil {
            throw BackupError(.refused, "\(name): is being written by another writer")
        }
        if !isCopy, catalog.orphans[name] != nil, try directory.files.stat(SnapshotDirectory.snapshot(name)) != nil {
            throw BackupError(.refused, "\(directory.path(SnapshotDirectory.snapshot(name))): already exists")
        }
        // An interrupted removal may have left the mark of an earlier snapshot of this name.
        if catalog.owned.contains(name), !catalog.manifests.contains(name) {
            try directory.files.remove([SnapshotDirectory.owner(name)])
        }
        let upload = try directory.files.upload(SnapshotDirectory.snapshot(name))
        if let handler = streaming?.onUploadProgress { (upload as? any ObservableUpload)?.onProgress(handler) }
        self.state = Mutex(State(upload: upload, encoder: encoder))
    }

    func setRelays(_ relays: [SnapshotRelay]) { self.state.withLock { $0.relays = relays } }

    func write(_ bytes: [UInt8]) async throws(BackupError) {
        let relays = try await self.threads.writer.run { () throws(BackupError) -> [SnapshotRelay] in
            try self.endingOnFailure { state throws(BackupError) -> [SnapshotRelay] in
                guard let upload = state.upload, !state.isComplete else { throw self.ended }
                let stored = try state.encoder?.encode(bytes, isLast: false) ?? bytes
                for relay in state.relays { relay.send(.bytes(stored)) }
                try upload.write(stored)
                try self.scanner?.scan(bytes)
                state.hash.update(bytes)
                return state.relays
            }
        }
        for relay in relays { await relay.waitForSpace() }
    }

    func commit(_ labels: SnapshotLabels) async throws(BackupError) -> SnapshotManifest {
        let found = try await self.threads.writer.run { () throws(BackupError) in
            try self.endingOnFailure { state throws(BackupError) in
                guard let upload = state.upload, !state.isComplete else { throw self.ended }
                state.isComplete = true
                return try self.finish(upload, labels, &state)
            }
        }
        return try await self.list(found, labels)
    }

    /// Ends a snapshot whose stored bytes came from another store, and were compared with its manifest there.
    func commit(copyOf original: SnapshotManifest) async throws(BackupError) {
        var labels = original.labels
        labels.mark(as: labels.originUID)
        let (files, mark) = (self.directory.files, SnapshotDirectory.mark(self.name))
        let isListed = try await self.threads.writer.run { () throws(BackupError) -> Bool in
            try self.endingOnFailure { state throws(BackupError) -> Bool in
                guard let upload = state.upload, !state.isComplete else { throw self.ended }
                state.isComplete = true
                // Only the store's owner copies, and the bytes that take their place are verified.
                for left in [SnapshotDirectory.snapshot(self.name), mark] where try files.stat(left) != nil {
                    try files.remove([left])
                }
                let isListed = try files.stat(SnapshotDirectory.manifest(self.name)) != nil
                try self.publish(upload, ofSize: original.storedBytes, original.labels, &state)
                if isListed {
                    state.hasEnded = true
                    try? files.remove([mark])
                } else if original.labels.uid != original.labels.originUID {
                    try files.put(SnapshotDirectory.owner(self.name), Array(original.labels.uid.utf8), if: .always)
                }
                return isListed
            }
        }
        guard !isListed else { return }
        let found = Found(
            sizeBytes: original.sizeBytes, sha256: original.sha256, contents: original.contents, stored: original.stored)
        _ = try await self.list(found, labels)
    }

    private func list(_ found: Found, _ labels: SnapshotLabels) async throws(BackupError) -> SnapshotManifest {
        try await self.threads.store.run { () throws(BackupError) in
            try self.endingOnFailure { state throws(BackupError) in
                guard !state.hasEnded else { throw self.ended }
                let manifest = try self.install(found, labels, &state)
                state.hasEnded = true
                for relay in state.relays { relay.send(.end(manifest)) }
                // One that stays is removed later: its snapshot has a manifest.
                try? self.directory.files.remove([SnapshotDirectory.mark(self.name)])
                return manifest
            }
        }
    }

    func abandon() async {
        try? await self.threads.writer.run { () throws(BackupError) in
            self.state.withLock { self.drop(&$0) }
        }
    }

    private var ended: BackupError { BackupError(.refused, "\(self.name): was already finished or dropped") }

    private func endingOnFailure<Value: Sendable>(
        _ work: (inout State) throws(BackupError) -> Value
    ) throws(BackupError) -> Value {
        let result: Result<Value, BackupError> = self.state.withLock { state in
            do throws(BackupError) {
                return .success(try work(&state))
            } catch {
                self.drop(&state)
                return .failure(error)
            }
        }
        return try result.get()
    }

    private func drop(_ state: inout State) {
        guard !state.hasEnded else { return }
        state.hasEnded = true
        state.upload?.abandon()
        state.upload = nil
        // Where one cannot be removed, those after it stay too: the mark goes last.
        try? self.directory.files.remove(state.written)
    }

    /// Checks that the stream is complete, gives the file its name, and reads its contents.
    private func finish(
        _ upload: any BackupUpload, _ labels: SnapshotLabels, _ state: inout State
    ) throws(BackupError) -> Found {
        let hash = state.hash
        guard SavedSnapshot.imageSize(ofFile: hash.count) != nil else {
            throw BackupError(
                .incomplete, "\(self.name): the stream ended after \(hash.count) bytes, before its hash")
        }
        let path = self.directory.path(SnapshotDirectory.snapshot(self.name))
        let sha256: String
        do throws(BackupError) {
            sha256 = try hash.check(path)
        } catch {
            throw BackupError(.incomplete, "\(self.name): the stream was truncated or damaged in transit: \(error.message)")
        }
        let scanned = try self.scanner?.finish()
        if let rest = try state.encoder?.encode([], isLast: true) {
            for relay in state.relays { relay.send(.bytes(rest)) }
            try upload.write(rest)
        }
        let stored = state.encoder?.stored
        try self.publish(upload, ofSize: stored?.sizeBytes ?? hash.count, labels, &state)
        let contents = if let scanned { scanned } else { try self.inspect(path, self.directory.disk) }
        return Found(sizeBytes: hash.count, sha256: sha256, contents: contents, stored: stored)
    }

    /// Gives the uploaded file its name, after the mark that says that it is being written.
    private func publish(
        _ upload: any BackupUpload, ofSize size: Int64, _ labels: SnapshotLabels, _ state: inout State
    ) throws(BackupError) {
        let files = self.directory.files
        let (file, mark) = (SnapshotDirectory.snapshot(self.name), SnapshotDirectory.mark(self.name))
        // It says who writes, so that two who write the same name do not take each other's for their own.
        let writer = "\(self.name) of \(labels.cluster), \(labels.uid), taken at \(labels.takenAt.exact): is being written\n"
        try files.put(mark, Array(writer.utf8), if: .absent)
        state.written = [mark]
        do throws(BackupError) {
            _ = try upload.commit()
        } catch {
            // It may have its name all the same, now or later: then the mark speaks for it.
            if error.code == .unavailable { state.written = [] }
            guard error.code == .unavailable, try files.stat(file)?.size == size else { throw error }
        }
        state.upload = nil
        state.written = [file, mark]
    }

    /// Lists a snapshot that has its name.
    private func install(
        _ found: Found, _ labels: SnapshotLabels, _ state: inout State
    ) throws(BackupError) -> SnapshotManifest {
        let files = self.directory.files
        for _ in 1...SnapshotDirectory.attempts {
            let catalog = try self.directory.catalog()
            guard !catalog.manifests.contains(self.name) else {
                // The snapshot is that manifest's now.
                state.written = []
                throw BackupError(.refused, "\(self.name): was finished by another writer")
            }
            let head = catalog.head
            var manifest = SnapshotManifest(
                name: self.name, uri: self.directory.uri(self.name), labels: labels, sizeBytes: found.sizeBytes,
                sha256: found.sha256, contents: found.contents, previous: head?.sha256 ?? "",
                previousName: head?.manifest.name ?? "", number: (head?.manifest.number ?? 0) &+ 1)
            manifest.stored = found.stored
            let bytes = manifest.encoded()
            let path = self.directory.path(SnapshotDirectory.manifest(self.name))
            guard try SnapshotManifest(decoding: bytes, of: path, uri: manifest.uri) == manifest else {
                throw BackupError(.refused, "\(self.name): its labels cannot be stored: \(labels)")
            }
            try files.put(SnapshotDirectory.mark(self.name), bytes, if: .always)
            // Whoever removes the one before from here on sees in the mark that it is followed, and keeps a record of it.
            if let head, try files.stat(SnapshotDirectory.manifest(head.manifest.name)) == nil { continue }
            try self.put(bytes, &state)
            return manifest
        }
        throw BackupError(.conflict, "\(self.name): snapshots are being removed too fast to link this one to the one before it")
    }

    /// Puts the manifest: from then on the snapshot is listed.
    private func put(_ bytes: [UInt8], _ state: inout State) throws(BackupError) {
        let (files, file) = (self.directory.files, SnapshotDirectory.manifest(self.name))
        do throws(BackupError) {
            try files.put(file, bytes, if: .absent)
        } catch {
            let isInDoubt = error.code == .unavailable || error.code == .conflict
            // What was sent may arrive later. The snapshot stays, and the mark, by which it is removed if nothing comes.
            if isInDoubt { state.written = [] }
            // An answer that was lost looks like a failure, or at the next try like a conflict.
            if isInDoubt, (try? self.directory.read(file)) == bytes { return }
            // With its manifest in place the snapshot is whole, and only its durability is in doubt. Without, it does not
            // exist.
            if !isInDoubt, (try? files.stat(file) != nil) ?? true { state.written = [] }
            throw error
        }
    }
}
