internal import Platform
package import Resources
internal import Synchronization

/// Stores events beside the objects they are about. It counts a repeated event instead of storing it again: the first few times
/// at once, then once a minute at most. The store drops an event an hour after its last time.
package struct EventRecorder: Sendable {
    private let objects: ObjectStore
    private let repeats = Repeats()

    package init(objects: ObjectStore) {
        self.objects = objects
    }

    static let lifetime: Duration = .seconds(3600)
    /// An event that only counts up is stored no more often, once it was counted so often.
    static let pause: Duration = .seconds(60)
    static let countedAtOnce = 5

    /// An event that cannot be written is dropped: no work waits for it.
    /// - Parameter series: What repeats of the event have in common, where their messages differ; nil for the message. The last
    ///   message is kept.
    package func record(_ event: Event, namespace: String, series: String? = nil) async {
        let parts = event.regarding.split(separator: "/")
        guard parts.count == 2 else { return }
        let message = String(FNV1a.checksum((series ?? event.message).utf8), radix: 36)
        let key =
            ObjectKey.eventPrefix(namespace: namespace, kind: String(parts[0]), name: String(parts[1]))
            + "\(event.reason)-\(message)"
        var event = event
        if let before = try? await self.objects.get(StoredEvent.self, key: key), before.event.uid == event.uid {
            let isSoon = event.lastSeen - before.event.lastSeen < Self.pause
            if isSoon, before.event.count >= Self.countedAtOnce { return self.repeats.add(key, at: event.lastSeen) }
            event.firstSeen = before.event.firstSeen
            event.count = before.event.count + 1 + self.repeats.take(key)
        }
        try? await self.objects.putEvent(key: key, value: event.json(), ttl: Self.lifetime)
    }
}

/// How often events were repeated since they were stored last. What a recorder forgets is missing from their counts alone.
private final class Repeats: Sendable {
    private let counts = Mutex<[String: (count: Int, last: Timestamp)]>([:])

    func add(_ key: String, at time: Timestamp) {
        self.counts.withLock { counts in
            counts[key] = ((counts[key]?.count ?? 0) + 1, time)
            // The store has dropped the others.
            if counts.count > 1000 { counts = counts.filter { time - $0.value.last < EventRecorder.lifetime } }
        }
    }

    func take(_ key: String) -> Int { self.counts.withLock { $0.removeValue(forKey: key)?.count ?? 0 } }
}

/// An event as it lies in the store.
package struct StoredEvent: StoredObject {
    package static var keyPrefix: String { "\(ObjectKey.root)events/" }

    package var event: Event
    package var storeKey = ""
    package var modRevision: Int64

    package init(stored value: [UInt8], modRevision: Int64) throws {
        self.event = try Event(json: value)
        self.modRevision = modRevision
    }

    package func storedBytes() -> [UInt8] { self.event.json() }
}
