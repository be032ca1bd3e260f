internal import ArgumentParser
internal import Client
internal import ClusterState
internal import Planning
internal import Platform
internal import Resources

struct Delete: ControllerCommand {
    static let configuration = CommandConfiguration(
        commandName: "delete", abstract: "Delete clusters or other objects, by name or from a file.",
        discussion: """
            Deleting a cluster stops its members. spec.deletionPolicy determines what happens to their data: Retain keeps it, \
            SnapshotThenDelete takes a final snapshot and then removes it, and Delete removes it. The command asks for \
            confirmation unless --approve is given.

            Deleting a cluster during an adoption aborts it: the new members leave the adopted cluster before they stop.

            Deleting an external cluster retires only this host from its backups. They stop unless another host writes them.

            A deleted object is not re-created from a file that `quorate run` watches until that file changes.

            The command waits until the members have stopped and the object is deleted. Ctrl-C and --timeout do not cancel the \
            deletion.

            Examples:
              quorate delete ec orders
              quorate delete ec/orders --approve
              quorate delete ec/orders --approve --no-wait
              quorate delete ec/orders --abandon-adoption
              quorate delete -f orders.yaml
            """)

    @Argument(
        help: "A kind (ec, es, er, ed, eh, or its full name), or KIND/NAME.", completion: .names(.kinds()))
    var kind: String?

    @Argument(help: "The names of the objects, after their kind.", completion: .names(.ofKind))
    var names: [String] = []

    @Option(
        name: [.customShort("f"), .customLong("file")],
        help: ArgumentHelp("Delete the objects in this spec file or directory, or - for standard input.", valueName: "file"),
        completion: .file())
    var files: [String] = []

    @OptionGroup var directories: SpecDirectoryOptions

    @Flag(name: .approveOrYes, help: .skipsConfirmation)
    var yes = false

    @Flag(name: .long, help: "Stop the new members even if they cannot leave the adopted cluster, which may cost its quorum.")
    var abandonAdoption = false

    @Flag(exclusivity: .chooseLast, help: "Wait until the object is deleted.")
    var waiting = WaitFlag.wait

    @Option(name: .long, help: ArgumentHelp("How long to wait, such as 60s or 10m.", valueName: "time"))
    var timeout = Timeout(seconds: 600)

    @OptionGroup var server: ServerOptions

    func validate() throws {
        guard (self.kind == nil) != self.files.isEmpty else {
            throw ValidationError("Specify what to delete: quorate delete ec/NAME, or quorate delete -f FILE.")
        }
        if let kind { _ = try ObjectName.all(kind, self.names) }
    }

    func run(in context: Context) async throws {
        guard let kind else { return try await self.deleteFiles(in: context) }
        let objects = try ObjectName.all(kind, self.names)
        // A misspelled name is reported before anything is deleted.
        for object in objects.dropFirst() { _ = try await context.client.get(object.kind.type, object.name) }
        var departures: [PendingDeletion?] = []
        for object in objects { departures.append(try await self.delete(object.kind.type, object.name, in: context)) }
        try await self.awaitEnd(of: departures.compactMap(\.self), in: context)
    }

    /// Deletes the objects of files, clusters last: what is asked of a cluster goes before it. What is gone already is no
    /// reason to leave the others.
    private func deleteFiles(in context: Context) async throws {
        let read = ManifestFiles.read(self.files, isRecursive: self.directories.isRecursive)
        for warning in read.warnings { context.note("warning: \(warning)\n") }
        guard read.errors.isEmpty else { throw CommandError(.usage, read.errors.joined(separator: "\n")) }
        var isWhole = true
        var departures: [PendingDeletion] = []
        let objects = read.objects(in: context.client.namespace)
        for object in objects.filter({ !($0 is EtcdCluster) }) + objects.filter({ $0 is EtcdCluster }) {
            var context = context
            context.client.namespace = object.metadata.namespace
            let kind: any NamedObject.Type = type(of: object)
            do {
                if let departure = try await self.delete(kind, object.metadata.name, in: context) {
                    departures.append(departure)
                }
            } catch let error as RefusedRequest where error.code == 404 {
                context.note("error: \(object.reference): \(error.message)\n")
                isWhole = false
            }
        }
        try await self.awaitEnd(of: departures, in: context)
        if !isWhole { throw CommandError.quietly(.failed) }
    }

