import Glibc
import Platform
import TestSupport
import Testing

@testable import Services

@Suite("The controller's heap", .timeLimit(.minutes(1)))
struct HeapTests {
    /// A sanitizer brings its own allocator.
    private static var usesGlibcAllocator: Bool { unsafe dlsym(nil, "__sanitizer_get_heap_size") == nil }

    @Test("Pages that are freed between live allocations go back to the kernel", .enabled(if: Self.usesGlibcAllocator))
    func trims() async throws {
        let (size, page) = (32 << 10, Int(getpagesize()))
        let blocks = (0..<1024).map { _ in unsafe UInt(bitPattern: memset(malloc(size), 1, size)) }
        let (kept, freed) = (blocks.indices.filter { $0 % 64 == 63 }, blocks.indices.filter { $0 % 64 != 63 })
        for index in freed { unsafe free(UnsafeMutableRawPointer(bitPattern: blocks[index])) }
        defer { for index in kept { unsafe free(UnsafeMutableRawPointer(bitPattern: blocks[index])) } }

        let clock = TestClock()
        let task = Task { await Heap.trimPeriodically(clock) }
        try await clock.waitForSleepers(1)
        clock.advance(by: Heap.trimInterval)
        try await clock.waitForSleepers(1)
        task.cancel()
        await task.value

        let resident = freed.count { index in
            let middle = (blocks[index] + UInt(size / 2)) / UInt(page) * UInt(page)
            var state: UInt8 = 0
            return unsafe mincore(UnsafeMutableRawPointer(bitPattern: middle), page, &state) == 0 && state & 1 == 1
        }
        // Other tests may have allocated some of them again.
        #expect(resident < freed.count * 9 / 10)
    }
}
