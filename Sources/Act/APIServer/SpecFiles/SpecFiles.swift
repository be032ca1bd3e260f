internal import EtcdWire
package import Logging
package import Platform
package import Resources
package import StateStore

/// Carries out what spec files say, whenever they say something new: see ``SpecRecord``. Other changes of an object stay, and
/// deleting a spec file does not delete its resources.
package actor SpecFiles {
    private let machine: String
    private let clock: any WallClock
    private let log: Logger
    private let makeFolder: @Sendable () -> SpecFolder
    /// The valid documents at this controller's start; empty unless it shares the state store.
    private let initialDocuments: [ManifestDocument]
    private var folder: SpecFolder
    /// When the objects are compared with the files although no file has changed: they may have been made anew.
    private var nextReview: Duration?
    /// The state store's revision before the last review; nil if that review left anything undone.
    private var reviewedRevision: Int64?
    /// What was last logged of each object.
    private var told: [ResourceIdentity: String] = [:]
    /// Why what the files say of an object is not followed.
    private var problems: [ResourceIdentity: String] = [:]
    /// Only the controller that leads applies its files.
    private var isFollowing = false
    private var isReading = false

    /// How often files are checked for changes.
    static let interval: Duration = .milliseconds(500)
    static let reviewInterval: Duration = .seconds(10)
    /// How long ``catchUp()`` waits for a file that goes on changing. It outlasts the delay of one whose writer is not known.
    private static let timeout = SpecFolder.unknownWriterDelay + .seconds(2)
    /// Records of objects that neither exist nor stand in a file are kept up to this number.
    static let orphanLimit = 1000
    private static let attempts = 10

    /// - Parameters:
    ///   - sources: Files, and directories whose `.yaml`, `.yml` and `.json` files are read.
    ///   - machine: Tells controllers apart that share a store and have files of their own; the same after a restart. Empty for
    ///     a controller that has its store for itself.
    package init(_ sources: [String], machine: String = "", disk: any Disk, clock: any WallClock, log: Logger) {
        self.init(sources, isRecursive: false, machine: machine, disk: disk, clock: clock, log: log)
    }

    /// - Parameter isRecursive: Whether subdirectories are read too.
    package init(_ sources: [String], isRecursive: Bool, machine: String, disk: any Disk, clock: any WallClock, log: Logger) {
        self.init(
            sources, isRecursive: isRecursive, machine: machine, writers: KernelFileWriters(), disk: disk, clock: clock,
            log: log)
    }

    init(
        _ sources: [String], isRecursive: Bool, machine: String, writers: any FileWriters, disk: any Disk, clock: any WallClock,
        log: Logger
    ) {
        self.machine = machine
        self.clock = clock
        self.log = log
        self.makeFolder = { SpecFolder(sources, isRecursive: isRecursive, writers: writers, disk: disk, log: log) }
        let folder = SpecFolder(sources, isRecursive: isRecursive, writers: writers, disk: disk, log: log)
        self.initialDocuments = machine.isEmpty ? [] : folder.currentDocuments().filter { $0.resource != nil }
        self.folder = folder
    }

    /// The clusters in spec files and directories, as they would be created. Nothing is applied, and errors are not reported.
    package static func clusters(in sources: [String], disk: any Disk) -> [EtcdCluster] {
        let log = Logger(label: "specs") { _ in SwiftLogNoOpLogHandler() }
        let folder = SpecFolder(sources, isRecursive: false, writers: KernelFileWriters(), disk: disk, log: log)
        return folder.currentDocuments().compactMap { document in
            guard case .cluster(var cluster)? = document.resource else { return nil }
            cluster.complete(from: nil)
            return cluster
        }
    }

    /// Whether a process is known to have a file open for writing.
    package static func isBeingWritten(_ path: String) -> Bool { KernelFileWriters.leaseState(of: path) == .open }

    /// Reads and applies until the task is cancelled.
    package func follow(_ objects: ObjectStore) async {
        self.folder = self.makeFolder()
        self.nextReview = nil
        self.reviewedRevision = nil
        self.isFollowing = true
        defer { self.isFollowing = false }
        while !Task.isCancelled {
            await self.readChanges(objects)
            guard (try? await self.clock.sleep(for: Self.interval)) != nil else { return }
        }
    }

    /// Reads the files that changed since the last call, and does what they say.
    func readChanges(_ objects: ObjectStore) async {
        self.isReading = true
        defer { self.isReading = false }
        let hasChanged = self.folder.look(now: self.clock.now(), uptime: self.clock.uptime())
        let isDue = self.nextReview.map { $0 <= self.clock.uptime() } ?? true
        guard hasChanged || isDue && self.folder.isSettled else { return }
        self.nextReview = self.clock.uptime() + Self.reviewInterval
        let reviewed = self.reviewedRevision.take()
        do {
            let revision = try await objects.client.range(RangeRequest(key: Array(SpecRecord.keyPrefix.utf8))).header.revision
            guard hasChanged || revision != reviewed else {
                self.reviewedRevision = revision
                return
            }
            var beginning = try await SpecFileBaseline.read(objects)
            let isNoted = beginning.wasUsed && !beginning.machines.contains(self.machine)
            var isDone = true
            isDone = try await self.settle(EtcdCluster.self, isNoted, objects) && isDone
            isDone = try await self.settle(EtcdSnapshot.self, isNoted, objects) && isDone
            isDone = try await self.settle(EtcdRestore.self, isNoted, objects) && isDone
            isDone = try await self.settle(EtcdDrill.self, isNoted, objects) && isDone
            if !isDone { self.nextReview = nil }
            if isNoted, isDone, self.folder.pendingFiles.isEmpty {
                beginning.add(self.machine)
                _ = try await objects.update(beginning)
            }
            if hasChanged { try await self.forget(objects) }
            if isDone, self.problems.isEmpty, self.told.isEmpty { self.reviewedRevision = revision }
        } catch {
            self.nextReview = nil
            if !Task.isCancelled { self.log.warning("spec files are waiting for the controller's state store: \(error)") }
        }
    }

    /// - Returns: False if the files must be tried again at once.
    private func settle<Object: AdmittedResource>(
        _: Object.Type, _ isNoted: Bool, _ objects: ObjectStore
    ) async throws -> Bool {
        var documents = Dictionary(grouping: self.folder.documents.filter { $0.identity.kind == Object.kind }, by: \.identity)
        for object in try await objects.list(Object.self).items {
            guard let note = SpecFileNote(object.metadata.annotations[SpecFileNote.annotation]) else { continue }
            let identity = ResourceIdentity(
                kind: Object.kind, namespace: object.metadata.namespace, name: object.metadata.name)
            guard documents[identity] == nil else { continue }
            // Of a file that held the object and cannot be read now, nobody knows whether it still does.
            documents[identity] =
                self.folder.errors(of: note.file).map { [ManifestDocument(unreadable: identity, file: note.file, errors: $0)] }
                ?? []
        }
        var isDone = true
        for (identity, documents) in documents.sorted(by: { ($0.key.namespace, $0.key.name) < ($1.key.namespace, $1.key.name) })
        {
            do {
                isDone = try await self.settle(Object.self, identity, documents, isNoted, objects) && isDone
            } catch let error as ObjectStoreError where error.code == .refused || error.code == .unreadable {
                // The same request is refused again.
                self.tell(identity, "\(identity): \(error)")
            }
        }
        return isDone
    }

    private func settle<Object: AdmittedResource>(
        _: Object.Type, _ identity: ResourceIdentity, _ documents: [ManifestDocument], _ isNoted: Bool, _ objects: ObjectStore
    ) async throws -> Bool {
        let key = ObjectKey.key(plural: Object.plural, namespace: identity.namespace, name: identity.name)
        var attempt = 1
        while true {
            let new = SpecRecord(identity)
            let record = try await objects.get(SpecRecord.self, key: new.storeKey) ?? new
            let existing = try await objects.get(Object.self, key: key)
            var question = SpecFileDecision<Object>.Question(
                existing: existing, record: record, documents: documents, machine: self.machine, isNoted: isNoted,
                now: self.clock.now(), uid: newUID())
            question.initialDocuments = self.initialDocuments.filter { $0.identity == identity }
            if let file = documents.first?.file ?? SpecFileNote(existing?.metadata.annotations[SpecFileNote.annotation])?.file {
                question.mayBePending = self.folder.mayBePending(lastSeenIn: file)
                question.writerProblem = self.folder.writerProblem(of: file)
            }
            var turn = SpecFileDecision<Object>.decide(question)
            if let object = turn.object, object.spec != existing?.spec {
                do {
                    try await objects.checkPlaces(of: object, was: existing)
                } catch AdmissionError.invalid(let errors) {
                    question.refusal = errors
                    turn = SpecFileDecision<Object>.decide(question)
                }
            }
            do throws(ObjectStoreError) {
                try await objects.put(turn.record, was: record, with: turn.object, was: existing)
            } catch {
                // The controller itself may have written the status meanwhile.
                guard error.code == .conflict, attempt < Self.attempts, !Task.isCancelled else { throw error }
                attempt += 1
                continue
            }
            await self.report(turn, of: identity, documents, was: existing, objects)
            return turn.deed != .postponed
        }
    }

    // MARK: Being asked

    /// Waits until the files that were saved a moment ago are read and followed, as they would be anyway.
    package func catchUp() async {
        let deadline = self.clock.uptime() + Self.timeout
        while self.isFollowing, self.isReading || !self.folder.unread().isEmpty, self.clock.uptime() < deadline {
            guard (try? await self.clock.sleep(for: .milliseconds(50))) != nil else { return }
        }
    }

    /// Like ``catchUp()``, but a standby controller waits until the leader has read the cluster specs that its own files have.
    package func catchUp(with objects: ObjectReader) async {
        guard !self.isFollowing else { return await self.catchUp() }
        let deadline = self.clock.uptime() + Self.timeout
        let clusters = self.folder.currentDocuments().filter { $0.identity.kind == EtcdCluster.kind && $0.resource != nil }
        for (identity, documents) in Dictionary(grouping: clusters, by: \.identity) {
            while self.clock.uptime() < deadline {
                let record = try? await objects.get(SpecRecord.self, key: SpecRecord(identity).storeKey)
                if documents.contains(where: { record?.isLatest($0.statement) == true }) { break }
                guard (try? await self.clock.sleep(for: .milliseconds(50))) != nil else { return }
            }
        }
    }

    /// A stored cluster, with what its annotation cannot say yet: that its file has changed since it was read.
    package func noting(_ cluster: EtcdCluster) -> EtcdCluster {
        guard self.isFollowing, var note = SpecFileNote(cluster.metadata.annotations[SpecFileNote.annotation]),
            self.folder.unread().contains(note.file)
        else { return cluster }
        note.problem =
            self.folder.writerProblem(of: note.file)
            ?? .init(
                reason: .notRead, message: "\(note.file) has changed, and has not been read yet: try again in a few seconds.")
        var cluster = cluster
        cluster.metadata.annotations[SpecFileNote.annotation] = note.text
        return cluster
    }

    /// Why there is no such object, as far as files are the reason.
    package func refusal(of identity: ResourceIdentity) -> String? {
        guard self.isFollowing else { return nil }
        if let problem = self.problems[identity] { return problem }
        let unplaced = self.folder.unplaced.sorted { $0.key < $1.key }.first?.value.first
        return unplaced.map { "it may be defined in a file that cannot be parsed: \($0)" }
            ?? self.folder.pendingFiles.first.map { "it may be defined in \($0), which is still being written" }
    }

    // MARK: Telling

    private func report<Object: AdmittedResource>(
        _ turn: SpecFileDecision<Object>, of identity: ResourceIdentity, _ documents: [ManifestDocument], was existing: Object?,
        _ objects: ObjectStore
    ) async {
        let file = documents.first?.place ?? ""
        let subject = "\(Object.kind) \(identity.name)"
        self.problems[identity] = turn.problem?.message
        switch turn.deed {
        case .created: self.log.info("\(subject) created", metadata: ["file": "\(file)"])
        case .changed(let fields):
            self.log.info("\(subject) changed", metadata: ["file": "\(file)", "fields": "\(fields.joined(separator: ", "))"])
        case .leftOut:
            self.log.warning(
                """
                \(subject) is not re-created: it was deleted or finished after \(file) was read. To create it, change the \
                file, or run: quorate apply -f \(shellQuoted(documents.first?.file ?? "FILE"))
                """)
        case .lostFile(let path):
            let message =
                "\(subject) is no longer in \(path) or any other watched file, and keeps its last spec. If the file was moved, "
                + "give its new path to quorate run, or add --recursive for a subdirectory."
            self.log.warning("\(message)")
            await self.warn(identity, reason: "SpecFileMissing", message, objects)
        case .nothing, .postponed: break
        }
        guard let problem = turn.problem else {
            self.told[identity] = nil
            return
        }
        // The errors of a document were logged when it was read.
        let isLogged = documents.first.flatMap { self.folder.writerProblem(of: $0.file) } == problem
        if !isLogged, documents.count > 1 || documents.first?.resource != nil { self.tell(identity, problem.message) }
        let before = SpecFileNote(existing?.metadata.annotations[SpecFileNote.annotation])?.problem
        guard existing != nil, before != problem else { return }
        await self.warn(identity, reason: problem.reason.rawValue, problem.message, objects)
    }

    private func warn(_ identity: ResourceIdentity, reason: String, _ message: String, _ objects: ObjectStore) async {
        let event = Event(
            regarding: "\(identity.kind)/\(identity.name)", type: .warning, reason: reason, message: message,
            time: self.clock.now())
        await EventRecorder(objects: objects).record(event, namespace: identity.namespace)
    }

    /// Logs what is wrong, once.
    private func tell(_ identity: ResourceIdentity, _ message: String) {
        guard self.told[identity] != message else { return }
        self.told[identity] = message
        self.log.error("\(message)", metadata: ["object": "\(identity)"])
    }

    /// Deletes the oldest records of objects that neither exist nor stand in a file.
    private func forget(_ objects: ObjectStore) async throws {
        let range = PrefixRange(prefix: SpecRecord.keyPrefix)
        let count = try await objects.client.range(RangeRequest(key: range.start, rangeEnd: range.end, countOnly: true)).count
        guard count > Self.orphanLimit else { return }
        let named = Set(self.folder.documents.map { SpecRecord($0.identity).storeKey })
        var orphans: [SpecRecord] = []
        for record in try await objects.list(SpecRecord.self).items where !named.contains(record.storeKey) {
            let key = ObjectKey.root + record.storeKey.dropFirst(SpecRecord.keyPrefix.count)
            if try await objects.get(RawObject.self, key: key) == nil { orphans.append(record) }
        }
        for record in orphans.sorted(by: { $0.modRevision < $1.modRevision }).dropLast(Self.orphanLimit) {
            try await objects.delete(record)
        }
    }
}
