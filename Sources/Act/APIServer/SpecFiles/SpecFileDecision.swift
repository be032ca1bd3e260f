internal import ClusterState
internal import Platform
internal import Resources

/// Decides what to do with one object after its spec files were read. Pure: the caller stores the record together with the
/// object.
struct SpecFileDecision<Object: AdmittedResource> {
    /// All that the decision depends on.
    struct Question {
        var existing: Object?
        var record: SpecRecord
        /// Of all files, those that are about the object.
        var documents: [ManifestDocument]
        var machine: String
        /// Whether the files are only to be known: an earlier version may have followed them already.
        var isNoted: Bool
        var now: Timestamp
        var uid: String
        /// Why the new object cannot be where it wants to be.
        var refusal: SpecErrors?
        /// Whether a file that is still being written may have the object.
        var mayBePending = false
        /// Set if the writer of the object's file is overdue.
        var writerProblem: SpecFileNote.Problem?
        /// The object's documents when the controller started.
        var initialDocuments: [ManifestDocument] = []
    }

    enum Action: Hashable {
        case nothing
        case created
        /// The fields that the file says otherwise than before.
        case changed([String])
        /// There is no such object, and the file is no reason to make one.
        case leftOut
        /// The object is being deleted: the new one is made when it is gone.
        case postponed
        /// The object was in this file, and is in no watched file now.
        case lostFile(String)
    }

    var record: SpecRecord
    var object: Object?
    var problem: SpecFileNote.Problem?
    var deed = Action.nothing

    static func decide(_ question: Question) -> SpecFileDecision {
        var turn = SpecFileDecision(record: question.record, object: question.existing)
        guard let first = question.documents.first else {
            guard var note = SpecFileNote(question.existing?.metadata.annotations[SpecFileNote.annotation]) else { return turn }
            turn.problem = question.writerProblem
            note.problem = turn.problem ?? note.problem
            turn.object?.metadata.annotations[SpecFileNote.annotation] = question.mayBePending ? note.text : nil
            // The file of a finished request is expected to go away.
            if !question.mayBePending, !Object.isOrder { turn.deed = .lostFile(note.file) }
            return turn
        }
        let (document, problem) = self.choose(question)
        if let document {
            turn.follow(document, question)
        } else if question.isNoted {
            // An earlier version followed them both. What it did is not done again when one of them goes.
            for document in question.documents where document.resource != nil {
                _ = turn.record.hear(document.statement, in: document.file, on: question.machine, isNoted: true)
            }
        }
        turn.problem = question.writerProblem ?? turn.problem ?? problem
        turn.annotate(document ?? first)
        return turn
    }

    // MARK: Which file counts

    private static func choose(_ question: Question) -> (ManifestDocument?, SpecFileNote.Problem?) {
        let documents = question.documents
        guard documents.count > 1 else {
            return documents[0].resource == nil
                ? (nil, self.rejected(documents[0].errors.map(\.description))) : (documents[0], nil)
        }
        let places = documents.map(\.place).joined(separator: " and ")
        let subject = "\(documents[0].identity) is in \(places)"
        // People copy a spec before they change it. The copy says nothing that the spec did not say before.
        let file = question.record.word(of: question.machine)?.file
        let own = documents.filter { $0.file == file }
        let others = documents.filter { $0.file != file }
        if own.count == 1, own[0].resource != nil,
            others.allSatisfy({ $0.resource != nil && question.record.knows($0.statement) })
        {
            let message =
                "\(subject). Only \(own[0].file) is used, since the other is an earlier version of it: "
                + "remove the copy, or move it elsewhere."
            return (own[0], SpecFileNote.Problem(reason: .duplicate, message: message))
        }
        let message = "\(subject). Neither is used, and nothing changes: keep one of them."
        return (nil, SpecFileNote.Problem(reason: .duplicate, message: message))
    }

    // MARK: Following it

