internal import Glibc

/// Has the calling thread, and those that it starts, give way to all others: for the processor, and so for the disk.
package func giveWay() {
    // For the system a thread is a process here, and 0 the one that calls. Without the right to, it goes on as before.
    _ = setpriority(__priority_which_t(PRIO_PROCESS.rawValue), 0, 19)
}

/// For long work on a thread that shares its core: a thread that wakes there would else wait milliseconds for its turn.
package struct Yielder {
    private var times: (began: ContinuousClock.Instant, waited: Duration)?

    package init() {}

    /// Lets others run, unless that has taken two thirds of the time: on a crowded machine the work must still get done.
    package mutating func yield() {
        let now = ContinuousClock.now
        let (began, waited) = self.times ?? (now, .zero)
        guard waited * 3 <= (now - began) * 2 else { return }
        sched_yield()
        self.times = (began, waited + (.now - now))
    }
}
