internal import KubernetesClient
internal import Platform

/// One watch, as a value: which changes it has told, and which lines come next.
struct Watching {
    private let route: Route
    private let labels: LabelSelector
    private let fields: FieldSelector
    /// The last version that it has seen.
    private var version: Int64
    /// Nil without bookmarks.
    private var nextBookmark: Timestamp?
    private let end: Timestamp
    private(set) var isOver = false
    /// What there was at the start, for watches that begin without a version.
    private var first: [Node] = []

    init(_ route: Route, _ query: [String: String], _ server: APIServer) throws(Refusal) {
        self.route = route
        self.labels = try LabelSelector(query["labelSelector"] ?? "")
        self.fields = try FieldSelector(query["fieldSelector"] ?? "")
        let text = query["resourceVersion"] ?? ""
        guard let version = Int64(text.isEmpty ? "0" : text) else { throw .badRequest("Invalid value: \"\(text)\"") }
        // A version of the future is no error: the watch only says nothing until then.
        self.version = version == 0 ? server.table.version : version
        self.end = server.now + .seconds(query["timeoutSeconds"].flatMap { Int64($0) } ?? 1800)
        self.nextBookmark = ["1", "true"].contains(query["allowWatchBookmarks"]) ? server.now + .seconds(60) : nil
        if version == 0 {
            self.first = server.table.all(route.kind.resource, route.namespace).map(\.object)
        } else if version < server.table.compacted {
            throw Self.expired(version, server.table)
        }
    }

    private static func expired(_ version: Int64, _ table: ObjectTable) -> Refusal {
        Refusal(410, "Expired", "too old resource version: \(version) (\(table.compacted))")
    }

    /// What happened since the last call, a line each.
    mutating func lines(_ table: ObjectTable, now: Timestamp) -> [[UInt8]] {
        if self.version < table.compacted {
            self.isOver = true
            return [Self.line("ERROR", Self.expired(self.version, table).document)]
        }
        var lines = self.first.filter { self.selects($0) }.map { Self.line("ADDED", $0) }
        self.first = []
        lines += table.changes(after: self.version).compactMap { self.line(of: $0) }
        self.version = max(self.version, table.version)
        if let time = self.nextBookmark, time <= now {
            self.nextBookmark = now + .seconds(60)
            let kind = self.route.kind.kind
            lines.append(
                Self.line(
                    "BOOKMARK",
                    .mapping([
                        "kind": .string(kind.kind), "apiVersion": .string(kind.apiVersion),
                        "metadata": .mapping(["resourceVersion": .string("\(self.version)"), "creationTimestamp": .null]),
                    ])))
        }
        self.isOver = self.end <= now
        return lines
    }

    private func selects(_ object: Node) -> Bool { self.labels.matches(object.labels) && self.fields.matches(object) }

    private func line(of change: ObjectTable.Change) -> [UInt8]? {
        guard change.key.resource == self.route.kind.resource,
            self.route.namespace == nil || change.key.namespace == self.route.namespace
        else { return nil }
        let before = change.before.flatMap { self.selects($0) ? $0 : nil }
        let after = change.after.flatMap { self.selects($0) ? $0 : nil }
        switch (before, after) {
        case (nil, nil): return nil
        case (nil, let after?): return Self.line("ADDED", after)
        case (_?, let after?): return Self.line("MODIFIED", after)
        // What no longer has the labels is gone for this watch, with the version at which it went.
        case (var before?, nil):
            before.set(.string("\(change.version)"), "metadata", "resourceVersion")
            return Self.line("DELETED", before)
        }
    }

    static func line(_ type: String, _ object: Node) -> [UInt8] {
        Node.mapping(["type": .string(type), "object": object]).json()
    }
}