    /// - Returns: What to wait for; nil where nothing is left of the object.
    private func delete<Object: NamedObject>(
        _ type: Object.Type, _ name: String, in context: Context
    ) async throws -> PendingDeletion? {
        let object = try await context.client.get(type, name)
        let file = Self.file(of: object)
        let abandons = self.abandonAdoption && (object as? EtcdCluster)?.status.hasOldMembers == true
        let warning = abandons ? "They stop even if they cannot leave it. It may lose its quorum permanently." : nil
        let meaning = [Self.meaning(of: object), warning, file].compactMap(\.self).joined(separator: "\n")
        if !self.yes {
            guard let ask = context.ask else {
                throw CommandError(
                    .unsafe, "\(meaning)\n  There is no terminal for a confirmation: add --approve to delete without one.")
            }
            let response = ask("\(meaning)\nType the name to confirm: ")
            guard response == name else {
                throw CommandError(.unsafe, "nothing was deleted: you did not type \"\(name)\"")
            }
            // Git may have changed the deletion policy while the prompt was open.
            if let shown = object as? EtcdCluster, try await context.client.get(EtcdCluster.self, name).spec != shown.spec {
                throw CommandError(.unsafe, "nothing was deleted: the spec of \(name) has changed; run the command again")
            }
        }
        if abandons {
            try await context.client.annotate(name, [(AbandonAdoptionRequest.annotation, object.metadata.uid)])
        }
        do {
            try await context.client.delete(object)
        } catch let error as RefusedRequest where error.code == 404 && abandons {
            // A deletion that was waiting has finished already.
        }
        // Without finalizers an object goes at once.
        let isGone = object.metadata.finalizers.isEmpty
        if isGone || self.waiting == .noWait { context.print("\(object.reference) \(isGone ? "deleted" : "is being deleted")") }
        if self.yes, let file { context.note("\(file)\n") }
        return isGone || self.waiting == .noWait ? nil : PendingDeletion(of: object, in: context)
    }

    private func awaitEnd(of departures: [PendingDeletion], in context: Context) async throws {
        let deadline = context.clock.uptime() + self.timeout.duration
        var late: [String] = []
        for departure in departures {
            let name = departure.reference
            switch try await departure.end(by: deadline, in: context) {
            case .gone: context.print("\(name) deleted")
            case .stays(let why): context.print("\(name) is being deleted: \(why)")
            case .going(let what):
                late.append(
                    "\(name) is still being deleted after \(Human.age(self.timeout.duration)): \(what). The deletion "
                        + "continues; to wait for it:  \(departure.waitCommand)"
                )
            }
        }
        if !late.isEmpty { throw CommandError(.failed, late.joined(separator: "\n")) }
    }

    /// What becomes of the file that the object stands in; nil where there is none.
    static func file(of object: some NamedObject) -> String? {
        guard let note = SpecFileNote(object.metadata.annotations[SpecFileNote.annotation]) else { return nil }
        // The API refuses a spec with host files.
        let isProtected = (object as? EtcdCluster)?.spec.external?.hostFiles.isEmpty == false
        return "Its file \(note.file) is kept. \(object.reference) is not re-created until that file changes, or you "
            + (isProtected ? "run quorate protect again." : "run: quorate apply -f \(shellQuoted(note.file))")
    }

    /// What deleting an object does, in a sentence.
    static func meaning(of object: some NamedObject) -> String {
        guard let cluster = object as? EtcdCluster else {
            return "\(object.reference) will be deleted."
        }
        guard cluster.mode.runsMembers else {
            if let writer = cluster.status.backup.writer, writer.isPassive || !writer.standbyHosts.isEmpty {
                return "This will retire this host from the backups of \"\(cluster.metadata.name)\". They stop unless another "
                    + "host writes them: afterwards, run quorate check \(cluster.metadata.name) on one."
            }
            return "This will stop the backups of \"\(cluster.metadata.name)\". The cluster and its existing backups stay."
        }
        let fate =
            switch cluster.spec.deletionPolicy {
            case .retain: "keep their data (deletionPolicy Retain)"
            case .snapshotThenDelete: "take a final snapshot, then delete their data (deletionPolicy SnapshotThenDelete)"
            case .delete: "delete their data permanently (deletionPolicy Delete)"
            }
        if cluster.status.hasOldMembers {
            return "This will abort the adoption: the new members of \"\(cluster.metadata.name)\" leave the adopted cluster. "
                + "It will then stop them and \(fate)."
        }
        let members = Human.count(cluster.status.members.count, "member")
        return "This will stop \(members) of cluster \"\(cluster.metadata.name)\" and \(fate)."
    }
}
