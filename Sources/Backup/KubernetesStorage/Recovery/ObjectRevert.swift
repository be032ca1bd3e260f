internal import Platform

/// Compares an object with the earlier version that is to replace it.
package struct ObjectRevert: Sendable {
    private let earlier: [UInt8]
    private let current: [UInt8]?

    /// - Parameter current: Nil if the object does not exist.
    package init(to earlier: [UInt8], from current: [UInt8]?) {
        self.earlier = earlier
        self.current = current
    }

    private static let remedy = "apply the output of `objects get --for-apply`"

    /// Why the two values are not versions of one live object.
    var identityObstacle: String? {
        guard let current, !DeletionTracker.isTerminating(current) else { return "it is deleted: use `objects undelete`" }
        if DeletionTracker.isTerminating(self.earlier) { return "it was being deleted at that point" }
        guard let before = ObjectMetadata(self.earlier), let now = ObjectMetadata(current) else { return nil }
        return before.uid == now.uid
            ? nil : "it was re-created since, and its dependents would lose their owner: \(Self.remedy)"
    }

    /// Why the earlier version must not be written.
    package var obstacle: String? {
        if let identityObstacle { return identityObstacle }
        guard let before = ObjectMetadata(self.earlier), let now = self.current.flatMap(ObjectMetadata.init) else { return nil }
        if !before.owners.isEmpty, Set(before.owners.map(\.uid)).isDisjoint(with: now.owners.map(\.uid)) {
            return "its owners have changed, and the garbage collector could delete it: \(Self.remedy)"
        }
        guard ["PersistentVolume", "PersistentVolumeClaim"].contains(now.kind) else { return nil }
        let bindings = [self.earlier, self.current ?? []].map { Self.decode($0)?.node["spec"] }.map {
            $0?["claimRef"]?["uid"] ?? $0?["volumeName"]
        }
        return bindings[0] == bindings[1] ? nil : "its binding has changed, and Kubernetes could reclaim the volume"
    }

    /// The revert as the checks see it.
    /// - Parameter object: The summary of the earlier version.
    package func write(of object: ObjectSummary) -> ProposedWrite {
        var write = ProposedWrite(.revert, object)
        if let before = Self.decode(self.earlier), let now = self.current.flatMap(Self.decode) {
            write.versions = (before.node, now.node)
        }
        return write
    }

    /// A line for each difference, without the status and what else the cluster sets.
    package func contentDifferences(showsSecrets: Bool) -> [String] {
        guard let before = Self.decode(self.earlier), let now = self.current.flatMap(Self.decode) else { return [] }
        return before.cleanedForApply().differences(from: now.cleanedForApply(), showsSecrets: showsSecrets)
    }

    private static func decode(_ value: [UInt8]) -> DecodedObject? { try? DecodedObject(value, revision: nil) }
}
