internal import Backups
internal import Resources

extension DecisionBuilder {
    /// Damage in the WAL archive that no usable snapshot makes up for: a restore of the latest data would end there.
    var archiveDamage: Timeline.Gap? {
        guard let gap = self.catalog[self.status.clusterID].flatMap({ $0.path(from: $0.snapshots.last).gap }) else {
            return nil
        }
        return gap.cause == .damagedArchive ? gap : nil
    }
}
