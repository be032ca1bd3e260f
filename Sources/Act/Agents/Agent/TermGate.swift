internal import Platform
internal import Runtimes

/// Lets one controller act at a time, the one with the highest term. An older one's calls are refused once a newer one has
/// called; the newer one waits until what the older one began is over.
actor TermGate {
    private let path: String
    private let disk: any Disk
    private var term: Int64
    private var underWay = 0
    private var waiting: [CheckedContinuation<Void, Never>] = []

    /// - Parameter path: Keeps the highest term, so that it holds after a restart too.
    init(path: String, disk: any Disk) throws(RuntimeError) {
        self.path = path
        self.disk = disk
        do throws(DiskError) {
            let text = try disk.contents(of: path).map { String(decoding: $0, as: UTF8.self) }
            let term = text.map { Int64($0) ?? -1 } ?? 0
            guard term >= 0 else {
                throw DiskError(operation: "read", path: path, code: 0, reason: "holds no term")
            }
            self.term = term
        } catch {
            throw RuntimeError(.disk, error.description)
        }
    }

    /// Forgets the highest term: the controllers are others by now, whose terms begin anew.
    func begin() throws(RuntimeError) {
        do throws(DiskError) { try self.disk.removeTree(self.path) } catch { throw RuntimeError(.disk, error.description) }
        self.term = 0
    }

    /// Runs a call that changes something.
    ///
    /// - Throws: A refusal when another controller has taken over.
    func pass<Value: Sendable>(
        _ term: Int64, _ call: @Sendable () async throws(RuntimeError) -> Value
    ) async throws(RuntimeError) -> Value {
        try self.refuse(olderThan: term)
        if term > self.term {
            do throws(DiskError) { try self.disk.replace(self.path, with: Array("\(term)".utf8)) } catch {
                throw RuntimeError(.disk, error.description)
            }
            self.term = term
            while self.underWay > 0 { await withCheckedContinuation { self.waiting.append($0) } }
            try self.refuse(olderThan: term)
        }
        self.underWay += 1
        defer {
            self.underWay -= 1
            if self.underWay == 0 {
                for waiter in self.waiting { waiter.resume() }
                self.waiting = []
            }
        }
        return try await call()
    }

    /// - Throws: A refusal when a newer controller than that of this term has called.
    func refuse(olderThan term: Int64) throws(RuntimeError) {
        // Whoever has the machine join other controllers removes the file, also while the agent runs.
        if term < self.term, (try? self.disk.stat(self.path) == nil) ?? false { self.term = 0 }
        guard term >= self.term else {
            throw RuntimeError(
                .refused, "another controller has taken over: its term is \(self.term), and this one's \(term)")
        }
    }
}
