internal import Platform
internal import Resources

/// What a request does to a resource. Which options it understands depends on it.
enum Verb: String, CaseIterable, Sendable {
    case get, list, watch, create, update, patch, apply, delete
    /// Uses a subresource of our own, such as `plan`.
    case use

    /// Nil where the method is not possible.
    init?(_ request: APIRequest, _ path: ResourcePath) {
        switch (path.subresource, request.method) {
        case (nil, "GET") where path.name == nil: self = request.isWatch ? .watch : .list
        case (nil, "POST") where path.name == nil: self = .create
        case (nil, "GET"), ("status", "GET"), ("scale", "GET"): self = request.isWatch ? .watch : .get
        case (nil, "PUT"), ("status", "PUT"), ("scale", "PUT"): self = .update
        case (nil, "PATCH"), ("status", "PATCH"), ("scale", "PATCH"): self = request.isApply ? .apply : .patch
        case (nil, "DELETE"): self = .delete
        case (nil, _), ("status", _), ("scale", _): return nil
        default: self = .use
        }
    }
}

/// An option in a request's query.
struct QueryOption: Sendable {
    var name: String
    var verbs: [Verb]
    /// What is wrong with a value; nil when nothing is.
    var complaint: @Sendable (String) -> String?

    private init(_ name: String, _ verbs: [Verb], _ complaint: @escaping @Sendable (String) -> String? = { _ in nil }) {
        self.name = name
        self.verbs = verbs
        self.complaint = complaint
    }

    private static let reads: [Verb] = [.get, .list, .watch]
    private static let lists: [Verb] = [.list, .watch]
    private static let writes: [Verb] = [.create, .update, .patch, .apply]

    /// All that is understood.
    static let all: [QueryOption] =
        [
            // These change nothing here: answers are never indented, and take as long as they take.
            QueryOption("pretty", Verb.allCases),
            QueryOption("timeout", Verb.allCases),
            QueryOption("dryRun", Verb.allCases),
            QueryOption("fieldManager", Verb.allCases, managerComplaint),
            QueryOption("includeObject", Verb.allCases, oneOf("None", "Metadata", "Object")),
            QueryOption("watch", Self.reads),
            QueryOption("resourceVersion", Self.reads, number),
            QueryOption("resourceVersionMatch", Self.lists, oneOf("Exact", "NotOlderThan")),
            QueryOption("labelSelector", Self.lists),
            QueryOption("fieldSelector", Self.lists),
            QueryOption("regarding", Self.lists),
            QueryOption("timeoutSeconds", Self.lists, number),
            QueryOption("allowWatchBookmarks", Self.lists),
            QueryOption("sendInitialEvents", [.watch]),
            QueryOption("limit", Self.lists, number),
            QueryOption("continue", [.list]),
            QueryOption("fieldValidation", Self.writes, oneOf("Ignore", "Warn", "Strict")),
            QueryOption("force", [.apply]),
        ] + DeleteOptions.names.map { QueryOption($0, [.delete]) }

    /// Refuses an option of another verb, and a misspelled one such as `dryrun`, since ignoring it would change the outcome.
    /// Other parameters are ignored, as in Kubernetes. An option without a value counts as absent.
    static func check(_ request: APIRequest, _ verb: Verb) throws(StatusError) {
        for (name, value) in request.query.sorted(by: { $0.key < $1.key }) {
            guard let option = self.all.first(where: { $0.name == name && $0.verbs.contains(verb) }) else {
                guard OneTimeRequests.nearest(name, in: self.all.map(\.name)) != nil else { continue }
                let known = self.all.filter { $0.verbs.contains(verb) }.map(\.name).joined(separator: ", ")
                throw .badRequest("\(quoted(name)) is not supported here, and nothing was done: use \(known)")
            }
            if !value.isEmpty, let complaint = option.complaint(value) {
                throw .badRequest("\(name): \(quoted(value)): \(complaint)")
            }
        }
    }
}

private func oneOf(_ words: String...) -> @Sendable (String) -> String? {
    { word in words.contains(word) ? nil : "must be one of \(words.joined(separator: ", "))" }
}

@Sendable private func number(_ text: String) -> String? {
    (Int64(text) ?? -1) >= 0 ? nil : "is not a number"
}

@Sendable private func managerComplaint(_ name: String) -> String? {
    if name.utf8.count > 128 { return "must have at most 128 bytes" }
    let isPrintable = name.unicodeScalars.allSatisfy { $0.properties.generalCategory != .control }
    return isPrintable ? nil : "must be printable"
}

/// How an object is to be deleted: Kubernetes' `DeleteOptions`, in the body or the query.
struct DeleteOptions: Sendable {
    /// The deletion is refused if the object has another one.
    var uid: String?
    var resourceVersion: String?

