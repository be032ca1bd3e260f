import Platform
import Synchronization
import TestSupport
import Testing

struct PipelineTests {
    @Test("The consumer gets all elements in order, and the producer is never far ahead")
    func order() async throws {
        let (elements, lead) = try await onOwnThread {
            let taken = Counter()
            let pipeline = Pipeline<Int, [Int]>(named: "test") { next in
                var all: [Int] = []
                while let element = next() {
                    all.append(element)
                    taken.value.store(all.count, ordering: .sequentiallyConsistent)
                }
                return all
            }
            var lead = 0
            for element in 0..<10_000 {
                pipeline.send(element)
                lead = max(lead, element - taken.value.load(ordering: .sequentiallyConsistent))
            }
            return (pipeline.finish(), lead)
        }
        #expect(elements == Array(0..<10_000) && lead <= 9)
    }

    @Test("A consumer that ends early stops the producer")
    func earlyEnd() async throws {
        let (first, sent) = try await onOwnThread {
            let pipeline = Pipeline<Int, Int?>(named: "test") { next in next() }
            var sent = 0
            while pipeline.send(sent) { sent += 1 }
            return (pipeline.finish(), sent)
        }
        #expect(first == 0 && sent <= 9)
    }

    private final class Counter: Sendable {
        let value = Atomic(0)
    }
}
