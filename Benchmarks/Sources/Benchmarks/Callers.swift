internal import EtcdWire
internal import Foundation
internal import Platform
internal import Synchronization

/// Clients that make one call over and over until they are stopped, each on a thread and a connection of its own.
final class Callers: Sendable {
    private let isStopped = Atomic(false)
    private let results = Mailbox<Result<[Double], any Error>>()
    private let count: Int
    private let start = ContinuousClock.now

    /// - Parameters:
    ///   - least: Bytes that each answer must have.
    ///   - calls: After so many a client stops by itself.
    ///   - interval: Makes calls due at a fixed rate, and times each from then. So a stall counts for each call it delays.
    init(
        _ count: Int, port: Int, _ method: String, _ request: some WireMessage, least: Int = 1, calls: Int = .max,
        interval: Duration? = nil
    ) {
        self.count = count
        let message = request.encoded()
        for _ in 0..<count {
            startThread(named: method) {
                let result = Result {
                    let connection = try RawConnection(port: port, method: method)
                    var latencies: [Double] = []
                    let start = ContinuousClock.now
                    repeat {
                        let due = interval.map { start + $0 * latencies.count } ?? .now
                        if interval != nil, due > .now { Thread.sleep(forTimeInterval: (due - .now).seconds) }
                        try connection.call(message, least: least)
                        latencies.append((ContinuousClock.now - due).seconds)
                    } while latencies.count < calls && !self.isStopped.load(ordering: .relaxed)
                    return latencies
                }
                self.results.send(result)
            }
        }
    }

    /// One client that puts 256 bytes.
    static func putting(port: Int) -> Callers { Callers(1, port: port, "KV/Put", PutRequest.small) }

    /// Lets them go on for a while, and then waits for the calls under way.
    func stop(after seconds: Double = 0) throws -> Load {
        Thread.sleep(forTimeInterval: seconds)
        self.isStopped.store(true, ordering: .relaxed)
        return try self.wait()
    }

    /// Waits until all have stopped.
    func wait() throws -> Load {
        var results: [Result<[Double], any Error>] = []
        while results.count < self.count { results += self.results.receive() ?? [] }
        let latencies = try results.flatMap { try $0.get() }
        return Load(rate: Double(latencies.count) / (ContinuousClock.now - self.start).seconds, latencies: latencies)
    }
}

extension PutRequest {
    static let small = PutRequest(key: Array("/registry/benchmarks/default/k1".utf8), value: .init(repeating: 0x76, count: 256))
}
