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

    /// The time zones of schedules that this machine does not know, with their fields.
    package var unknownZones: [String] {
        let backup = self.spec.backup.map { ("spec.backup", $0.schedule ?? $0.verification?.schedule, $0.timeZone) }
        let defragmentation = self.spec.maintenance.defragmentation.map {
            ("spec.maintenance.defragmentation", $0.schedule, $0.timeZone)
        }
        return [backup, defragmentation].compactMap { rule in
            guard let (field, schedule, zone) = rule, schedule != nil, let zone, self.input.zones[zone] == nil else {
                return nil
            }
            return "\(field).timeZone (\(zone))"
        }
    }
}
