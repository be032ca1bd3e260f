internal import Platform
internal import Resources
internal import StateStore
internal import Testing

struct EventRecorderTests {
    @Test("Events that repeat are one with a count, also where their figures differ; in a rush few of them are stored")
    func counted() async throws {
        let store = try await EmbeddedStore.open(directory: "/store", disk: SimulatedDisk(seed: 1))
        let objects = ObjectStore(store)
        let recorder = EventRecorder(objects: objects)
        let start = Timestamp(seconds: 1_800_000_000)
        func record(_ seconds: Int64, _ series: String) async throws -> [Event] {
            let event = Event(
                regarding: "EtcdCluster/orders", type: .warning, reason: "MemberEnded", message: "\(series) after \(seconds)s",
                time: start + .seconds(seconds))
            await recorder.record(event, namespace: "default", series: series)
            return try await objects.list(StoredEvent.self).items.map(\.event)
        }
        var events: [Event] = []
        for second in 0..<8 { events = try await record(Int64(second), "orders-2 killed") }
        #expect(events.map(\.count) == [5] && events[0].message == "orders-2 killed after 4s")
        events = try await record(64, "orders-2 killed")
        #expect(events.map(\.count) == [9] && events[0].firstSeen == start)
        #expect(events[0].message == "orders-2 killed after 64s")
        #expect(try await record(65, "orders-3 killed").count == 2)
        try await store.close()
    }
}
