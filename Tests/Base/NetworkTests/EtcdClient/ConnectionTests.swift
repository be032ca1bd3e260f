import EtcdWire
import Network
import TestSupport
import Testing

@Suite("Sharing a connection", .timeLimit(.minutes(5)), .enabled(if: !EtcdVersion.enabled.isEmpty, "no etcd is installed"))
struct ConnectionTests {
    @Test("etcd's pings do not end a connection with many quick calls", arguments: EtcdVersion.matrix)
    func quickCalls(version: EtcdVersion) async throws {
        try await withEtcd(version) { etcd, connection in
            for number in 1...1000 {
                let response = try await connection.put(PutRequest(key: Array("k\(number % 100)"), value: [1]))
                #expect(response.header.revision == Int64(number + 1))
            }
            #expect(try etcd.connectionsOfThisProcess() == 1)
        }
    }

    @Test("Late responses to cancelled calls do not fail another call", arguments: EtcdVersion.matrix)
    func cancelledCalls(version: EtcdVersion) async throws {
        try await withEtcd(version, timeout: hangTimeout) { etcd, connection in
            _ = try await connection.status()
            etcd.pause()
            let value = [UInt8](repeating: 1, count: 100)
            let kept = Task { try await connection.put(PutRequest(key: [1], value: value)) }
            let cancelled = (1...100).map { _ in Task { try await connection.range(RangeRequest(key: value)) } }
            try await etcd.waitForUnreadBytes(101 * value.count)
            etcd.resume()
            for call in cancelled { call.cancel() }
            #expect(try await kept.value.header.revision == 2)
            for call in cancelled {
                if case .failure(let error) = await call.result { #expect((error as? EtcdError)?.code == .canceled) }
            }
        }
    }

    @Test("A write that is reported as unsent during a shutdown has not happened", arguments: EtcdVersion.matrix)
    func shutdown(version: EtcdVersion) async throws {
        try await withEtcd(version) { etcd, connection in
            let (written, unsent) = (Collector<[UInt8]>(), Collector<[UInt8]>())
            let writers = (1...16).map { writer in
                Task {
                    for number in 1... {
                        let key = [UInt8]("\(writer)/\(number)")
                        do throws(EtcdError) {
                            _ = try await connection.put(PutRequest(key: key))
                            written.append(key)
                        } catch {
                            if !error.mayHaveHappened { return unsent.append(key) }
                        }
                    }
                }
            }
            try await written.wait { $0.count > 100 }
            try await etcd.stop()
            for writer in writers { await writer.value }
            try etcd.start()
            try await etcd.waitUntilHealthy()
            let keys = Set(try await connection.range(RangeRequest(key: [0], rangeEnd: [0])).kvs.map(\.key))
            #expect(keys.isSuperset(of: written.all) && keys.isDisjoint(with: unsent.all) && unsent.all.count == 16)
        }
    }

    @Test("A snapshot larger than the flow-control window reaches a reader that stalls", arguments: EtcdVersion.matrix)
    func stalledReader(version: EtcdVersion) async throws {
        try await withEtcd(version, timeout: hangTimeout) { _, connection in
            let value = [UInt8](repeating: 1, count: 1 << 20)
            for key in UInt8(1)...24 { _ = try await connection.put(PutRequest(key: [key], value: value)) }
            let sizes = Collector<Int>()
            try await connection.snapshot { chunk in
                // The server fills the window while these bytes pass on the other connection.
                if sizes.all.isEmpty { _ = try await connection.range(RangeRequest(key: [0], rangeEnd: [0])) }
                sizes.append(chunk.blob.count)
            }
            #expect(sizes.all.reduce(0, +) > 24 << 20)
        }
    }
}
