import EtcdWire
import Platform
import Testing

@testable import StateStore

@Suite struct InformerCacheTests {
    private static func put(_ name: String, _ text: String, _ revision: Int64) -> WatchEvent {
        let note = Note(name, text)
        let stored = KeyValue(key: Array(note.storeKey.utf8), modRevision: revision, value: note.storedBytes())
        return WatchEvent(type: .put, kv: stored)
    }

    private static func deletion(_ name: String, _ revision: Int64) -> WatchEvent {
        WatchEvent(type: .delete, kv: KeyValue(key: Array(Note(name, "").storeKey.utf8), modRevision: revision))
    }

    @Test func whatComesTwiceOrLateChangesNothing() {
        var cache = InformerCache<Note>()
        _ = cache.replace(with: ObjectList(revision: 4))
        let first = WatchResponse(events: [Self.put("a", "1", 5)])
        #expect(cache.apply(first) == ["/notes/a"])
        #expect(cache.apply(WatchResponse(events: [Self.put("a", "2", 6)])) == ["/notes/a"])
        #expect(cache.apply(first) == [] && cache.snapshot.objects["/notes/a"]?.text == "2")
        let last = WatchResponse(events: [Self.deletion("a", 7)])
        #expect(cache.apply(last) == ["/notes/a"])
        #expect(cache.apply(first) == [] && cache.apply(last) == [] && cache.snapshot.objects.isEmpty)
        #expect(cache.snapshot.revision == 7)
    }

    @Test func aRevisionIsInOnceItsLastFragmentIs() {
        var cache = InformerCache<Note>()
        _ = cache.replace(with: ObjectList(revision: 4))
        #expect(cache.apply(WatchResponse(fragment: true, events: [Self.put("a", "1", 5)])) == ["/notes/a"])
        #expect(cache.snapshot.revision == 4)
        #expect(cache.apply(WatchResponse(events: [Self.put("b", "1", 5)])) == ["/notes/b"])
        #expect(cache.snapshot.revision == 5 && cache.snapshot.objects.count == 2)
    }

    @Test func progressMovesTheRevisionAndNothingElseDoes() {
        var cache = InformerCache<Note>()
        _ = cache.replace(with: ObjectList(revision: 4))
        _ = cache.apply(WatchResponse(header: ResponseHeader(revision: 9), created: true))
        #expect(cache.snapshot.revision == 4)
        _ = cache.apply(WatchResponse(header: ResponseHeader(revision: 9)))
        #expect(cache.snapshot.revision == 9)
    }

    @Test func aListTellsOnlyOfWhatDiffers() {
        var cache = InformerCache<Note>()
        var (same, old, new) = (Note("same", "1"), Note("old", "1"), Note("new", "1"))
        (same.modRevision, old.modRevision, new.modRevision) = (1, 2, 3)
        let keys = { (notes: [Note]) in notes.map(\.storeKey) }
        _ = cache.replace(with: ObjectList(items: [old, same], keys: keys([old, same]), revision: 2))
        let changed = cache.replace(with: ObjectList(items: [new, same], keys: keys([new, same]), revision: 4))
        #expect(changed == ["/notes/new", "/notes/old"])
    }

    /// Whatever happens to the objects, each group has its own, and a change names the groups that it concerns.
    @Test func groupsFollowTheObjects() {
        // The first letter of the text; a finished one concerns nobody.
        @Sendable func group(_ note: Note) -> String? { note.text.hasPrefix("-") ? nil : String(note.text.prefix(1)) }
        var random = SeededRandom(seed: 7)
        var cache = InformerCache<Note>(groupedBy: group)
        for revision in 1...2000 as ClosedRange<Int64> {
            let (name, before) = ("n\(Int.random(in: 0..<12, using: &random))", cache.snapshot.objects)
            let text = ["a1", "a2", "b1", "c1", "-"].randomElement(using: &random) ?? ""
            let told: [String]
            switch Int.random(in: 0..<10, using: &random) {
            case 0:
                // A list after a time in which much happened.
                var items: [Note] = before.values.filter { _ in Bool.random(using: &random) }.sorted { $0.name < $1.name }
                for index in items.indices where Bool.random(using: &random) {
                    (items[index].text, items[index].modRevision) = (text, revision)
                }
                told = cache.replace(with: ObjectList(items: items, keys: items.map(\.storeKey), revision: revision))
            case 1...3: told = cache.apply(WatchResponse(events: [Self.deletion(name, revision)]))
            default: told = cache.apply(WatchResponse(events: [Self.put(name, text, revision)]))
            }
            let after = cache.snapshot.objects
            let changed = Set(before.keys).union(after.keys).filter { before[$0] != after[$0] }
            let expected = Set(changed.flatMap { [before[$0], after[$0]].compactMap { $0.flatMap(group) } })
            #expect(Set(told) == expected && told.count == expected.count, "revision \(revision)")
            for name in ["a", "b", "c"] {
                let own = after.values.filter { group($0) == name }.sorted { $0.storeKey < $1.storeKey }
                #expect(cache.objects(in: name) == own, "revision \(revision)")
            }
        }
    }
}
