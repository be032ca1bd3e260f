import Logging
import Platform
import StateStore
import Synchronization
import TestSupport

/// A stored text; one that begins with `!` cannot be read.
struct Note: StoredObject, Hashable {
    struct Unreadable: Error {}

    static let keyPrefix = "/notes/"
    var name: String
    var text: String
    var modRevision: Int64 = 0

    var storeKey: String { Self.keyPrefix + self.name }

    init(_ name: String, _ text: String) { (self.name, self.text) = (name, text) }

    init(stored value: [UInt8], modRevision: Int64) throws {
        let parts = String(decoding: value, as: UTF8.self).split(separator: "=", maxSplits: 1)
        guard parts.count == 2 else { throw Unreadable() }
        self.init(String(parts[0]), String(parts[1]))
        self.modRevision = modRevision
    }

    func storedBytes() -> [UInt8] { Array("\(self.name)=\(self.text)".utf8) }
}

/// Runs the tasks under test, so that a test can tell when they have nothing left to do.
let executor = SerialTestExecutor()

extension TestClock {
    /// Advances the clock, and lets the tasks on ``executor`` finish their work before and after.
    func run(for duration: Duration) async {
        await executor.waitUntilIdle()
        self.advance(by: duration)
        await executor.waitUntilIdle()
    }
}

/// Lets time pass until something is so; false when it is not after `limit`.
func advance(
    _ clock: TestClock, by step: Duration = .milliseconds(50), limit: Duration = .seconds(120), until isSo: () -> Bool
) async -> Bool {
    let end = clock.uptime() + limit
    while !isSo() {
        if clock.uptime() >= end { return false }
        await clock.run(for: step)
    }
    return true
}

/// Lets time pass until something is so, however much that takes. For what depends on the revocation of a lease: that runs in
/// an unstructured task, outside ``executor``, so the clock does not wait for it.
func advanceWithoutLimit(_ clock: TestClock, until isSo: () -> Bool) async throws {
    try await waitUntil("the election goes on") {
        await clock.run(for: .milliseconds(50))
        return isSo()
    }
}

/// A logger that keeps quiet.
let silence = Logger(label: "test") { _ in SwiftLogNoOpLogHandler() }

/// Values that several tasks append to.
final class Log<Element: Sendable>: Sendable {
    private let state = Mutex<[Element]>([])

    var all: [Element] { self.state.withLock { $0 } }

    func append(_ element: Element) { self.state.withLock { $0.append(element) } }
}

extension InformerSnapshot {
    /// In the order of keys.
    var sorted: [Object] { self.objects.sorted { $0.key < $1.key }.map(\.value) }
}
