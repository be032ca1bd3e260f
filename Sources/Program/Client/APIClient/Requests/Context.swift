package import Platform
package import Resources

/// What a command uses: a controller, a clock, and its output.
package struct Context: Sendable {
    package var client: ControllerClient
    package var clock: any WallClock
    package var terminal: Terminal
    /// Asks a person for a line; nil where there is none to ask.
    package var ask: (@Sendable (String) -> String?)?
    /// Standard output.
    package var write: @Sendable (String) -> Void
    /// Standard error: progress and warnings.
    package var note: @Sendable (String) -> Void
    /// Called by a command that shows news until it is stopped: it ends when nobody reads them any more.
    package var endWithReader: @Sendable () -> Void = {}
    package var caller = Caller.plain
    /// Standard output without escaping, for redrawing the screen; nil to use ``write``.
    package var draw: (@Sendable (String) -> Void)?

    package init(
        client: ControllerClient, clock: any WallClock, terminal: Terminal, ask: (@Sendable (String) -> String?)? = nil,
        write: @escaping @Sendable (String) -> Void, note: @escaping @Sendable (String) -> Void
    ) {
        self.client = client
        self.clock = clock
        self.terminal = terminal
        self.ask = ask
        self.write = write
        self.note = note
    }

    package var now: Timestamp { self.clock.now() }

    package func print(_ lines: [String]) {
        self.write(self.caller.adapt(lines.map { "\($0)\n" }.joined()))
    }

    package func print(_ line: String) {
        self.print([line])
    }

    /// Prints a report as text, or as a document if `-o` was given.
    package func print(_ lines: @autoclosure () -> [String], or document: @autoclosure () -> Node, as format: DocumentFormat?) {
        if let format { self.write(format.text(of: document())) } else { self.print(lines()) }
    }

    /// Returns if the user approves, with the flag or at the prompt.
    /// - Parameter refusal: As in `nothing was removed`.
    package func confirm(_ question: String, isApproved: Bool, refusal: String) throws(CommandError) {
        if isApproved { return }
        guard let ask else { throw CommandError(.unsafe, "\(refusal). There is no terminal for a confirmation: add --approve") }
        guard ["y", "yes"].contains((ask("\(question) [y/N] ") ?? "").lowercased()) else {
            throw CommandError(.unsafe, refusal)
        }
    }

    /// Shows a cluster's progress until `state` returns nil.
    /// - Parameter activity: As in `Scaling`.
    @discardableResult
    package func wait(
        for start: EtcdCluster, _ activity: String, timeout: Timeout?, state: (EtcdCluster) throws -> String?
    ) async throws -> EtcdCluster {
        let began = self.clock.uptime()
        var progress = Progress(context: self, title: start.reference)
        var cluster = start
        while let text = try state(cluster) {
            let blocked = cluster.status.blocked.first { !$0.goesOnByItself || self.now - $0.since >= .seconds(3) }
            let obstacle = blocked.flatMap { text.contains($0.reason) ? nil : "\($0.action) is blocked: \($0.reason)" }
            let text = text + (obstacle.map { "\(text.hasSuffix(".") ? "" : ";") \($0)" } ?? "")
            progress.show(activity, text)
            if let timeout, self.clock.uptime() - began >= timeout.duration {
                throw CommandError(
                    .failed,
                    "after \(Human.age(timeout.duration)), \(start.reference) is still \(activity.lowercased()): \(text)")
            }
            try await self.clock.sleep(for: Progress.interval)
            cluster = try await self.client.get(EtcdCluster.self, start.metadata.name)
        }
        return cluster
    }

    /// Waits until a cluster is `Ready` for its latest spec.
    package func waitUntilReady(_ name: String, timeout: Timeout?) async throws {
        let start = try await self.client.get(EtcdCluster.self, name)
        let end = try await self.wait(for: start, "Reconciling", timeout: timeout) { cluster in
            guard cluster.state(of: ConditionKind.ready.rawValue, "True") != nil else { return nil }
            let ready = cluster.condition(.ready).flatMap { $0.status == .true ? nil : $0.message }
            return ready ?? "The controller has not seen this spec yet."
        }
        var restores = [start.status.lastRestore, end.status.lastRestore]
        // That list changes without another restore.
        for place in restores.indices { restores[place]?.skippedBackups = [] }
        if restores[0] != restores[1] {
            let events = try await self.client.events(kind: EtcdCluster.kind, name: name)
            let details =
                Self.lastRecovery(in: events, uid: end.metadata.uid)?.message ?? "For details:  quorate describe \(name)"
            self.print("\(start.reference) was restored from its backups. \(details)")
        }
        self.print("\(start.reference) is ready")
    }

    /// The event of a cluster's newest restore. Events are not listed by time, and outlive a deleted cluster.
    static func lastRecovery(in events: [Event], uid: String) -> Event? {
        events.filter { $0.reason == Event.recoverySucceeded && $0.uid == uid }.max { $0.lastSeen < $1.lastSeen }
    }
}

/// Progress on standard error: a line for each phase, with the time since the start.
package struct Progress {
    package static let interval: Duration = .milliseconds(300)

    private let context: Context
    private let title: String
    private let start: Timestamp
    private var last = ""

    package init(context: Context, title: String) {
        self.context = context
        self.title = title
        self.start = context.now
    }

    package mutating func show(_ phase: String, _ message: String) {
        let text = message.isEmpty ? phase : "\(phase): \(message)"
        guard text != self.last else { return }
        self.last = text
        self.context.note("\(self.title)  \(Human.age(self.context.now - self.start))  \(text)\n")
    }
}
