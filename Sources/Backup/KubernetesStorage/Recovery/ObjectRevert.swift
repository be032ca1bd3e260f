internal import YAML

/// Compares an object with the earlier version that is to replace it.
package struct ObjectRevert: Sendable {
    private let earlier: [UInt8]
    private let current: [UInt8]?

    /// - Parameter current: Nil if the object does not exist.
    package init(to earlier: [UInt8], from current: [UInt8]?) {
        self.earlier = earlier
        self.current = current
    }

    package var isNeeded: Bool { self.earlier != self.current }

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

    /// Changes whenever what would be overwritten does, apart from the status. It may hold secrets.
    package var identity: [UInt8] {
        self.current.flatMap(Self.decode)?.cleanedForApply().node.json() ?? self.current ?? []
    }

    package func differences(showsSecrets: Bool) -> [String] {
        guard let before = Self.decode(self.earlier), let now = self.current.flatMap(Self.decode) else { return [] }
        return before.differences(from: now, showsSecrets: showsSecrets)
    }

    /// The same, without the status and what else the cluster sets.
    package func contentDifferences(showsSecrets: Bool) -> [String] {
        guard let before = Self.decode(self.earlier), let now = self.current.flatMap(Self.decode) else { return [] }
        return before.cleanedForApply().differences(from: now.cleanedForApply(), showsSecrets: showsSecrets)
    }

    package var warnings: [String] {
        guard let before = Self.decode(self.earlier), let now = self.current.flatMap(Self.decode) else {
            return ["The object is encrypted or malformed, so its versions and their UIDs were not compared."]
        }
        return Set(before.unknown + now.unknown).sorted().map { "Not compared: \($0)." }
    }

    /// Why a later value shows that the revert did not last. Controllers may update the status and their own annotations.
    package func loss(in value: [UInt8]?) -> String? {
        guard let value, !DeletionTracker.isTerminating(value) else { return "it was deleted after the revert" }
        guard value != self.earlier else { return nil }
        guard let wanted = Self.decode(self.earlier), let found = Self.decode(value) else {
            return "it was written again after the revert, and cannot be decoded to compare it"
        }
        let content = [wanted, found, self.current.flatMap(Self.decode)].map { $0?.cleanedForApply().node }
        let bodies = content.map { $0?.mapping?.entries.filter { $0.key != "metadata" } }
        // The second case is a revert of only labels or annotations.
        guard bodies[0] != bodies[1] || content[0] != content[1] && content[1] == content[2] else { return nil }
        return
            "\(found.fieldManager(since: wanted) ?? "another client") changed it again. If it is applied from Git, revert it there"
    }

    private static func decode(_ value: [UInt8]) -> DecodedObject? { try? DecodedObject(value, revision: nil) }
}
