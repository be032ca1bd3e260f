internal import Platform
internal import Resources
internal import StateStore

/// Why a request failed, in Kubernetes' form (`Status` of `v1`).
struct StatusError: Error, Hashable {
    /// The HTTP status.
    var code: Int
    /// One word in CamelCase, from Kubernetes' list.
    var reason: String
    var message: String
    /// The object concerned.
    var kind: String?
    var name: String?
    /// Everything that is wrong with it.
    var causes: [SpecError] = []
    /// What kind of causes they are, from Kubernetes' list.
    var causeType = "FieldValueInvalid"

    init(_ code: Int, _ reason: String, _ message: String) {
        self.code = code
        self.reason = reason
        self.message = message
    }

    private static let alreadyExists = "AlreadyExists"

    /// Whether the name is taken. Other conflicts have the same code.
    var isAlreadyExisting: Bool { self.reason == Self.alreadyExists }

    static func badRequest(_ message: String) -> StatusError { StatusError(400, "BadRequest", message) }

    static func unknownPath(_ path: String) -> StatusError {
        StatusError(404, "NotFound", "the server could not find the requested resource: \(path)")
    }

    static func methodNotAllowed(_ method: String) -> StatusError {
        StatusError(405, "MethodNotAllowed", "\(method) is not allowed here")
    }

    /// Somebody else applied or changed what is applied now, in Kubernetes' words: its clients explain them.
    static func applyConflict(_ conflicts: [ManagedFields.Conflict]) -> StatusError {
        let text: String
        if conflicts.count == 1 {
            text = "1 conflict: conflict with \(conflicts[0].manager): \(conflicts[0].field)"
        } else {
            let managers = Dictionary(grouping: conflicts, by: \.manager).sorted { $0.key < $1.key }
            let lines = managers.flatMap { manager, fields in
                ["conflicts with \(manager):"] + fields.map { "- \($0.field)" }
            }
            text = "\(conflicts.count) conflicts: \(lines.joined(separator: "\n"))"
        }
        var error = StatusError(409, "Conflict", "Apply failed with \(text)")
        error.causeType = "FieldManagerConflict"
        error.causes = conflicts.map { SpecError($0.field, "conflict with \($0.manager)") }
        return error
    }

    static func gone(_ message: String) -> StatusError { StatusError(410, "Expired", message) }

    var document: Node {
        var details: Mapping = [:]
        if let name = self.name { details["name"] = .string(name) }
        if let kind = self.kind {
            details["group"] = .string(Names.group)
            details["kind"] = .string(kind)
        }
        if !self.causes.isEmpty {
            details["causes"] = .sequence(
                self.causes.map {
                    .mapping([
                        "reason": .string(self.causeType), "message": .string($0.message), "field": .string($0.path),
                    ])
                })
        }
        var document: Mapping = [
            "kind": "Status", "apiVersion": "v1", "metadata": .mapping([:]), "status": "Failure",
            "message": .string(self.message), "reason": .string(self.reason),
        ]
        if !details.isEmpty { document["details"] = .mapping(details) }
        document["code"] = .int(self.code)
        return .mapping(document)
    }
}

extension StatusError {
    /// What went wrong with one object.
    init(_ error: any Error, kind: String, plural: String, name: String) {
        let subject = "\(plural).\(Names.group) \(quoted(name))"
        switch error {
        case let error as StatusError: self = error
        case let error as ObjectStoreError: self.init(error, subject: subject)
        case AdmissionError.conflict(let message), AdmissionError.deleting(let message):
            self.init(409, "Conflict", "Operation cannot be fulfilled on \(subject): \(message)")
        case AdmissionError.invalid(let errors), let errors as SpecErrors:
            let all = errors.errors.map { $0.path.isEmpty ? $0.message : "\($0.path): \($0.message)" }
            let text = all.count == 1 ? all[0] : "[\(all.joined(separator: ", "))]"
            self.init(422, "Invalid", "\(kind).\(Names.group) \(quoted(name)) is invalid: \(text)")
            self.causes = errors.errors
        default: self.init(500, "InternalError", "\(error)")
        }
        if self.name == nil, !name.isEmpty {
            self.kind = plural
            self.name = name
        }
    }

    init(_ error: ObjectStoreError, subject: String) {
        switch error.code {
        case .notFound: self.init(404, "NotFound", "\(subject) not found")
        case .alreadyExists: self.init(409, Self.alreadyExists, "\(subject) already exists")
        case .conflict:
            self.init(409, "Conflict", "Operation cannot be fulfilled on \(subject): it was changed concurrently; try again")
        case .unreadable: self.init(500, "InternalError", "the stored \(subject) cannot be read: \(error.message)")
        case .unavailable, .deposed:
            self.init(503, "ServiceUnavailable", "the controller's state store does not respond: \(error.message)")
        case .refused: self.init(500, "InternalError", "the controller's state store refused: \(error.message)")
        }
    }
}

/// Names that stand in every answer.
package enum Names {
    package static let group = "quorate.dev"
    static let version = "v1alpha1"
}
