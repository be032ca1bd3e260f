internal import ArgumentParser
internal import Client
internal import Platform
internal import Resources

struct Get: ControllerCommand {
    static let configuration = CommandConfiguration(
        commandName: "get", abstract: "List clusters, snapshots, restores, drills, hosts or events.",
        discussion: """
            Kinds: ec (etcdclusters), es (etcdsnapshots), er (etcdrestores), ed (etcddrills), eh (etcdhosts) and events. \
            Without a kind, all objects are listed. Events are kept for an hour, and listed with the latest last.

            Examples:
              quorate get
              quorate get ec
              quorate get ec,es
              quorate get ec/orders
              quorate get ec orders -o yaml
              quorate get es -o wide
              quorate get ec -l team=shop
              quorate get ec -o name
              quorate get ec orders -o jsonpath='{.status.phase}'
              quorate get ec --watch
              quorate get events orders --since 10m
            """)

    enum Output: Sendable, Hashable {
        case wide, yaml, json, name
        case path(ValuePath)

        static let words = ["name", "wide", "yaml", "json", "jsonpath="]

        static func read(_ word: String) throws -> Output {
            switch word {
            case "wide": return .wide
            case "yaml": return .yaml
            case "json": return .json
            case "name": return .name
            case _ where word.hasPrefix("jsonpath="): return .path(try ValuePath(String(word.dropFirst(9))))
            default:
                let near = OneTimeRequests.nearest(word, in: Self.words).map { "did you mean \($0)?" }
                throw ValidationError(near ?? "use name, wide, yaml, json or jsonpath={.status.phase}")
            }
        }
    }

    @Argument(
        help: "A kind (ec, es, er, ed, eh, events, or its full name), several kinds with commas, or KIND/NAME.",
        completion: .names(.kinds(and: EventList.words)))
    var kind: String?

    @Argument(help: "The names of objects. Without any, all are listed.", completion: .names(.ofKind))
    var names: [String] = []

    @Option(name: [.customShort("l"), .long], help: "List only objects with these labels, such as team=shop,tier!=test.")
    var selector: String?

    @Option(
        name: [.short, .long],
        help: ArgumentHelp(
            "name, wide, yaml, json, or jsonpath=TEXT with paths in braces, such as {.items[*].metadata.name}.",
            valueName: "format"),
        completion: .list(Output.words), transform: Output.read)
    var output: Output?

    @Flag(name: [.short, .long], help: "Watch for changes until Ctrl-C.")
    var watch = false

    @Flag(name: .long, help: "Omit table headers.")
    var noHeaders = false

    @Flag(name: [.customShort("A"), .long], help: "List the objects of all namespaces.")
    var allNamespaces = false

    @Option(
        name: .long,
        help: ArgumentHelp("For events: only those since a time, or since a duration ago, such as 10m.", valueName: "time"),
        transform: { try TimeSpan.moment($0, now: SystemClock().now()) })
    var since: Timestamp?

    @OptionGroup var server: ServerOptions

    fileprivate var name: String? { self.names.first }

    /// The objects that are named, if there are several.
    private func several() throws -> [ObjectName]? {
        guard let kind, self.names.count > 1 || kind.contains("/") && self.name?.contains("/") == true else { return nil }
        return try ObjectName.all(kind, self.names)
    }

    /// Nil where objects are asked for.
    private var events: EventList? {
        guard EventList.isMeant(self.kind) else { return nil }
        return EventList(about: self.name, since: self.since, output: self.output, watches: self.watch)
    }

    func validate() throws {
        if let events {
            guard self.names.count <= 1, self.selector == nil else {
                throw ValidationError("Events are listed for one object, or for all: quorate get events orders")
            }
            return try events.validate()
        }
        guard self.since == nil else {
            throw ValidationError("--since is for events: quorate get events --since 10m")
        }
        if try self.several() != nil {
            guard self.watch || self.allNamespaces || self.selector != nil else { return }
            throw ValidationError("--watch, -A and -l cannot be combined with several names.")
        }
        let target = try ObjectTarget(self.kind, self.name)
        guard self.selector == nil || target.name == nil else { throw ValidationError("Give either a name or -l, not both.") }
        guard !self.watch || target.kinds.count == 1 else {
            throw ValidationError("--watch takes one kind, as in: quorate get ec --watch")
        }
        guard !self.allNamespaces || target.name == nil && !self.watch else {
            throw ValidationError("-A cannot be combined with a name or --watch: select a namespace with -n instead.")
        }
    }

    func run(in context: Context) async throws {
        var (command, context) = (self, context)
        if self.allNamespaces { context.client.namespace = nil }
        if let events { return try await events.run(in: context) }
        context.client.selector = self.selector
        if let objects = try self.several() {
            let kinds = ResourceKind.allCases.filter { kind in objects.contains { $0.kind == kind } }
            return try await self.show(kinds, named: objects, in: context)
        }
        let target = try ObjectTarget(self.kind, self.name)
        command.names = target.name.map { [$0] } ?? []
        if target.kinds.count == 1 { return try await command.show(target.kinds[0].type, in: context) }
        try await command.show(target.kinds, in: context)
    }

    private func show<Object: NamedObject>(_ type: Object.Type, in context: Context) async throws {
        if self.watch { return try await Watching(command: self, context: context).follow(type) }
        if let name = self.name {
            return context.write(try self.text(of: [await context.client.get(type, name)], isList: false, in: context))
        }
        let list = try await context.client.list(type)
        if list.items.isEmpty, self.output == nil || self.output == .wide {
            return context.note("No \(type.plural) found.\n")
        }
        context.write(try self.text(of: list.items, isList: true, in: context))
    }

