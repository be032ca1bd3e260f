internal import KubernetesClient
internal import Platform

/// What the server answers instead of what was asked for: a `Status` with one of Kubernetes' reasons.
struct Refusal: Error {
    /// A field that was refused, or what else lies behind the reason.
    struct Cause {
        var reason: String
        var message: String
        var field: String?
    }

    var status: Int
    var reason: String
    var message: String
    var causes: [Cause] = []
    /// The object that it is about. Clients see by it whether an object is missing, or its whole kind.
    var object: ObjectKey?
    var retryAfter: Duration?

    init(
        _ status: Int, _ reason: String, _ message: String, causes: [Cause] = [], object: ObjectKey? = nil,
        retryAfter: Duration? = nil
    ) {
        self.status = status
        self.reason = reason
        self.message = message
        self.causes = causes
        self.object = object
        self.retryAfter = retryAfter
    }

    var document: Node {
        var details: Mapping = [:]
        if let object {
            details["name"] = .string(object.name)
            details["kind"] = .string(object.resource.split(separator: ".").first.map(String.init) ?? "")
        }
        if !self.causes.isEmpty {
            details["causes"] = .sequence(
                self.causes.map { cause in
                    var node: Mapping = ["reason": .string(cause.reason), "message": .string(cause.message)]
                    node["field"] = cause.field.map { .string($0) }
                    return .mapping(node)
                })
        }
        if let retryAfter { details["retryAfterSeconds"] = .int(retryAfter.components.seconds) }
        var status: Mapping = [
            "kind": "Status", "apiVersion": "v1", "metadata": .mapping([:]), "status": "Failure",
            "message": .string(self.message), "reason": .string(self.reason),
        ]
        if !details.isEmpty { status["details"] = .mapping(details) }
        status["code"] = .int(self.status)
        return .mapping(status)
    }

    /// What a connection throws where there is no answer to hand over, as for streams.
    var error: KubernetesError {
        let code: KubernetesError.Code =
            switch (self.status, self.reason) {
            case (401, _): .unauthorized
            case (403, _): .forbidden
            case (404, _): .notFound
            case (409, "AlreadyExists"): .alreadyExists
            case (409, _): .conflict
            case (410, _): .gone
            case (422, _): .invalid
            case (429, _): .tooMany
            case (500..., _): .unavailable
            default: .other
            }
        return KubernetesError(code, self.message, reason: self.reason, retryAfter: self.retryAfter)
    }

    var answer: KubernetesResponse {
        KubernetesResponse(status: self.status, body: self.document.json(), retryAfter: self.retryAfter)
    }
}

extension Refusal {
    static func notFound(_ key: ObjectKey) -> Refusal {
        Refusal(404, "NotFound", "\(key.resource) \"\(key.name)\" not found", object: key)
    }

    /// What servers answer to paths that they do not know.
    static let unknownPath = Refusal(404, "NotFound", "the server could not find the requested resource")

    static let unknownMethod = Refusal(
        405, "MethodNotAllowed", "the server does not allow this method on the requested resource")

    static func conflict(_ key: ObjectKey, _ why: String) -> Refusal {
        Refusal(409, "Conflict", "Operation cannot be fulfilled on \(key.resource) \"\(key.name)\": \(why)")
    }

    static func badRequest(_ message: String) -> Refusal { Refusal(400, "BadRequest", message) }

    static func invalid(_ kind: String, _ name: String, _ causes: [Cause]) -> Refusal {
        let faults = causes.map { "\($0.field ?? ""): \($0.message)" }
        let list = faults.count == 1 ? faults[0] : "[\(faults.joined(separator: ", "))]"
        return Refusal(422, "Invalid", "\(kind) \"\(name)\" is invalid: \(list)", causes: causes)
    }
}
