internal import CPlatform
internal import Glibc

/// What other threads and tasks hand to a thread that owns some state: many senders, one receiver, who takes all that is
/// waiting at once. Sending never blocks for long and wakes the receiver only when it sleeps.
@safe package final class Mailbox<Message: Sendable>: @unchecked Sendable {
    // Sendable: every field but the two pointers, which never change, is only touched with `mutex` held.
    private let mutex: UnsafeMutablePointer<pthread_mutex_t>
    private let condition: UnsafeMutablePointer<pthread_cond_t>
    private var waiting: [Message] = []
    private var isClosed = false
    private var isAsleep = false

    package init() {
        unsafe self.mutex = .allocate(capacity: 1)
        unsafe self.condition = .allocate(capacity: 1)
        unsafe self.mutex.initialize(to: pthread_mutex_t())
        unsafe self.condition.initialize(to: pthread_cond_t())
        precondition(unsafe pthread_mutex_init(self.mutex, nil) == 0, "pthread_mutex_init failed")
        precondition(unsafe pthread_cond_init(self.condition, nil) == 0, "pthread_cond_init failed")
    }

    deinit {
        unsafe pthread_cond_destroy(self.condition)
        unsafe pthread_mutex_destroy(self.mutex)
        unsafe self.condition.deallocate()
        unsafe self.mutex.deallocate()
    }

    /// False when the mailbox is closed; then the message is not taken.
    ///
    /// - Parameter wakes: False where more is about to come: the sender calls ``wake()`` after the last.
    @discardableResult
    package func send(_ message: consuming Message, wakes: Bool = true) -> Bool {
        unsafe pthread_mutex_lock(self.mutex)
        let isOpen = !self.isClosed
        if isOpen { self.waiting.append(message) }
        self.unlock(waking: wakes)
        return isOpen
    }

    /// Wakes the receiver if something waits for it.
    package func wake() {
        unsafe pthread_mutex_lock(self.mutex)
        self.unlock(waking: true)
    }

    /// The signal follows the unlock: a receiver that woke before it would go to sleep again, for the mutex.
    private func unlock(waking: Bool) {
        let signals = waking && self.isAsleep && !self.waiting.isEmpty
        if signals { self.isAsleep = false }
        unsafe pthread_mutex_unlock(self.mutex)
        if signals { unsafe pthread_cond_signal(self.condition) }
    }

    /// All that is waiting, in order of arrival.
    /// - Parameter blocking: Whether to wait for at least one message. Blocks the thread: never from a task.
    /// - Returns: Nil once the mailbox is closed and empty.
    package func receive(blocking: Bool = true) -> [Message]? {
        self.locked {
            if blocking { self.sleepWhileEmpty() }
            if self.waiting.isEmpty && self.isClosed { return nil }
            var taken: [Message] = []
            swap(&taken, &self.waiting)
            return taken
        }
    }

    /// All that is waiting, if there is something and `accepts` is true of it.
    func receive(if accepts: ([Message]) -> Bool) -> [Message]? {
        self.locked {
            guard !self.waiting.isEmpty, accepts(self.waiting) else { return nil }
            defer { self.waiting = [] }
            return self.waiting
        }
    }

    /// Blocks the receiver until a message is waiting or the mailbox is closed.
    func wait() { self.locked { self.sleepWhileEmpty() } }

    private func sleepWhileEmpty() {
        while self.waiting.isEmpty && !self.isClosed {
            self.isAsleep = true
            unsafe pthread_cond_wait(self.condition, self.mutex)
            self.isAsleep = false
        }
    }

    /// Refuses all further messages. Those waiting are still to be taken.
    package func close() {
        self.locked {
            self.isClosed = true
            unsafe pthread_cond_signal(self.condition)
        }
    }

    private func locked<Value>(_ body: () -> Value) -> Value {
        unsafe pthread_mutex_lock(self.mutex)
        defer { unsafe pthread_mutex_unlock(self.mutex) }
        return body()
    }
}

/// Runs `body` on a thread of its own, detached, for work that blocks or that owns state.
/// - Parameter name: At most 15 bytes are shown by the system.
package func startThread(named name: String, _ body: @escaping @Sendable () -> Void) {
    let start = unsafe Unmanaged.passRetained(ThreadStart(name: name, body: body)).toOpaque()
    var thread = pthread_t()
    let code = unsafe pthread_create(
        &thread, nil,
        { argument in
            let start = unsafe Unmanaged<ThreadStart>.fromOpaque(argument!).takeRetainedValue()
            unsafe quorate_name_thread(String(start.name.prefix(15)))
            start.body()
            return nil
        }, start)
    precondition(code == 0, "pthread_create failed")
    pthread_detach(thread)
}

private final class ThreadStart: Sendable {
    let name: String
    let body: @Sendable () -> Void

    init(name: String, body: @escaping @Sendable () -> Void) {
        self.name = name
        self.body = body
    }
}
