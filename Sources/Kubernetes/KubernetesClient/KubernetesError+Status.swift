internal import Platform

extension KubernetesError {
    /// What an answer that is none of success says.
    package init(_ response: KubernetesResponse) {
        let status = try? Node.read(json: response.body, limits: .kubernetes)
        self.init(status: status, code: response.status, retryAfter: response.retryAfter)
        if status == nil, !response.body.isEmpty {
            self.message += ": " + String(decoding: response.body.prefix(200), as: UTF8.self)
        }
    }

    /// - Parameter status: The object `Status` of an answer, or of a watch's event `ERROR`.
    init(status: Node?, code: Int, retryAfter: Duration? = nil) {
        let reason = status?["reason"]?.string ?? ""
        let causes = (status?["details"]?["causes"]?.sequence ?? []).compactMap { $0["reason"]?.string }
        // These say more than `Forbidden` and `TooManyRequests`.
        let telling = causes.first { ["NamespaceTerminating", "DisruptionBudget"].contains($0) }
        let seconds = status?["details"]?["retryAfterSeconds"]?.int.map { Duration.seconds(Int64(clamping: $0)) }
        self.init(
            Self.code(code, reason), status?["message"]?.string ?? "the API server responded with \(code)",
            reason: telling ?? reason, retryAfter: retryAfter ?? seconds)
    }

    /// Whether nothing can be created, because the namespace is being deleted.
    package var isNamespaceTerminating: Bool { self.reason == "NamespaceTerminating" }

    /// Whether the server, or an admission webhook that names no code of its own, rejects the request as it is.
    package var isBadRequest: Bool { self.reason == "BadRequest" }

    /// Whether a ResourceQuota has no room. The server gives that no reason or cause of its own, only these words.
    package var exceedsQuota: Bool { self.code == .forbidden && self.message.contains("exceeded quota") }

    private static func code(_ code: Int, _ reason: String) -> Code {
        switch code {
        case 401: .unauthorized
        case 403: .forbidden
        case 404: .notFound
        case 409: reason == "AlreadyExists" ? .alreadyExists : .conflict
        case 410: .gone
        case 422: .invalid
        case 429: .tooMany
        case 500...: .unavailable
        default: .other
        }
    }
}
