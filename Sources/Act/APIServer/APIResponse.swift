internal import ObjectRecovery
internal import Platform
internal import Resources

/// The response to an API request.
enum APIResponse: Sendable {
    /// - Parameter warning: What Kubernetes' clients print beside the answer.
    case json(Int, Node, warning: String? = nil)
    case text(Int, String, type: String = "text/plain; charset=utf-8")
    case bytes(Int, [UInt8], type: String)
    /// Lines of JSON, for as long as the watch lasts.
    case watch(WatchStream)
    /// The same, until what is told has ended.
    case news(AsyncStream<[UndeleteEvent]>)
    /// Lines of JSON, until the request is done.
    case objects(AsyncStream<ObjectEvent>)
    /// Lines of text.
    case log(MemberLogStream)
}

extension APIResponse {
    /// The answer with another warning beside it.
    func warning(_ text: String?) -> APIResponse {
        guard let text, case .json(let code, let document, let warning) = self else { return self }
        return .json(code, document, warning: [warning, text].compactMap(\.self).joined(separator: "; "))
    }
}
