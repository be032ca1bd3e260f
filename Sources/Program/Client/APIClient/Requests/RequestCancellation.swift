internal import Glibc
package import Platform
package import Resources
internal import UnixSignals

/// A request that a command waits for, and cancels on Ctrl-C if it has not started.
package protocol CancellableRequest: NamedObject, OneTimeRequest {
    /// Nothing was done for it yet but reading.
    var awaitsBeginning: Bool { get }
    /// Whether it succeeded or failed.
    var isOver: Bool { get }
    mutating func withdraw(_ message: String, at time: Timestamp)
}

extension EtcdSnapshot: CancellableRequest {
    package var awaitsBeginning: Bool { self.status.phase == .pending }
    package var isOver: Bool { self.status.phase == .succeeded || self.status.phase == .failed }

    package mutating func withdraw(_ message: String, at time: Timestamp) {
        self.status.phase = .failed
        self.status.completedAt = time
        self.status.reason = OneTimeRequests.Refusal.withdrawn.rawValue
        self.status.message = message
    }
}

extension EtcdRestore: CancellableRequest {
    package var awaitsBeginning: Bool { [.pending, .awaitingApproval, .verifying].contains(self.status.phase) }

    package mutating func withdraw(_ message: String, at time: Timestamp) {
        self.status.phase = .failed
        self.status.completedAt = time
        self.status.reason = OneTimeRequests.Refusal.withdrawn.rawValue
        self.status.message = message
    }
}

/// Handles Ctrl-C for a command that waits for a request.
package enum RequestCancellation {
    /// Runs `body`. On Ctrl-C or SIGTERM cancels it and waits for its end, since it has an order to take back; a second one
    /// ends the command at once.
    /// - Parameter cleanUp: Runs before such an immediate exit. A command that has one also handles SIGHUP, unless that is
    ///   ignored, as under nohup.
    package static func onSignal(
        cleanUp: (@Sendable () -> Void)? = nil, _ body: @escaping @Sendable () async throws -> Void
    ) async throws {
        let trapped: [UnixSignal] = [.sigint, .sigterm] + (cleanUp == nil || self.ignoresHangup ? [] : [.sighup])
        let work = Task { try await body() }
        let signals = Task {
            for await _ in await UnixSignalsSequence(trapping: trapped) {
                if work.isCancelled {
                    cleanUp?()
                    exit(CommandStatus.failed.rawValue)
                }
                work.cancel()
            }
        }
        defer { signals.cancel() }
        try await work.value
    }

    /// Cancels a drill on Ctrl-C, so that it can undo what it did.
    package static func untilSignal<Value: Sendable>(
        or message: String, _ body: @escaping @Sendable () async throws -> Value
    ) async throws -> Value {
        try await withThrowingTaskGroup(of: Value?.self) { group in
            group.addTask { try await body() }
            group.addTask {
                for await _ in await UnixSignalsSequence(trapping: .sigint, .sigterm) { break }
                return nil
            }
            defer { group.cancelAll() }
            guard let report = try await group.next() ?? nil else {
                throw CommandError(.failed, message)
            }
            return report
        }
    }

    private static var ignoresHangup: Bool {
        // The default action is a null handler, and a program inherits no other but SIG_IGN.
        let previous = signal(SIGHUP, SIG_IGN)
        signal(SIGHUP, previous)
        return previous != nil
    }

    /// Runs a request to its end even where the command is broken off meanwhile: nobody would know else whether the order was
    /// given.
    package static func unbroken<Result: Sendable>(
        _ request: @escaping @Sendable () async throws -> Result
    ) async throws -> Result {
        try await Task { try await request() }.value
    }

    /// Follows an order until it is over. Where that is broken off, takes the order back if it has not begun.
    /// - Parameters:
    ///   - isOwn: Whether this command gave the order. Another's is left alone.
    ///   - follow: Waits for the end.
    /// - Throws: What `follow` throws; where it was broken off, what became of the order.
    package static func guarding<Object: CancellableRequest, Result>(
        _ order: Object, isOwn: Bool = true, in context: Context, _ follow: () async throws -> Result
    ) async throws -> Result {
        do {
            return try await follow()
        } catch  where error is CancellationError || Task.isCancelled {
            guard isOwn else { throw CommandError(.failed, "\(order.reference) continues: this command was only watching it") }
            // A task that was cancelled can ask nothing more: another one does.
            throw await Task { await self.withdraw(order, in: context) }.value
        }
    }

    /// Takes an order back unless it has begun, and says which it was.
    static func withdraw<Object: CancellableRequest>(_ order: Object, in context: Context) async -> CommandError {
        let name = order.reference
        do {
            while true {
                var seen = try await context.client.get(Object.self, order.metadata.name)
                if seen.isOver { return CommandError(.failed, "it was too late to withdraw \(name): it has finished") }
                guard seen.awaitsBeginning else {
                    return CommandError(
                        .failed,
                        "\(name) has started, and continues. To watch it:  quorate get \(Object.shortName) "
                            + "\(order.metadata.name) --watch")
                }
                seen.withdraw("Withdrawn before it started: nothing was done.", at: context.now)
                do {
                    // The controller begins nothing whose object changed since it read it.
                    _ = try await context.client.replaceStatus(seen)
                    return CommandError(.failed, "\(name) was withdrawn before it started: nothing was done")
                } catch let error as RefusedRequest where error.code == 409 {}
            }
        } catch {
            let end = order.end.map { ", or expires at \($0)" } ?? ""
            return CommandError(
                .failed,
                "\(name) could not be withdrawn: it continues if it has started\(end). The controller "
                    + "responded: \(error)")
        }
    }
}

