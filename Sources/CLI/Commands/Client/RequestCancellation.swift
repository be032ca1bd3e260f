internal import APIClient
internal import Domain
internal import Glibc
internal import Platform
internal import Resources
internal import UnixSignals

/// A request that a command waits for, and cancels on Ctrl-C if it has not started.
protocol CancellableRequest: NamedObject, OneTimeRequest {
    /// Nothing was done for it yet but reading.
    var awaitsBeginning: Bool { get }
    /// Whether it succeeded or failed.
    var isOver: Bool { get }
    mutating func withdraw(_ message: String, at time: Timestamp)
}

extension EtcdSnapshot: CancellableRequest {
    var awaitsBeginning: Bool { self.status.phase == .pending }
    var isOver: Bool { self.status.phase == .succeeded || self.status.phase == .failed }

    mutating func withdraw(_ message: String, at time: Timestamp) {
        self.status.phase = .failed
        self.status.completedAt = time
        self.status.reason = OneTimeRequests.Refusal.withdrawn.rawValue
        self.status.message = message
    }
}

extension EtcdRestore: CancellableRequest {
    var awaitsBeginning: Bool { [.pending, .awaitingApproval, .verifying].contains(self.status.phase) }

    mutating func withdraw(_ message: String, at time: Timestamp) {
        self.status.phase = .failed
        self.status.completedAt = time
        self.status.reason = OneTimeRequests.Refusal.withdrawn.rawValue
        self.status.message = message
    }
}

/// Handles Ctrl-C for a command that waits for a request.
enum RequestCancellation {
    /// Runs `body`. On Ctrl-C or SIGTERM cancels it and waits for its end, since it has an order to take back; a second one
    /// ends the command at once.
    /// - Parameter cleanUp: Runs before such an immediate exit. A command that has one also handles SIGHUP, unless that is
    ///   ignored, as under nohup.
    static func onSignal(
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

    private static var ignoresHangup: Bool {
        // The default action is a null handler, and a program inherits no other but SIG_IGN.
        let previous = signal(SIGHUP, SIG_IGN)
        signal(SIGHUP, previous)
        return previous != nil
    }

    /// Runs a request to its end even where the command is broken off meanwhile: nobody would know else whether the order was
    /// given.
    static func unbroken<Result: Sendable>(_ request: @escaping @Sendable () async throws -> Result) async throws -> Result {
        try await Task { try await request() }.value
    }

    /// Follows an order until it is over. Where that is broken off, takes the order back if it has not begun.
    /// - Parameters:
    ///   - isOwn: Whether this command gave the order. Another's is left alone.
    ///   - follow: Waits for the end.
    /// - Throws: What `follow` throws; where it was broken off, what became of the order.
    static func guarding<Object: CancellableRequest, Result>(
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
