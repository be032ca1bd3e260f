import Resources
import StateStore
import TestSupport
import Testing

@testable import APIServer

@Suite("Periodic review of unchanged spec files")
struct SpecReviewTests {
    @Test("A change in the state store is noticed after reviews that found nothing")
    func changeAfterQuietReviews() async throws {
        let desk = try await SpecDesk()
        func review() async {
            desk.clock.advance(by: SpecFiles.reviewInterval)
            await desk.look()
        }
        try await desk.write(spec("orders", "replicas: 3"))
        for _ in 0..<3 { await review() }

        var cluster = try #require(try await desk.cluster())
        cluster.metadata.annotations[SpecFileNote.annotation] = nil
        _ = try await desk.objects.update(cluster)
        await review()
        #expect(try await desk.note()?.file == "/specs/orders.yaml")
    }
}
