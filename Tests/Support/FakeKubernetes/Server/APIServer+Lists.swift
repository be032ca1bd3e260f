internal import KubernetesClient
internal import Platform

/// What a list has not told yet.
struct Page {
    var items: [Node]
    /// Of the first page: all pages show that moment.
    var version: Int64
}

/// Lists, in pages.
extension APIServer {
    mutating func list(_ route: Route, _ query: [String: String]) throws(Refusal) -> Node {
        let version = query["resourceVersion"] ?? ""
        if let wanted = Int64(version), wanted > self.table.version {
            throw Refusal(
                504, "Timeout", "Too large resource version: \(wanted), current: \(self.table.version)",
                causes: [.init(reason: "ResourceVersionTooLarge", message: "Too large resource version")],
                retryAfter: .seconds(1))
        }
        var page = try self.begun(route, query)
        // From memory, servers give all at once.
        let limit = version == "0" ? 0 : Int(query["limit"] ?? "") ?? 0
        var metadata: Mapping = ["resourceVersion": .string("\(page.version)")]
        if limit > 0, page.items.count > limit {
            let rest = page.items.count - limit
            let token = "\(page.version)-\(self.random.next())"
            self.pages[token] = Page(items: page.items.suffix(rest), version: page.version)
            page.items.removeLast(rest)
            metadata["continue"] = .string(token)
            metadata["remainingItemCount"] = .int(rest)
        }
        return .mapping([
            "kind": .string(route.kind.kind.kind + "List"), "apiVersion": .string(route.kind.kind.apiVersion),
            "metadata": .mapping(metadata), "items": .sequence(page.items),
        ])
    }

    private func begun(_ route: Route, _ query: [String: String]) throws(Refusal) -> Page {
        if let token = query["continue"], !token.isEmpty {
            guard let page = self.pages[token] else {
                throw Refusal(410, "Expired", "The provided continue parameter is too old to display a consistent list result.")
            }
            return page
        }
        let selector = try LabelSelector(query["labelSelector"] ?? "")
        let fields = try FieldSelector(query["fieldSelector"] ?? "")
        var items = self.table.all(route.kind.resource, route.namespace).map(\.object)
        items = items.filter { selector.matches($0.labels) && fields.matches($0) }
        // Elements of lists of built-in kinds do not say what they are.
        if !route.kind.isCustom {
            items = items.map { item in
                var item = item
                item.set(nil, "kind")
                item.set(nil, "apiVersion")
                return item
            }
        }
        return Page(items: items, version: self.table.version)
    }

    /// Forgets the history, and lists that are half told.
    mutating func compact() {
        self.table.compact()
        self.pages = [:]
    }
}
