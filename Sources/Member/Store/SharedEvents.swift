package import EtcdWire

/// One response for many watches: each is told the same, under its own id.
package struct SharedWatchResponse: Sendable {
    /// Without a `watchID`.
    package var response: WatchResponse
    package var watchIDs: [Int64]
}

/// The events that watches have not taken yet. Watches that were told the same share one list, which they know by its
/// number: an event costs a watch the change of that number, and each list is encoded once.
struct SharedEvents: Sendable {
    /// A shorter list, and one more event.
    private struct List {
        var shorter = -1
        var event = -1
        var firstRevision: Int64?
        /// The list that was made of this one last.
        var longer = 0
    }

    private var events: [WatchEvent] = []
    /// The first two are empty: for watches without and with previous values, which never share an event.
    private var lists = [List(), List()]

    /// Bytes of keys and values in all lists, where a list does not count what it continues.
    private(set) var bytes = 0

    /// Lists have numbers below this.
    var count: Int { self.lists.count }

    /// - Returns: The event's number.
    mutating func add(_ event: WatchEvent) -> Int {
        self.events.append(event)
        return self.events.count - 1
    }

    /// The number of the list that has all that a watch has pending, and then `event`.
    mutating func appending(_ event: Int, for watcher: Watcher) -> Int {
        let list = watcher.pending ?? (watcher.prevKv ? 1 : 0)
        if self.lists[self.lists[list].longer].event != event {
            let first = self.lists[list].firstRevision ?? self.events[event].kv.modRevision
            self.bytes += self.events[event].bytes
            self.lists[list].longer = self.lists.count
            self.lists.append(List(shorter: list, event: event, firstRevision: first))
        }
        return self.lists[list].longer
    }

    func firstRevision(of list: Int) -> Int64? { self.lists[list].firstRevision }

    subscript(list: Int) -> [WatchEvent] {
        var events: [WatchEvent] = []
        var rest = self.lists[list]
        while rest.event >= 0 {
            events.append(self.events[rest.event])
            rest = self.lists[rest.shorter]
        }
        events.reverse()
        return events
    }
}

extension WatchEvent {
    fileprivate var bytes: Int { self.kv.key.count + self.kv.value.count + (self.prevKv?.value.count ?? 0) }
}
