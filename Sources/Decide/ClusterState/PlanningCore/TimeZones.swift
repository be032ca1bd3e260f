package import Platform
internal import Resources

extension RuleContext {
    /// The rules of a schedule's time zone. Nil when this machine does not know the zone: then the schedule waits, rather than
    /// run at wrong times.
    package mutating func zone(_ name: String?, of field: String, toDo action: String) -> ZoneRules? {
        guard let name else { return .utc }
        if let rules = self.input.zones[name] { return rules }
        self.block(
            action, "\(field).timeZone: this host does not have the time zone \(name)",
            until: "the spec names a known time zone, or tzdata is installed")
        return nil
    }

    /// The time zone of the backups' schedules, if there is a schedule and this machine does not know the zone.
    package var unknownBackupZone: String? {
        self.spec.backup.flatMap { self.unknown($0.timeZone, of: $0.schedule ?? $0.verification?.schedule) }
    }

    /// The time zones of schedules that this machine does not know, with their fields.
    package var unknownZones: [String] {
        let defragmentation = self.spec.maintenance.defragmentation.flatMap { self.unknown($0.timeZone, of: $0.schedule) }
        return [("spec.backup", self.unknownBackupZone), ("spec.maintenance.defragmentation", defragmentation)]
            .compactMap { field, zone in zone.map { "\(field).timeZone (\($0))" } }
    }

    private func unknown(_ zone: String?, of schedule: String?) -> String? {
        guard schedule != nil, let zone, self.input.zones[zone] == nil else { return nil }
        return zone
    }
}
