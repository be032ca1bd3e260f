import Backups
import Dispatch
import Platform
import Testing

@testable import Workers

@Suite("A follower does not wait for its scans")
struct ReplicaScansTests {
    @Test("A scan that is still running completes in a later step, unless it is cancelled", arguments: [false, true])
    func slowScan(isCancelled: Bool) async throws {
        let results = try await blocking { () -> [Bool] in
            let (scans, disk) = (ReplicaScans(isInline: false), SimulatedDisk(seed: 1))
            let (gate, ended) = (DispatchSemaphore(value: 0), DispatchSemaphore(value: 0))
            var results: [Bool] = []
            try scans.start(.pageCheck) { job -> any DiskFile in
                gate.wait()
                defer { ended.signal() }
                return try disk.paced(for: job).open("/file", .create)
            } completion: { result in
                results.append((try? result.get()) != nil)
            }
            try scans.complete()
            #expect(scans.isRunning(.pageCheck) && results.isEmpty)
            if isCancelled { scans.cancel() }
            gate.signal()
            ended.wait()
            while !scans.isEmpty { try scans.complete() }
            #expect(try (disk.stat("/file") == nil) == isCancelled)
            return results
        }
        #expect(results == (isCancelled ? [] : [true]))
    }
}
