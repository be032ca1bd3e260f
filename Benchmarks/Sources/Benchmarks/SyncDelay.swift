internal import CoreFoundation
internal import Foundation
internal import Platform
internal import Synchronization

/// Simulates a slow disk by delaying the `fsync` and `fdatasync` calls of one child process.
///
/// The child inherits a seccomp filter that reports these two calls to a thread of the benchmark, which lets each continue
/// after the delay; see seccomp_unotify(2). This also works for statically linked programs, and needs Linux 5.19.
///
/// strace would distort the measurement: even with `--seccomp-bpf`, version 6.1 stops a thread at every system call until that
/// thread makes its first traced call, and network threads never make one.
final class SyncDelay: Sendable {
    /// Which syncs are delayed, and by how much.
    struct Rule {
        var delay = Duration.zero
        /// If set, only the syncs of files whose path ends with this are delayed.
        var pathSuffix: String?
    }

    private let rule: Mutex<Rule>
    private let count = Atomic(0)

    init(_ rule: Rule) {
        self.rule = Mutex(rule)
    }

    /// Number of syncs that have been delayed so far.
    var delayedSyncs: Int { self.count.load(ordering: .relaxed) }

    /// Changes the rule for later syncs. Those that are already waiting keep their deadline.
    func apply(_ rule: Rule) {
        self.rule.withLock { $0 = rule }
    }

    /// Starts `process` from a new thread, which then serves its syncs until it exits.
    func run(_ process: Process) throws {
        let started = Mailbox<Result<Void, any Error>>()
        startThread(named: "sync-delay") {
            do {
                let listener = try SyncListener()
                try process.run()
                // On Linux this affects the calling thread only. Where it is permitted, it keeps the delay accurate under load.
                setpriority(Int32(PRIO_PROCESS.rawValue), 0, -20)
                started.send(.success(()))
                self.serve(listener, for: process)
            } catch {
                started.send(.failure(error))
            }
        }
        try started.receive()?.first?.get()
    }

    private func serve(_ listener: SyncListener, for process: Process) {
        var waiting: [(id: UInt64, deadline: ContinuousClock.Instant)] = []
        while process.isRunning {
            let timeout = waiting.map { $0.deadline - .now }.min() ?? .milliseconds(100)
            if let call = listener.receive(timeout: max(timeout, .zero)) {
                waiting.append((call.id, .now + self.delay(of: call)))
            }
            let now = ContinuousClock.now
            for call in waiting where call.deadline <= now { listener.resume(call.id) }
            waiting.removeAll { $0.deadline <= now }
        }
    }

    private func delay(of call: SyncListener.Call) -> Duration {
        let rule = self.rule.withLock { $0 }
        guard rule.delay > .zero else { return .zero }
        if let suffix = rule.pathSuffix {
            let path = try? FileManager.default.destinationOfSymbolicLink(atPath: "/proc/\(call.thread)/fd/\(call.descriptor)")
            guard path?.hasSuffix(suffix) == true else { return .zero }
        }
        self.count.add(1, ordering: .relaxed)
        return rule.delay
    }
}

/// The receiving end of a seccomp filter for `fsync` and `fdatasync`. The constants are those of `<linux/seccomp.h>`.
private final class SyncListener {
    /// A sync that is blocked until ``resume(_:)`` is called.
    struct Call {
        var id: UInt64
        var thread: UInt32
        var descriptor: Int32
    }

    #if arch(x86_64)
        private static let number = (fsync: 74, fdatasync: 75, ioctl: 16, prctl: 157, ppoll: 271, seccomp: 317)
    #else
        private static let number = (fsync: 82, fdatasync: 83, ioctl: 29, prctl: 167, ppoll: 73, seccomp: 277)
    #endif

    /// syscall(2), which Swift does not import because it is variadic. On amd64 and arm64 Linux this signature is compatible.
    private static let syscall = unsafe unsafeBitCast(
        dlsym(nil, "syscall"), to: (@convention(c) @Sendable (Int, Int, Int, Int, Int, Int) -> Int).self)

    private let descriptor: Int

    /// Installs the filter on the calling thread, from which processes that it starts inherit it. That thread must never sync.
    init() throws {
        func instruction(_ code: UInt64, _ operand: Int, skipIfTrue: UInt64 = 0) -> UInt64 {
            code | skipIfTrue << 16 | UInt64(operand) << 32
        }
        let (load, jumpIfEqual, result): (UInt64, UInt64, UInt64) = (0x20, 0x15, 0x06)
        let (allow, notify) = (0x7FFF_0000, 0x7FC0_0000)
        let filter = [
            instruction(load, 0), instruction(jumpIfEqual, Self.number.fsync, skipIfTrue: 2),
            instruction(jumpIfEqual, Self.number.fdatasync, skipIfTrue: 1), instruction(result, allow),
            instruction(result, notify),
        ]
        // SPEC_ALLOW avoids slow speculation mitigations. With WAIT_KILLABLE_RECV, signals do not restart a delayed call.
        let (setNoNewPrivileges, setModeFilter, specAllow, newListener, waitKillable) = (38, 1, 4, 8, 32)
        _ = Self.syscall(Self.number.prctl, setNoNewPrivileges, 1, 0, 0, 0)
        let descriptor = unsafe filter.withUnsafeBytes { instructions in
            unsafe [filter.count, Int(bitPattern: instructions.baseAddress)].withUnsafeBytes { program in
                let address = Int(bitPattern: program.baseAddress)
                return Self.syscall(Self.number.seccomp, setModeFilter, specAllow | newListener | waitKillable, address, 0, 0)
            }
        }
        guard descriptor >= 0 else { throw Failure("cannot delay syncs: seccomp failed with errno \(errno); needs Linux 5.19") }
        self.descriptor = descriptor
    }

    deinit {
        close(Int32(self.descriptor))
    }

    /// Waits for the next sync; returns nil if there is none in time.
    func receive(timeout: Duration) -> Call? {
        // A `struct pollfd`, followed by a `struct timespec`.
        let (seconds, attoseconds) = timeout.components
        var poll = [self.descriptor | Int(POLLIN) << 32, Int(seconds), Int(attoseconds / 1_000_000_000)]
        let ready = unsafe poll.withUnsafeMutableBytes { bytes in
            let address = Int(bitPattern: bytes.baseAddress)
            return Self.syscall(Self.number.ppoll, address, 1, address + 8, 0, 0)
        }
        // SECCOMP_IOCTL_NOTIF_RECV fills a `struct seccomp_notif`, whose fifth word is the first argument of the call.
        var words = [UInt64](repeating: 0, count: 10)
        guard ready > 0, self.control(0xC050_2100, &words) == 0 else { return nil }
        return Call(id: words[0], thread: UInt32(truncatingIfNeeded: words[1]), descriptor: Int32(truncatingIfNeeded: words[4]))
    }

    /// Lets the kernel execute the call. It is not an error if the process has exited in the meantime.
    func resume(_ id: UInt64) {
        // SECCOMP_IOCTL_NOTIF_SEND, with a `struct seccomp_notif_resp` that has SECCOMP_USER_NOTIF_FLAG_CONTINUE set.
        var words = [id, 0, 1 << 32]
        _ = self.control(0xC018_2101, &words)
    }

    private func control(_ request: Int, _ words: inout [UInt64]) -> Int {
        unsafe words.withUnsafeMutableBytes {
            Self.syscall(Self.number.ioctl, self.descriptor, request, Int(bitPattern: $0.baseAddress), 0, 0)
        }
    }
}
