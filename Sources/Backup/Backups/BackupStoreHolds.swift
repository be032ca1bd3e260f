internal import Synchronization

/// The backup stores that this controller is restoring from. Retention leaves a store alone while it is held.
///
/// Holds are in memory, so they end with the controller, and do not cover commands that run without one.
package final class BackupStoreHolds: Sendable {
    /// One element for each hold on a path.
    private let paths = Mutex<[String]>([])

    package init() {}

    /// Holds stores while `work` runs.
    /// - Parameter paths: Each is the path of a store, such as `s3://bucket/prefix`, or of anything in one.
    package func holding<Value>(_ paths: [String], _ work: () async throws -> Value) async rethrows -> Value {
        self.paths.withLock { $0 += paths }
        defer {
            self.paths.withLock { held in
                for path in paths { if let place = held.firstIndex(of: path) { held.remove(at: place) } }
            }
        }
        return try await work()
    }

    package func isHeld(_ store: String) -> Bool {
        self.paths.withLock { $0.contains { $0 == store || $0.hasPrefix("\(store)/") } }
    }
}
