/// A check that cannot read an object has not passed. What it reads follows from its lookups, so this covers new checks too.
extension ObjectCheck {
    /// The name with which `--skip-check` accepts that checks could not be made. Conflicts that they do find still count.
    static let unreadableName = "unreadable"

    /// The object being written, or else a current one, that this check needs and cannot read.
    func unreadableInput(of write: ProposedWrite, in cluster: CurrentObjects) -> ObjectSummary? {
        guard !self.handlesUnreadable, write.kind != .completed, !write.object.isApplicationData else { return nil }
        // Encrypted Secrets are normal, so the checks that apply to all kinds go by their keys.
        func isUnreadable(_ object: ObjectSummary) -> Bool {
            !object.isReadable && (object.encryptionKey == nil || !self.kinds.isEmpty)
        }
        // `encrypted-volume` decides on a volume, so that accepting unreadable objects in general cannot erase data.
        if isUnreadable(write.object) { return write.object.key.resource == .volumes ? nil : write.object }
        let replaced = cluster.replaced(by: write)
        if let replaced, isUnreadable(replaced) { return replaced }
        // A revert that takes nothing new cannot conflict with other objects of its kind.
        let takesNothing = replaced?.allocations == write.object.allocations && replaced?.addresses == write.object.addresses
        for lookup in self.lookups(write) {
            if case .list(let listing) = lookup, listing.resource == write.object.key.resource, takesNothing { continue }
            if let object = cluster.unreadableObjects(in: lookup).filter(isUnreadable).min(by: { $0.key < $1.key }) {
                return object
            }
        }
        return nil
    }
}