/// Withdraws the previews of a cluster, and its restores that have moved no data aside.
package enum RestoreCancellation {
    package static func run(for cluster: String, in context: Context) async throws {
        let open = try await context.client.list(EtcdRestore.self).items.filter {
            $0.spec.clusterRef == cluster && !$0.isOver
        }
        guard !open.isEmpty else {
            throw CommandError(
                .unsafe, "no restore of \(cluster) is in progress. To undo the last one:  \(self.undoCommand(cluster))")
        }
        // The same order given twice would begin once the first is gone: what has not begun goes first.
        for restore in open.sorted(by: { $0.awaitsBeginning && !$1.awaitsBeginning }) {
            try await self.cancel(restore, in: context)
        }
    }

    private static func undoCommand(_ cluster: String) -> String { "quorate restore \(cluster) --undo" }

    private static func cancel(_ restore: EtcdRestore, in context: Context) async throws {
        let name = restore.metadata.name
        while true {
            var seen = try await context.client.get(EtcdRestore.self, name)
            if seen.isOver {
                guard seen.status.reason == OneTimeRequests.Refusal.withdrawn.rawValue else { throw self.isLate(seen) }
                return context.note("\(seen.reference): \(seen.status.message)\n")
            }
            if seen.awaitsBeginning {
                seen.withdraw("Cancelled before it started: nothing was done.", at: context.now)
                // The controller begins nothing whose object changed since it read it. The next look shows which was first.
                do {
                    _ = try await context.client.replaceStatus(seen)
                } catch let error as RefusedRequest where error.code == 409 {}
                continue
            }
            guard seen.status.phase == .stopping || seen.status.phase == .movingAside else {
                // It goes on to its end, as it was approved.
                if !seen.spec.approved { _ = try? await self.approve(seen, true, in: context) }
                throw self.isLate(seen)
            }
            if seen.spec.approved { _ = try await self.approve(seen, false, in: context) }
            try await context.clock.sleep(for: Progress.interval)
        }
    }

    private static func approve(_ restore: EtcdRestore, _ isApproved: Bool, in context: Context) async throws -> EtcdRestore {
        try await context.client.patch(EtcdRestore.self, restore.metadata.name, #"{"spec":{"approved":\#(isApproved)}}"#)
    }

    private static func isLate(_ restore: EtcdRestore) -> CommandError {
        let undo = self.undoCommand(restore.spec.clusterRef)
        let state = restore.isOver ? "has finished" : "has moved the old data aside, and continues"
        return CommandError(.unsafe, "too late to cancel: \(restore.reference) \(state). To undo it:  \(undo)")
    }
}
