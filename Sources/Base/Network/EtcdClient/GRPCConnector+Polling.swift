package import EtcdWire
internal import NIOCore
internal import NIOPosix

extension GRPCConnector: StatusPoller {
    /// All members are polled from one event loop at the same instants, so that it wakes once for all of them.
    private static let pollingLoop = MultiThreadedEventLoopGroup.singleton.next()

    package func pollStatus(
        of endpoint: String, as credentials: ClientCredentials?, every interval: Duration, timeout: Duration,
        onEvent: @escaping @Sendable (StatusPollEvent) -> Void
    ) -> @Sendable () -> Void {
        let poll = StatusPoll(interval: TimeAmount(interval), timeout: timeout, onEvent: onEvent)
        Self.pollingLoop.execute {
            do {
                let member = try self.channel(to: Target(Endpoint(endpoint), as: credentials))
                let transport = try MemberTransport(to: member.target, on: Self.pollingLoop, dialer: self.dialer) { poll.end() }
                poll.start(member, over: transport)
            } catch {
                poll.end()
            }
        }
        return { Self.pollingLoop.execute { poll.end() } }
    }
}

/// Makes one `Maintenance/Status` call after another. It is used only on the polling event loop, and wakes no task. Errors need
/// no detail here: the caller finds the cause with an ordinary call.
private final class StatusPoll: @unchecked Sendable {
    private let interval: TimeAmount
    private let timeout: Duration
    /// Nil after the last event.
    private var onEvent: (@Sendable (StatusPollEvent) -> Void)?
    private var transport: MemberTransport?
    private var nextCall: Scheduled<Void>?

    init(interval: TimeAmount, timeout: Duration, onEvent: @escaping @Sendable (StatusPollEvent) -> Void) {
        self.interval = interval
        self.timeout = timeout
        self.onEvent = onEvent
    }

    func start(_ member: MemberChannel, over transport: MemberTransport) {
        self.transport = transport
        self.scheduleCall(member)
    }

    func end() {
        self.nextCall.take()?.cancel()
        self.transport.take()?.close()
        self.onEvent.take()?(.ended)
    }

    private func scheduleCall(_ member: MemberChannel) {
        guard let transport else { return }
        let interval = UInt64(self.interval.nanoseconds)
        let deadline = NIODeadline.uptimeNanoseconds((NIODeadline.now().uptimeNanoseconds / interval + 1) * interval)
        self.nextCall = transport.eventLoop.scheduleTask(deadline: deadline) {
            let requestedAt = ContinuousClock.now
            let options = CallOptions(timeout: self.timeout, token: member.token)
            let call = CallHandler(Methods.status.path, StatusRequest(), options, over: transport)
            call.start()
            call.readOne().whenComplete { message in
                guard let status: StatusResponse = try? MemberTransport.decode(message.get(), of: call) else {
                    return self.end()
                }
                self.scheduleCall(member)
                self.onEvent?(.status(status, requestedAt: requestedAt))
            }
        }
    }
}
