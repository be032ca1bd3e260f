package import Platform

/// An answer of the controller that is no success: a Kubernetes `Status`, or whatever else it sent.
package struct RefusedRequest: Error, Hashable, CustomStringConvertible {
    /// HTTP's.
    package var code: Int
    /// CamelCase: `NotFound`, `AlreadyExists`, `Conflict`, `Invalid`; empty when the answer was no `Status`.
    package var reason: String
    package var message: String

    package init(code: Int, reason: String, message: String) {
        self.code = code
        self.reason = reason
        self.message = message
    }

    package init(code: Int, answer: [UInt8]) {
        if let status = Codec.status(answer) {
            self.init(code: code, reason: status.reason, message: status.message)
        } else {
            let text = String(decoding: answer.prefix(500), as: UTF8.self).split(whereSeparator: \.isNewline).joined(
                separator: " ")
            self.init(code: code, reason: "", message: text.isEmpty ? "the controller responded with HTTP \(code)" : text)
        }
    }

    package var description: String { self.message }

    /// Whether the name is taken. Other conflicts have the same code.
    var isAlreadyExisting: Bool { self.reason == "AlreadyExists" }

    /// Whether Kubernetes' service proxy found no pod, or could not connect to it. Only its message tells this from an
    /// operator's own 503.
    var isFromProxy: Bool {
        (502...504).contains(self.code)
            && ["no endpoints available", "error trying to reach service"].contains(where: self.message.hasPrefix)
    }

    /// What it means to the person at the command line.
    package var commandError: CommandError {
        switch self.code {
        case 400, 422: CommandError(.usage, self.message)
        case 403: CommandError(.unsafe, self.message)
        default: CommandError(.failed, self.message)
        }
    }
}