    fileprivate static let names = [
        "gracePeriodSeconds", "propagationPolicy", "orphanDependents", "ignoreStoreReadErrorWithClusterBreakingPotential",
    ]

    init(_ request: APIRequest) throws(StatusError) {
        let body = request.body.isEmpty ? .null : try request.document()
        guard var options = body.isNull ? [:] : body.mapping else { throw .badRequest("the body must be DeleteOptions") }
        for name in Self.names {
            guard let text = request.query[name], !text.isEmpty, options[name] == nil else { continue }
            if let number = Int64(text) {
                options[name] = .int(number)
            } else {
                options[name] = ["true", "false"].contains(text) ? .bool(text == "true") : .string(text)
            }
        }
        for option in options.entries where !option.value.isNull { try self.read(option.key, option.value) }
        if options["orphanDependents"]?.isNull == false, options["propagationPolicy"]?.isNull == false {
            throw .badRequest("orphanDependents and propagationPolicy cannot be combined")
        }
    }

    private mutating func read(_ name: String, _ value: Node) throws(StatusError) {
        switch name {
        // What a dry run is, `APIRequest` knows.
        case "apiVersion", "dryRun": return
        case "kind" where value.string == "DeleteOptions": return
        // As for all custom resources: it concerns pods. How long a member has to end is the controller's part.
        case "gracePeriodSeconds" where (value.int ?? -1) >= 0: return
        case "propagationPolicy" where value.string == "Background" || value.string == "Foreground": return
        case "propagationPolicy" where value.string == "Orphan", "orphanDependents" where value.bool == true:
            throw .badRequest(
                "\(name): dependents cannot be orphaned, and nothing was done: spec.deletionPolicy determines what "
                    + "happens to a cluster's data"
            )
        case "orphanDependents" where value.bool == false: return
        case "ignoreStoreReadErrorWithClusterBreakingPotential" where value.bool == false: return
        case "preconditions": try self.read(preconditions: value)
        default:
            let text = String(decoding: value.json(), as: UTF8.self)
            throw .badRequest("\(name): \(text) is not supported in DeleteOptions, and nothing was done")
        }
    }

    private mutating func read(preconditions: Node) throws(StatusError) {
        guard let conditions = preconditions.mapping else { throw .badRequest("preconditions must be an object") }
        for condition in conditions.entries where !condition.value.isNull {
            guard let text = condition.value.string else {
                throw .badRequest("preconditions.\(condition.key) must be a string")
            }
            switch condition.key {
            case "uid": self.uid = text
            case "resourceVersion": self.resourceVersion = text
            default: throw .badRequest("preconditions.\(condition.key) is not supported, and nothing was done")
            }
        }
    }
}

/// What becomes of fields that nobody knows (`fieldValidation`). Those of the spec are refused when the object is read; here it
/// is about those of the metadata, which would be lost without a word.
enum FieldValidation {
    /// Known to Kubernetes, and of no use here.
    private static let foreign: Set = ["generateName", "deletionGracePeriodSeconds", "clusterName"]

    /// - Returns: What to say beside the answer.
    static func warning(_ request: APIRequest, _ verb: Verb, _ schema: ResourceSchema?) throws(StatusError) -> String? {
        let mode = request.query["fieldValidation"] ?? ""
        guard [.create, .update, .patch, .apply].contains(verb), mode != "Ignore",
            let known = schema?.schema["properties"]?["metadata"]?["properties"]?.mapping,
            let fields = try? request.document()["metadata"]?.mapping
        else { return nil }
        let unknown = fields.keys.filter { known[$0] == nil && !self.foreign.contains($0) }
        if unknown.isEmpty { return nil }
        let text = unknown.map { "unknown field \(quoted("metadata.\($0)"))" }.joined(separator: ", ")
        if mode == "Strict" { throw .badRequest("strict decoding error: \(text)") }
        return text
    }
}

extension APIRequest {
    /// Whether an option is chosen, as Kubernetes reads it: `false` and `0` say no, anything else yes.
    func flag(_ name: String) -> Bool {
        guard let text = self.query[name]?.lowercased() else { return false }
        return text != "false" && text != "0"
    }

    /// Who changes something: the name in the query, or that of the client's program.
    func manager(_ operation: ManagedFields.Manager.Operation, subresource: String = "") -> ManagedFields.Manager {
        var name = self.query["fieldManager"] ?? ""
        if name.isEmpty {
            let program = self.userAgent.unicodeScalars.prefix { $0 != "/" }
            let printable = program.filter { $0.properties.generalCategory != .control }.prefix(32)
            name = String(String.UnicodeScalarView(printable))
        }
        return ManagedFields.Manager(name: name.isEmpty ? "unknown" : name, operation: operation, subresource: subresource)
    }
}
