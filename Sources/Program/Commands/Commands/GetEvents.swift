internal import ArgumentParser
internal import Client
internal import Platform
internal import Resources

/// `get events`: what happened to objects, the latest last. Their history is not among the kinds of objects that a person
/// makes, so that `get` alone does not list it.
struct EventList {
    /// What they are about: a name, or `KIND/NAME`; nil for all.
    var about: String?
    var since: Timestamp?
    /// Of ``Get``.
    var output: Get.Output?
    var watches = false

    static let words = ["events", "event", "ev"]

    static func isMeant(_ word: String?) -> Bool { word.map { Self.words.contains($0.lowercased()) } ?? false }

    /// One event, in Kubernetes' own form.
    private struct Item {
        var document: Node

        func text(_ path: String...) -> String { path.reduce(self.document as Node?) { $0?[$1] }?.string ?? "" }

        var namespace: String { self.text("metadata", "namespace") }
        var time: Timestamp? { Timestamp(rfc3339: self.text("lastTimestamp")) }
    }

    private func object() throws(ValidationError) -> (kind: String?, name: String)? {
        guard let about else { return nil }
        guard about.contains("/") else { return (nil, about) }
        let object = try ObjectName(about, nil)
        return (object.kind.type.kind, object.name)
    }

    func validate() throws(ValidationError) { _ = try self.object() }

    func run(in context: Context) async throws {
        let place = context.client.namespace.map { "/namespaces/\(PercentEncoding.component($0))" } ?? ""
        var tests: [String] = []
        if let object = try self.object() {
            tests.append("involvedObject.name=\(object.name)")
            if let kind = object.kind { tests.append("involvedObject.kind=\(kind)") }
        }
        let selector = PercentEncoding.component(tests.joined(separator: ","))
        let path = "/api/v1\(place)/events?fieldSelector=\(selector)"
        var list = try await context.client.document(at: path)
        var items = self.items(of: list)
        if items.isEmpty, self.output == nil || self.output == .wide, !self.watches {
            return context.note("No events found; they are kept for an hour.\n")
        }
        try self.show(items, isList: true, hasHead: true, in: context)
        guard self.watches else { return }
        context.endWithReader()
        var last = items.last?.time
        while true {
            let version = list["metadata"]?["resourceVersion"]?.string ?? ""
            try await context.client.watch("\(path)&watch=true&resourceVersion=\(version)") { line in
                let change = try Codec.node(line)
                guard let object = change["object"], change["type"]?.string != "ERROR" else { return false }
                guard ["ADDED", "MODIFIED"].contains(change["type"]?.string) else { return true }
                let item = Item(document: object)
                last = item.time ?? last
                try self.show([item], isList: false, hasHead: false, in: context)
                return true
            }
            // The controller ended the stream: it may be going down, so do not ask again at once.
            try await context.clock.sleep(for: .seconds(1))
            list = try await context.client.document(at: path)
            items = self.items(of: list).filter { item in last.map { (item.time ?? $0) > $0 } ?? true }
            last = items.last?.time ?? last
            if !items.isEmpty { try self.show(items, isList: false, hasHead: false, in: context) }
        }
    }

    private func items(of list: Node) -> [Item] {
        (list["items"]?.sequence ?? []).map { Item(document: $0) }
            .filter { item in self.since.map { (item.time ?? $0) >= $0 } ?? true }
            .sorted { ($0.time ?? .init(seconds: 0), $0.text("reason")) < ($1.time ?? .init(seconds: 0), $1.text("reason")) }
    }

    private func show(_ items: [Item], isList: Bool, hasHead: Bool, in context: Context) throws {
        let list: Node = .mapping(
            Mapping([("apiVersion", "v1"), ("kind", "List"), ("items", .sequence(items.map(\.document)))]))
        switch self.output {
        case .json:
            let documents = isList ? [list] : items.map(\.document)
            context.write(documents.map { $0.jsonText }.joined())
        case .yaml: context.write(items.map { $0.document.yaml() }.joined(separator: "---\n"))
        case .name: context.print(items.map { "event/\($0.text("metadata", "name"))" })
        case .path(let path): context.write(path.text(of: list) + (isList ? "" : "\n"))
        case .wide, nil:
            let lines = self.table(items, in: context).lines(style: context.terminal.style)
            context.print(Array(lines.dropFirst(hasHead ? 0 : 1)))
        }
    }

    private func table(_ items: [Item], in context: Context) -> TextTable {
        var table = TextTable(header: ["LAST SEEN", "TYPE", "REASON", "OBJECT", "MESSAGE"])
        table.rows = items.map { item in
            let count = item.document["count"]?.int ?? 1
            let object = "\(item.text("involvedObject", "kind"))/\(item.text("involvedObject", "name"))".lowercased()
            return [
                .init(Human.age(of: item.time, at: context.now)),
                .init(item.text("type"), item.text("type") == Event.Kind.warning.rawValue ? .yellow : nil),
                .init(item.text("reason")), .init(object),
                .init(item.text("message") + (count > 1 ? " (x\(count))" : "")),
            ]
        }
        guard context.client.namespace == nil, items.contains(where: { $0.namespace != "default" }) else { return table }
        table.header.insert("NAMESPACE", at: 0)
        for (row, item) in items.enumerated() { table.rows[row].insert(.init(item.namespace), at: 0) }
        return table
    }
}
