import EtcdFiles
import EtcdWire
import Platform
import Testing

@testable import Store

@Suite("Long ranges")
struct LongRangeTests {
    /// The answer, read in parts of a size.
    private static func bytes(of response: Store.RangeAnswer, _ backend: BoltBackend, part: Int = .max) throws -> [UInt8]? {
        guard case .long(let range) = response else { return nil }
        var reader = try range.reader(of: backend.snapshot())
        var bytes: [UInt8] = []
        while reader.left > 0 { bytes += try reader.take(min(part, reader.left)) }
        return bytes
    }

    /// Every order and target, also a target without an order, with and without limit, filter and values.
    private static var arrangements: [RangeRequest] {
        RangeRequest.SortOrder.allCases.flatMap { order in
            RangeRequest.SortTarget.allCases.flatMap { target in
                (0..<8).map { choice in
                    var request = RangeRequest(key: Array("k".utf8), rangeEnd: Array("l".utf8))
                    request.sortOrder = order
                    request.sortTarget = target
                    request.limit = choice & 1 == 0 ? 0 : 150
                    request.minModRevision = choice & 2 == 0 ? 0 : 800
                    request.keysOnly = choice & 4 != 0
                    return request
                }
            }
        }
    }

    @Test("What another thread reads is the answer, byte for byte, whatever is committed")
    func sameBytes() throws {
        let backend = try BoltBackend(try BoltDatabase.open("/db", disk: SimulatedDisk(seed: 1)))
        var store = try Store(backend: backend)
        var (index, committed) = (UInt64(0), Int64(0))
        func put(_ number: Int, _ count: Int) throws {
            index += 1
            let request = PutRequest(key: Array("k\(number % 300)".utf8), value: [UInt8](repeating: 7, count: count))
            let entry = RaftEntry(term: 1, index: index, data: InternalRaftRequest(operation: .put(request)).encoded())
            guard case .success = store.apply(entry, try EntryContent(entry), uptime: .zero) else {
                Issue.record("the put failed")
                return
            }
        }
        for number in 0..<1000 {
            try put(number, number * 37 % 1000)
            if number == 200 {
                let request = RangeRequest(key: Array("k".utf8), rangeEnd: Array("l".utf8))
                let expected = try store.range(request).encoded()
                #expect(try Self.bytes(of: store.range(request, committed: 0), backend) == expected, "nothing is committed")
            }
            guard number == 850 else { continue }
            try store.prepareCommit()
            try backend.commit()
            committed = store.revision
        }
        for change: (inout RangeRequest) -> Void in [
            { _ in }, { $0.limit = 200 }, { $0.revision = 600 }, { $0.limit = 300 }, { $0.limit = 299 },
        ] {
            var request = RangeRequest(key: Array("k".utf8), rangeEnd: Array("l".utf8))
            change(&request)
            let expected = try store.range(request).encoded()
            for part in [3, 101, 1000, 5000, .max] {
                #expect(try Self.bytes(of: store.range(request, committed: committed), backend, part: part) == expected)
            }
        }
        for request in Self.arrangements {
            let isSame =
                try Self.bytes(of: store.range(request, committed: committed), backend) == store.range(request).encoded()
            #expect(isSame, "\(request)")
        }
        // Of few keys the answer comes at once.
        for change: (inout RangeRequest) -> Void in [{ $0.limit = 2 }, { $0.countOnly = true }] {
            var request = RangeRequest(key: Array("k".utf8), rangeEnd: Array("l".utf8))
            change(&request)
            guard case .response(let response) = try store.range(request, committed: committed) else {
                Issue.record("\(request)")
                continue
            }
            #expect(try response == store.range(request))
        }
    }
}