    private mutating func follow(_ document: ManifestDocument, _ question: Question) {
        let says = document.statement
        // A first takeover only records the file. Record it as it was at the start, so that an edit since then is applied.
        if self.record.word(of: question.machine) == nil, !self.record.statements.isEmpty, !self.record.knows(says),
            let initial = question.initialDocuments.first(where: { $0.file == document.file }), initial.statement != says
        {
            _ = self.record.hear(initial.statement, in: document.file, on: question.machine, isNoted: true)
        }
        let isRefusedAlready = self.record.word(of: question.machine)?.refused == says
        let isOldOrder = Object.isOrder && self.record.knows(order: says)
        var heard = self.record
        let verdict = heard.hear(says, in: document.file, on: question.machine, isNoted: question.isNoted)
        guard case .news(let before) = verdict else {
            if question.existing == nil, heard != self.record { self.deed = .leftOut }
            self.record = heard
            return
        }
        guard let existing = question.existing else {
            // What was refused was meant for an object that somebody has deleted since. An order counts once.
            guard !isRefusedAlready, !isOldOrder else {
                self.record = heard
                self.deed = .leftOut
                return
            }
            return self.create(document, heard, question)
        }
        guard existing.metadata.deletionTimestamp == nil else {
            self.deed = .postponed
            return
        }
        do {
            if let refusal = question.refusal { throw refusal }
            let wanted = try Object(document: says.changing(existing.document, since: before), file: "")
                .withRestoreSource(of: document)
            let object = try Admission.replace(existing, with: before == nil ? wanted.keepingStore(of: existing) : wanted)
            self.deed = object == existing ? .nothing : .changed(says.changes(since: before))
            self.record = heard
            self.object = object
        } catch {
            self.problem = Self.rejected(error, document)
            // An order that was refused must not be carried out on another day.
            if Object.isOrder { self.record = heard } else { self.record.refuse(says, in: document.file, on: question.machine) }
        }
    }

    private mutating func create(_ document: ManifestDocument, _ heard: SpecRecord, _ question: Question) {
        guard let desired = document.resource?.value as? Object else { return }
        if let refusal = question.refusal {
            self.problem = Self.rejected(refusal, document)
            if Object.isOrder { self.record = heard }
            return
        }
        self.object = Admission.create(desired, now: question.now, uid: question.uid)
        self.record = heard
        self.deed = .created
    }

    // MARK: Telling

    private static func rejected(
        _ errors: [String], _ end: String = "Nothing is changed until the file is fixed."
    ) -> SpecFileNote.Problem {
        SpecFileNote.Problem(reason: .specRejected, message: refusalMessage(errors, consequence: end))
    }

    /// Errors of a change that was refused name fields; the file says where those are.
    private static func rejected(_ error: any Error, _ document: ManifestDocument) -> SpecFileNote.Problem {
        let errors: [SpecError]
        switch error {
        case let refused as SpecErrors: errors = refused.errors
        case AdmissionError.invalid(let refused): errors = refused.errors
        default: return self.rejected(["\(document.place): \(error)"])
        }
        let note = SpecFileNote(file: document.file, line: document.line, lines: document.lines)
        let texts = errors.map { "\(note.file):\(note.line(of: $0.path)): \($0.path): \($0.message)" }
        return Object.isOrder ? self.rejected(texts, "Nothing is done; a new request needs a new name.") : self.rejected(texts)
    }

    private mutating func annotate(_ document: ManifestDocument) {
        guard self.object != nil else { return }
        var note = SpecFileNote(file: document.file, line: document.line, problem: self.problem)
        if Object.self == EtcdCluster.self, document.resource != nil {
            note.spec = document.statement.spec
            note.pins = document.resource.map { PinRequest(in: $0.metadata).pinned } ?? []
            note.lines = document.lines.filter { $0.key.hasPrefix("spec.") }
        }
        self.object?.metadata.annotations[SpecFileNote.annotation] = note.text
    }
}

extension AdmittedResource {
    /// Whether it asks for something to be done once.
    static var isOrder: Bool { Self.self == EtcdSnapshot.self || Self.self == EtcdRestore.self }

    /// A restore takes its cluster and source from the file as a whole, and not only the fields that changed. Otherwise, after
    /// an edit that was refused or made through the API, the file would approve a restore that it does not describe.
    fileprivate func withRestoreSource(of document: ManifestDocument) -> Self {
        guard var restore = self as? EtcdRestore, case .restore(let stated)? = document.resource else { return self }
        restore.spec.clusterRef = stated.spec.clusterRef
        restore.spec.source = stated.spec.source
        return restore as? Self ?? self
    }

    /// A cluster that was recovered from a copy of its backup store stays with the copy when its spec file is first read: the
    /// file still names the original store.
    fileprivate func keepingStore(of existing: Self) -> Self {
        guard var cluster = self as? EtcdCluster, let existing = existing as? EtcdCluster, let backup = existing.spec.backup,
            RecoveredStore.isUsed(by: existing)
        else { return self }
        cluster.spec.backup?.store = backup.store
        // That store may be one of the file's copies.
        let names = Set(backup.copies.map(\.name))
        cluster.spec.backup?.copies.removeAll { !names.contains($0.name) }
        return cluster as? Self ?? self
    }
}
