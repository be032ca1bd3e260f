internal import Platform

/// The end of objects.
extension APIServer {
    /// - Parameter options: A `DeleteOptions`, or null.
    mutating func delete(_ key: ObjectKey, _ stored: Node, options: Node) throws(Refusal) -> Node {
        try self.checkUID(options.at("preconditions", "uid")?.string ?? "", key, stored)
        if let version = options.at("preconditions", "resourceVersion")?.string, version != stored.resourceVersion {
            throw .conflict(key, "Precondition failed: ResourceVersion in precondition: \(version)")
        }
        let cascade = ["Foreground": "foregroundDeletion", "Orphan": "orphan"][options["propagationPolicy"]?.string ?? ""]
        return self.end(key, grace: options["gracePeriodSeconds"]?.int.flatMap { Int64(exactly: $0) }, finalizer: cascade)
            ?? .mapping([
                "kind": "Status", "apiVersion": "v1", "metadata": .mapping([:]), "status": "Success",
                "details": .mapping(["name": .string(key.name), "uid": .string(stored.uid)]),
            ])
    }

    /// Deletes an object, or marks it where something must happen first.
    /// - Parameter grace: How many seconds a pod has; nil for what it says itself.
    /// - Returns: The object, if it is still there.
    @discardableResult
    mutating func end(_ key: ObjectKey, grace: Int64? = nil, finalizer: String? = nil) -> Node? {
        guard var object = self.table[key] else { return nil }
        let seconds = self.grace(of: key, object, wanted: grace)
        if let finalizer, !object.finalizers.contains(finalizer) {
            object.set(.sequence((object.finalizers + [finalizer]).map { .string($0) }), "metadata", "finalizers")
        }
        if seconds == 0, object.finalizers.isEmpty, key.resource != "namespaces" {
            self.remove(key)
            return nil
        }
        let before = object.metadata["deletionGracePeriodSeconds"]?.int
        if !object.isBeingDeleted || before.map({ $0 > Int128(seconds) }) == true {
            object.set(.string("\(self.now + .seconds(seconds))"), "metadata", "deletionTimestamp")
            object.set(key.resource == "pods" && seconds > 0 ? .int(seconds) : nil, "metadata", "deletionGracePeriodSeconds")
        }
        return self.table.put(key, object)
    }

    /// Only pods that run somewhere have time to end.
    private func grace(of key: ObjectKey, _ object: Node, wanted: Int64?) -> Int64 {
        let phase = object.at("status", "phase")?.string
        guard key.resource == "pods", object.at("spec", "nodeName") != nil, phase != "Succeeded", phase != "Failed" else {
            return 0
        }
        return wanted ?? object.at("spec", "terminationGracePeriodSeconds")?.int.flatMap { Int64(exactly: $0) } ?? 30
    }

    /// Takes an object away whatever it still waits for.
    @discardableResult
    mutating func remove(_ key: ObjectKey) -> Node? {
        self.owners[key] = nil
        return self.table.remove(key)
    }

    /// The last step of a pod's end: its node says that nothing of it runs any more.
    mutating func finish(_ key: ObjectKey) {
        guard var object = self.table[key] else { return }
        if object.finalizers.isEmpty {
            self.remove(key)
        } else {
            object.set(nil, "metadata", "deletionGracePeriodSeconds")
            object.set("Succeeded", "status", "phase")
            self.table.put(key, object)
        }
    }
}
