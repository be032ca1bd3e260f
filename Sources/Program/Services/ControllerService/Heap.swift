internal import Backups
internal import CMalloc
internal import Platform

/// Keeps the memory that glibc's allocator holds near to what the controller uses.
enum Heap {
    static let trimInterval = Duration.seconds(15)

    static func configure() {
        // Fixed thresholds. Otherwise glibc raises them to the size of an upload's parts, and keeps freed parts in every arena.
        mallopt(M_MMAP_THRESHOLD, 2 << 20)
        mallopt(M_TRIM_THRESHOLD, 4 << 20)
        // Each arena keeps its freed memory, and by default there are eight for each core.
        mallopt(M_ARENA_MAX, 4)
    }

    /// Returns free pages to the kernel until the task is cancelled. `free` returns only the end of an arena, so one live
    /// allocation there holds all that a restore, a replica's index or a large deletion has freed before it.
    static func trimPeriodically(_ clock: any WallClock) async {
        while (try? await clock.sleep(for: self.trimInterval)) != nil { _ = try? await blocking { malloc_trim(0) } }
    }
}
