internal import Platform

/// One request, apart from how it came.
struct APIRequest: Sendable {
    /// In upper case.
    var method: String
    /// As it came, for messages.
    var target: String
    /// The decoded parts of the path.
    var path: [String]
    var query: [String: String]
    /// The header fields that count here; empty when missing.
    var accept: String
    var contentType: String
    var userAgent: String
    var body: [UInt8]

    /// - Parameter target: Path and query, percent-encoded.
    init(
        method: String, target: String, accept: String = "", contentType: String = "", userAgent: String = "",
        body: [UInt8] = []
    ) throws(StatusError) {
        let parts = target.utf8.split(separator: UInt8(ascii: "?"), maxSplits: 1, omittingEmptySubsequences: false)
        self.method = method
        self.target = target
        self.path = []
        for part in parts[0].split(separator: UInt8(ascii: "/")) {
            self.path.append(try Self.decode(part, plusIsSpace: false))
        }
        self.query = [:]
        for item in parts.dropFirst().joined().split(separator: UInt8(ascii: "&")) {
            let pair = item.split(separator: UInt8(ascii: "="), maxSplits: 1, omittingEmptySubsequences: false)
            let name = try Self.decode(pair[0], plusIsSpace: true)
            guard self.query[name] == nil else { throw .badRequest("\(quoted(name)) is given twice") }
            self.query[name] = pair.count > 1 ? try Self.decode(pair[1], plusIsSpace: true) : ""
        }
        if let text = self.query["dryRun"], text != "All" { throw Self.unknownDryRun(text) }
        self.accept = accept
        self.contentType = contentType
        self.userAgent = userAgent
        self.body = body
    }

    /// Whether the answer is to be a table, which is what `kubectl get` prints.
    var wantsTable: Bool { self.accept.contains("as=Table") }

    var isWatch: Bool { self.flag("watch") }

    /// Whether a patch is Kubernetes' server-side apply.
    var isApply: Bool { self.contentType.lowercased().hasPrefix("application/apply-patch") }

    /// Whether nothing is to be changed. Kubernetes' clients say so in the query; for deletions `kubectl` does in the body. A
    /// body that says anything else there is refused: whoever wrote it did not want the real thing.
    func isDryRun() throws(StatusError) -> Bool {
        let isInQuery = self.query["dryRun"] != nil
        guard !self.body.isEmpty, self.method != "GET", let said = try self.document()["dryRun"], !said.isNull else {
            return isInQuery
        }
        let words = said.sequence ?? [said]
        if let other = words.first(where: { $0.string != "All" }) {
            throw Self.unknownDryRun(other.string ?? String(decoding: other.json(), as: UTF8.self))
        }
        return isInQuery || !words.isEmpty
    }

    private static func unknownDryRun(_ text: String) -> StatusError {
        .badRequest("dryRun: \(quoted(text)) is not supported, and nothing was done: it must be All")
    }

    func number(_ name: String) throws(StatusError) -> Int64? {
        guard let text = self.query[name], !text.isEmpty else { return nil }
        guard let number = Int64(text), number >= 0 else { throw .badRequest("\(name): \(quoted(text)) is not a number") }
        return number
    }

    /// The body as a document.
    func document() throws(StatusError) -> Node {
        let type = self.contentType.lowercased().prefix { $0 != ";" && $0 != " " }
        do throws(YAMLError) {
            switch type {
            case "", "application/json", "application/merge-patch+json", "application/json-patch+json":
                return try Node.read(json: self.body)
            case "application/yaml", "application/apply-patch+yaml": return try Self.yaml(self.body)
            default: break
            }
        } catch {
            throw .badRequest("the body cannot be read: \(error)")
        }
        let types =
            "application/json, application/yaml, application/merge-patch+json, application/json-patch+json, "
            + "application/apply-patch+yaml"
        throw StatusError(415, "UnsupportedMediaType", "\(quoted(String(type))) is not supported here: use one of \(types)")
    }

    /// The body as a change of what is stored.
    func patch() throws(StatusError) -> Patch {
        if self.contentType.lowercased().hasPrefix("application/json-patch") { return .json(try JSONPatch(self.document())) }
        return .merge(try self.partialDocument())
    }

    /// The body as a merge patch, or as what is applied.
    func partialDocument() throws(StatusError) -> Node {
        guard !self.contentType.isEmpty, !self.contentType.hasPrefix("application/json") else {
            throw StatusError(415, "UnsupportedMediaType", "send a patch as application/merge-patch+json")
        }
        let patch = try self.document()
        guard patch.mapping != nil else { throw .badRequest("a patch must be an object") }
        return patch
    }

    private static func yaml(_ bytes: [UInt8]) throws(YAMLError) -> Node {
        let documents = Node.read(yaml: bytes)
        if let error = documents.lazy.flatMap(\.errors).first { throw error }
        guard documents.count == 1, let root = documents[0].root else {
            throw YAMLError(mark: Mark(line: 1, column: 1), message: "must be one document")
        }
        return root
    }

    private static func decode(_ text: some Collection<UInt8>, plusIsSpace: Bool) throws(StatusError) -> String {
        let (bytes, isValid) = PercentEncoding.decode(text, plusIsSpace: plusIsSpace)
        guard isValid else { throw .badRequest("the URL has a % that is not followed by two hexadecimal digits") }
        guard let text = String(validating: bytes, as: UTF8.self) else { throw .badRequest("the URL is not UTF-8") }
        return text
    }
}
