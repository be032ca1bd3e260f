internal import ArgumentParser
internal import Domain
internal import Platform
internal import Rendering
internal import Resources

struct Delete: ControllerCommand {
    static let configuration = CommandConfiguration(
        abstract: "Delete a cluster or another object, or all objects in a file.",
        discussion: """
            Deleting a cluster stops its members. spec.deletionPolicy decides about their data: Retain keeps it, \
            SnapshotThenDelete takes a last snapshot and then removes it, Delete removes it. The command asks first, unless \
            --yes is given. An object that stands in a file of `quorate run` does not come back by itself: only once that file \
            says something else.

            The command waits until the members have ended and the object is gone. Breaking it off, or --timeout, does not end \
            the deletion.

            Examples:
              quorate delete ec orders
              quorate delete ec/orders --yes
              quorate delete ec/orders --yes --wait=false
              quorate delete -f orders.yaml
            """)

    @Argument(
        help: "ec, es, er, ed or eh, or a longer name of the same; or one object as ec/orders.", completion: .names(.kinds()))
    var kind: String?

    @Argument(help: "The names of the objects, after their kind.", completion: .names(.ofKind))
    var names: [String] = []

    @Option(
        name: [.customShort("f"), .customLong("file")],
        help: ArgumentHelp("Delete the objects in this file or directory of specs; - is standard input.", valueName: "file"),
        completion: .file())
    var files: [String] = []

    @Flag(name: [.short, .long], help: "Do not ask.")
    var yes = false

    @Option(
        name: .long, help: ArgumentHelp("Whether to wait until it is gone; --wait=false does not.", valueName: "true|false"))
    var wait = true

    @Option(name: .long, help: ArgumentHelp("How long to wait, such as 60s or 10m.", valueName: "time"))
    var timeout = Timeout(seconds: 600)

    @OptionGroup var server: ServerOptions

    func validate() throws {
        guard (self.kind == nil) != self.files.isEmpty else {
            throw ValidationError("Say what to delete: quorate delete ec/NAME, or quorate delete -f FILE.")
        }
        if let kind { _ = try ObjectName.all(kind, self.names) }
    }

    func run(in context: Context) async throws {
        guard let kind else { return try await self.deleteFiles(in: context) }
        let objects = try ObjectName.all(kind, self.names)
        // A misspelled name is reported before anything is deleted.
        for object in objects.dropFirst() { _ = try await context.client.get(object.kind, object.name) }
        var departures: [PendingDeletion?] = []
        for object in objects { departures.append(try await self.delete(object.kind.type, object.name, in: context)) }
        try await self.awaitEnd(of: departures.compactMap(\.self), in: context)
    }

    /// Deletes the objects of files, clusters last: what is asked of a cluster goes before it. What is gone already is no
    /// reason to leave the others.
    private func deleteFiles(in context: Context) async throws {
        let read = ManifestFiles.read(self.files)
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
        let meaning = ([Self.meaning(of: object)] + [file].compactMap(\.self)).joined(separator: "\n")
        if !self.yes {
            guard let ask = context.ask else {
                throw CommandError(.unsafe, "\(meaning)\n  There is no terminal to ask on: --yes deletes without asking.")
            }
            let response = ask("\(meaning)\nType the name to go on: ")
            guard response == name else {
                throw CommandError(.unsafe, "nothing was deleted: that was not \"\(name)\"")
            }
        }
        try await context.client.delete(object)
        // Without finalizers an object goes at once.
        let isGone = object.metadata.finalizers.isEmpty
        if isGone || !self.wait { context.print("\(object.reference) \(isGone ? "deleted" : "is being deleted")") }
        if self.yes, let file { context.note("\(file)\n") }
        return isGone || !self.wait ? nil : PendingDeletion(of: object, in: context)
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
        return "Its file \(note.file) stays. \(object.reference) does not come back by itself until that file changes; "
            + "quorate apply -f \(note.file) makes it again."
    }

    /// What deleting an object does, in a sentence.
    static func meaning(of object: some NamedObject) -> String {
        guard let cluster = object as? EtcdCluster else {
            return "\(object.reference) will be deleted."
        }
        let fate =
            switch cluster.spec.deletionPolicy {
            case .retain: "keep their data (deletionPolicy Retain)"
            case .snapshotThenDelete: "take a last snapshot, then delete their data (deletionPolicy SnapshotThenDelete)"
            case .delete: "delete their data for good (deletionPolicy Delete)"
            }
        let members = Human.count(cluster.status.members.count, "member")
        return "This will stop \(members) of cluster \"\(cluster.metadata.name)\" and \(fate)."
    }
}