    /// Several kinds, those without objects left out. Names in tables have their kind before them.
    private func show(_ kinds: [ResourceKind], named: [ObjectName]? = nil, in context: Context) async throws {
        var (objects, tables): ([any NamedObject], [TextTable]) = ([], [])
        func add<Object: NamedObject>(_ type: Object.Type, _ kind: ResourceKind) async throws {
            let names = named?.filter { $0.kind == kind }.map(\.name) ?? self.names
            var items = names.isEmpty ? try await context.client.list(type).items : []
            for name in names { items.append(try await context.client.get(type, name)) }
            guard !items.isEmpty else { return }
            objects += items
            tables.append(self.table(items, prefix: kinds.count > 1 ? "\(type.shortName)/" : "", in: context))
        }
        for kind in kinds { try await add(kind.type, kind) }
        switch self.output {
        case .json: context.write(Codec.list(objects).jsonText)
        case .yaml: context.write(objects.map { $0.yaml() }.joined(separator: "---\n"))
        case .name: context.print(objects.map { $0.reference })
        case .path(let path): context.write(path.text(of: Codec.list(objects)))
        case .wide, nil:
            if objects.isEmpty { return context.note("No objects found.\n") }
            for (index, table) in tables.enumerated() {
                context.print((index > 0 && !self.noHeaders ? [""] : []) + self.lines(table, in: context))
            }
        }
    }

    private func lines(_ table: TextTable, in context: Context) -> [String] {
        Array(table.lines(style: context.terminal.style).dropFirst(self.noHeaders ? 1 : 0))
    }

    /// Of all namespaces, each object's is shown where they are not all in `default`.
    private func table<Object: NamedObject>(_ objects: [Object], prefix: String = "", in context: Context) -> TextTable {
        var table = Columns.table(Object.rows, of: objects, now: context.now, wide: self.output == .wide)
        for row in table.rows.indices { table.rows[row][0].text = prefix + table.rows[row][0].text }
        guard self.allNamespaces, objects.contains(where: { $0.metadata.namespace != "default" }) else { return table }
        table.header.insert("NAMESPACE", at: 0)
        for (row, object) in objects.enumerated() { table.rows[row].insert(.init(object.metadata.namespace), at: 0) }
        return table
    }

    /// Objects in the form asked for.
    func text<Object: NamedObject>(of objects: [Object], isList: Bool, in context: Context) throws -> String {
        switch self.output {
        case .json: return isList ? Codec.list(objects).jsonText : objects.map { $0.document.jsonText }.joined()
        case .yaml: return objects.map { $0.yaml() }.joined(separator: "---\n")
        case .name: return objects.map { "\($0.reference)\n" }.joined()
        case .path(let path):
            // As kubectl, without an end of line; but changes that are followed have one each.
            if isList { return path.text(of: Codec.list(objects)) }
            return objects.map { path.text(of: $0.document) + (self.watch ? "\n" : "") }.joined()
        case .wide, nil:
            return self.lines(self.table(objects, in: context), in: context).map { "\($0)\n" }.joined()
        }
    }
}

/// `get --watch`: the table is drawn again in place on a terminal; elsewhere, and in the background, each change is
/// a line more.
private struct Watching {
    var command: Get
    var context: Context

    func follow<Object: NamedObject>(_ type: Object.Type) async throws {
        self.context.endWithReader()
        var screen = Screen()
        var isFirst = true
        while true {
            var list = try await self.context.client.list(type)
            list.items.removeAll { !self.concerns($0) }
            if let name = self.command.name, list.items.isEmpty, isFirst {
                throw CommandError(.failed, "\(type.plural) \"\(name)\" not found")
            }
            var known = Dictionary(list.items.map { ($0.metadata.name, $0) }) { $1 }
            try self.show(known, changed: list.items, isFirst: isFirst, on: &screen)
            isFirst = false
            try await self.context.client.watch(type, after: list.resourceVersion) { event in
                switch event {
                case .present(let object) where self.concerns(object):
                    known[object.metadata.name] = object
                    try self.show(known, changed: [object], isFirst: false, on: &screen)
                case .deleted(let object) where self.concerns(object):
                    known[object.metadata.name] = nil
                    try self.show(known, changed: [], isFirst: false, on: &screen)
                case .failed: return false
                default: break
                }
                return true
            }
            // The controller ended the stream: it may be going down, so do not ask again at once.
            try await self.context.clock.sleep(for: .seconds(1))
        }
    }

    private func concerns(_ object: some NamedObject) -> Bool {
        self.command.name == nil || object.metadata.name == self.command.name
    }

    private func show<Object: NamedObject>(
        _ known: [String: Object], changed: [Object], isFirst: Bool, on screen: inout Screen
    ) throws {
        let isTable = self.command.output == nil || self.command.output == .wide
        if isTable, self.context.terminal.isTerminal, Terminal.isInForeground() {
            let terminal = Terminal.standardOutput()
            let objects = known.sorted { $0.key < $1.key }.map(\.value)
            let table = Columns.table(Object.rows, of: objects, now: self.context.now, wide: self.command.output == .wide)
            let draw = self.context.draw ?? self.context.write
            return draw(screen.redraw(table.fitted(to: terminal.width).lines(style: terminal.style, width: terminal.width)))
        }
        // Whatever is written from here on must not be drawn over later.
        screen = Screen()
        guard isTable else {
            if !changed.isEmpty { self.context.write(try self.command.text(of: changed, isList: false, in: self.context)) }
            return
        }
        let table = Columns.table(Object.rows, of: changed, now: self.context.now, wide: self.command.output == .wide)
        self.context.print(Array(table.lines().dropFirst(isFirst && !self.command.noHeaders ? 0 : 1)))
    }
}
