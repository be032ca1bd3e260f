internal import EtcdWire

/// What the revisions in etcd's replies must keep to, without a search: in one pass over a history of any length.
package enum RevisionChecker {
    package typealias Operation = ClientOperation<EtcdRequest, EtcdReply>

    /// Two operations whose revisions cannot both be right.
    package struct Violation: Sendable, Hashable, CustomStringConvertible {
        package var kind: Kind
        /// Indices in the history: what came first, and what does not go with it.
        package var earlier: Int
        var later: Int
        package var description: String

        /// What was broken.
        package enum Kind: String, Sendable, Hashable {
            /// An operation was answered as of a revision older than one that was acknowledged before it began.
            case stale
            /// Two operations that wrote took the same revision.
            case duplicate
            /// A write took a revision that another had seen, or passed, before the write began.
            case late
        }
    }

    /// An answer, as far as its revision goes.
    package struct Response: Sendable, Hashable {
        package var invoked: Int
        package var returned: Int
        package var revision: Int64
        /// Whether the revision is the operation's own.
        package var hasWritten: Bool
        /// Whether a member may have answered from what it had.
        package var isSerializable: Bool

        package init(invoked: Int, returned: Int, revision: Int64, hasWritten: Bool, isSerializable: Bool = false) {
            self.invoked = invoked
            self.returned = returned
            self.revision = revision
            self.hasWritten = hasWritten
            self.isSerializable = isSerializable
        }

        fileprivate init?(_ operation: Operation) {
            guard let output = operation.output, let returned = operation.returned, let revision = output.revision else {
                return nil
            }
            self.init(
                invoked: operation.invoked, returned: returned, revision: revision, hasWritten: output.hasWritten,
                isSerializable: operation.input.isSerializable)
        }
    }

    package static func violations(in operations: [Operation]) -> [Violation] {
        self.violations(in: operations.map(Response.init)).map { violation in
            var violation = violation
            violation.description += "\n  \(operations[violation.earlier])\n  \(operations[violation.later])"
            return violation
        }
    }

    /// - Parameter answers: nil for an operation that was not answered with a revision.
    package static func violations(in responses: [Response?]) -> [Violation] {
        var found: [Violation] = []
        var writers: [Int64: Int] = [:]
        /// The answer with the highest revision among those that have returned.
        var highest: (revision: Int64, answer: Int)?
        /// What `highest` was when an operation was invoked.
        var floor: [(revision: Int64, answer: Int)?] = Array(repeating: nil, count: responses.count)

        for event in Self.events(of: responses) {
            guard event.isReturn, let response = responses[event.answer] else {
                floor[event.answer] = highest
                continue
            }
            let revision = response.revision
            func add(_ kind: Violation.Kind, _ earlier: Int, _ what: String) {
                found.append(Violation(kind: kind, earlier: earlier, later: event.answer, description: what))
            }
            if let floor = floor[event.answer], !response.isSerializable {
                if revision < floor.revision {
                    add(.stale, floor.answer, "revision \(revision) after \(floor.revision) was acknowledged")
                } else if revision == floor.revision, response.hasWritten {
                    add(.late, floor.answer, "revision \(revision) was there before the write began")
                }
            }
            if response.hasWritten, let other = writers.updateValue(event.answer, forKey: revision) {
                add(.duplicate, other, "revision \(revision) taken twice")
            }
            if revision > highest?.revision ?? .min { highest = (revision, event.answer) }
        }
        return found
    }

    private static func events(of responses: [Response?]) -> [(time: Int, isReturn: Bool, answer: Int)] {
        var events: [(time: Int, isReturn: Bool, answer: Int)] = []
        for (index, answer) in responses.enumerated() {
            guard let answer else { continue }
            events.append((answer.invoked, false, index))
            events.append((answer.returned, true, index))
        }
        // What touches in one point overlaps: the invocation counts as first.
        events.sort { ($0.time, $0.isReturn ? 1 : 0, $0.answer) < ($1.time, $1.isReturn ? 1 : 0, $1.answer) }
        return events
    }
}

extension EtcdRequest {
    /// Whether a member may answer from what it has.
    package var isSerializable: Bool {
        if case .range(let request) = self { request.serializable } else { false }
    }
}
