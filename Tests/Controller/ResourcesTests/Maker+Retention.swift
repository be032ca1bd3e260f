import Platform
import Resources

extension Maker {
    mutating func pendingRemoval() -> PendingRemoval {
        var removal = PendingRemoval(copy: self.maybe { $0.text() }, cause: self.text())
        removal.id = self.maybe { $0.text() }
        removal.deadline = self.maybe { $0.time() }
        removal.snapshotCount = self.int()
        removal.walBefore = self.maybe { $0.time() }
        return removal
    }
}
