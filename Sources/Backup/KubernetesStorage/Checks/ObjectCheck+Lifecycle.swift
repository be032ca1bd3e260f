/// Checks that an object is not deleted again.
extension ObjectCheck {
    /// Admission rejects new objects in a namespace or CRD that is missing or terminating.
    static let container = ObjectCheck("container") { write in
        write.containers.map(ObjectLookup.object)
    } _: { write, cluster in
        guard let key = write.containers.first(where: { cluster.objects[$0]?.isTerminating != false }) else { return nil }
        let state = cluster.objects[key] == nil ? "deleted" : "terminating"
        return "\(key.argument) is \(state): run `quorate objects undelete \(key.argument)`"
    }

    /// The garbage collector deletes an object once all its owners are gone.
    static let owner = ObjectCheck("owner") { write in
        (write.owners ?? []).map { .object($0.key) }
    } _: { write, cluster in
        guard let owners = write.owners, let first = write.object.owners.first,
            !owners.contains(where: { cluster.contains($0) && cluster.objects[$0.key]?.isTerminating == false })
        else { return nil }
        let cause =
            owners.isEmpty
            ? "was deleted before it: undelete that instead, even if it exists again" : "is gone, terminating or re-created"
        return "its owner \(first.kind.lowercased())/\(first.name) \(cause)"
    }
}
