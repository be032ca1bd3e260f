import Platform
import Testing

@testable import EtcdFiles

/// Free pages against a set.
@Suite struct FreelistTests {
    @Test(arguments: 1...20 as ClosedRange<UInt64>) func randomRuns(seed: UInt64) {
        var random = SeededRandom(seed: seed)
        var expected = Set<UInt64>((2..<UInt64.random(in: 3...400, using: &random)).filter { _ in random.chance(0.4) })
        var list = Freelist(pages: expected.sorted())
        for step in 0..<400 {
            let count = random.chance(0.5) ? 1 : Int.random(in: 1...70, using: &random)
            let first = expected.sorted().first { start in (start..<start + UInt64(count)).allSatisfy(expected.contains) }
            if random.chance(0.5) {
                #expect(list.allocate(count) == first, "seed \(seed), step \(step)")
                if let first { expected.subtract(first..<first + UInt64(count)) }
            } else {
                let start = UInt64.random(in: 2...500, using: &random)
                list.insert(PageRun(start: start, count: count))
                expected.formUnion(start..<start + UInt64(count))
            }
            #expect(list.pages == expected.sorted() && list.count == expected.count, "seed \(seed), step \(step)")
        }
    }

    @Test("Allocation finds the first run in a fragmented file of many blocks", arguments: 1...5 as ClosedRange<UInt64>)
    func manyBlocks(seed: UInt64) {
        var random = SeededRandom(seed: seed)
        var isFree = (0..<9000).map { (2..<4000).contains($0) && random.chance(0.3) }
        var list = Freelist(pages: isFree.indices.filter { isFree[$0] }.map { UInt64($0) })
        for step in 0..<300 {
            let count = Int.random(in: random.chance(0.9) ? 1...40 : 900...2500, using: &random)
            if random.chance(0.4) {
                let start = 1024 * Int.random(in: 1...6, using: &random) + Int.random(in: -30...30, using: &random)
                list.insert(PageRun(start: UInt64(start), count: count))
                for page in start..<start + count { isFree[page] = true }
                continue
            }
            let first = isFree.split(separator: false).first { $0.count >= count }?.startIndex
            #expect(list.allocate(count) == first.map { UInt64($0) }, "seed \(seed), step \(step)")
            if let first { for page in first..<first + count { isFree[page] = false } }
        }
    }

    @Test("A run that was too short is found once it grows in a later block", arguments: [24, 1048, 2072])
    func growingRun(length: Int) {
        let end = UInt64(1000 + length)
        var list = Freelist(pages: [2] + Array(1000..<end))
        #expect(list.allocate(length + 1) == nil)
        list.insert(PageRun(start: end, count: 1))
        #expect(list.allocate(length + 1) == 1000)
    }

    @Test(arguments: [3, 64, 65, 127, 128, 129, 1000] as [UInt64]) func whatIsNotUsedIsFree(highWaterMark: UInt64) {
        var used = [UInt64](repeating: 0, count: Int(highWaterMark / 64) + 1)
        let inUse = stride(from: UInt64(2), to: highWaterMark, by: 3)
        for page in inUse { used[Int(page / 64)] |= 1 << (page % 64) }
        let list = Freelist(unused: used, highWaterMark: highWaterMark)
        #expect(list.pages == (2..<highWaterMark).filter { !Set(inUse).contains($0) })
        #expect(list.count == list.pages.count)
    }
}
