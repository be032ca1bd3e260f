internal import NIOCore
internal import Synchronization

/// Submits work to an event loop from other threads, until the server has shut down.
///
/// Handlers and the tasks that write response bodies can outlive the server, whose owner then shuts down the event loops.
/// Submitting to a loop after that is an error in NIO, so everything that does not run on a loop goes through its gate.
final class LoopGate: Sendable {
    private let loop: any EventLoop
    private let isOpen = Mutex(true)

    init(_ loop: any EventLoop) { self.loop = loop }

    /// - Returns: False if the gate is closed, and `work` will not run.
    @discardableResult
    func execute(_ work: @escaping @Sendable () -> Void) -> Bool {
        self.isOpen.withLock { isOpen in
            if isOpen { self.loop.execute(work) }
            return isOpen
        }
    }

    /// Refuses further work, and returns when all that was submitted has run, followed by `last`.
    func close(after last: @escaping @Sendable () -> Void) async {
        await withCheckedContinuation { (done: CheckedContinuation<Void, Never>) in
            self.isOpen.withLock { isOpen in
                guard isOpen else { return done.resume() }
                isOpen = false
                self.loop.execute {
                    last()
                    done.resume()
                }
            }
        }
    }
}
