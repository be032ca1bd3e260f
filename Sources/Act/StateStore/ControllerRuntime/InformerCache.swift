internal import EtcdWire

/// The objects that an informer knows, at one revision.
package struct InformerSnapshot<Object: StoredObject>: Sendable {
    /// By key.
    package var objects: [String: Object] = [:]
    /// Why values could not be read, by key. `objects` still has the last readable value.
    package var unreadable: [String: String] = [:]
    /// Every change up to this revision is in.
    package var revision: Int64 = 0
    /// False until the first list. Until then a missing object proves nothing.
    package var isFilled = false

    package init() {}
}

/// The informer without its tasks: lists and watch responses go in, the keys that changed come out.
///
/// Late and repeated events are ignored: an event counts only if its revision is newer than the snapshot's. An unreadable
/// object never replaces a readable one.
struct InformerCache<Object: StoredObject>: Sendable {
    private(set) var snapshot = InformerSnapshot<Object>()
    /// Finds an object's group; see ``Informer``.
    private let group: Informer<Object>.Grouping?
    /// The keys of each group's objects: always those that `snapshot` has.
    private var groups: [String: Set<String>] = [:]

    init(groupedBy group: Informer<Object>.Grouping? = nil) {
        self.group = group
    }

    /// The objects of a group, in the order of keys.
    func objects(in group: String) -> [Object] {
        (self.groups[group] ?? []).sorted().compactMap { self.snapshot.objects[$0] }
    }

    /// Moves a key between groups.
    /// - Returns: The groups that it is concerned with, of which there may be none; the key itself where nothing is grouped.
    private mutating func regroup(_ key: String, from old: Object?, to new: Object?) -> [String] {
        guard let group = self.group else { return [key] }
        let (before, after) = (old.flatMap(group), new.flatMap(group))
        if before != after {
            if let before {
                self.groups[before]?.remove(key)
                if self.groups[before]?.isEmpty ?? false { self.groups[before] = nil }
            }
            if let after { self.groups[after, default: []].insert(key) }
        }
        return [before, before == after ? nil : after].compactMap(\.self)
    }

    /// Replaces all objects with those of a list.
    /// - Returns: What changed, sorted: keys, or groups.
    mutating func replace(with list: ObjectList<Object>) -> [String] {
        var fresh: [String: Object] = [:]
        for (key, object) in zip(list.keys, list.items) { fresh[key] = object }
        for key in list.unreadable.keys where fresh[key] == nil { fresh[key] = self.snapshot.objects[key] }
        let old = self.snapshot.objects
        let changed = Set(old.keys).union(fresh.keys).filter { old[$0]?.modRevision != fresh[$0]?.modRevision }
        let newlyUnreadable = list.unreadable.filter { self.snapshot.unreadable[$0.key] != $0.value }.keys
        self.snapshot.objects = fresh
        self.snapshot.unreadable = list.unreadable
        self.snapshot.revision = list.revision
        self.snapshot.isFilled = true
        return Set(changed.union(newlyUnreadable).flatMap { self.regroup($0, from: old[$0], to: fresh[$0]) }).sorted()
    }

    /// Applies one watch response.
    /// - Returns: What changed, in the order of changes: keys, or groups.
    mutating func apply(_ response: WatchResponse) -> [String] {
        var changed: [String] = []
        for event in response.events where event.kv.modRevision > self.snapshot.revision {
            guard let key = String(validating: event.kv.key, as: UTF8.self) else {
                self.snapshot.unreadable[String(decoding: event.kv.key, as: UTF8.self)] = "the key is not UTF-8"
                continue
            }
            let old = self.snapshot.objects[key]
            self.apply(event, key: key)
            for name in self.regroup(key, from: old, to: self.snapshot.objects[key]) where changed.last != name {
                changed.append(name)
            }
        }
        // The events of one revision belong together: it counts as seen once its last fragment is in.
        if !response.fragment, let last = response.events.last?.kv.modRevision {
            self.snapshot.revision = max(self.snapshot.revision, last)
        }
        let isProgress = response.events.isEmpty && !response.created && !response.canceled && !response.fragment
        if isProgress { self.snapshot.revision = max(self.snapshot.revision, response.header.revision) }
        return changed
    }

    private mutating func apply(_ event: WatchEvent, key: String) {
        switch event.type {
        case .delete:
            self.snapshot.objects[key] = nil
            self.snapshot.unreadable[key] = nil
        case .put:
            do {
                self.snapshot.objects[key] = try Object(stored: event.kv.value, modRevision: event.kv.modRevision)
                self.snapshot.unreadable[key] = nil
            } catch { self.snapshot.unreadable[key] = "\(error)" }
        }
    }
}
