extension EtcdSnapshot: ShownResource {
    package static let rows: [Row<EtcdSnapshot>] = [
        Row("Name", "The snapshot's name.") { snapshot, _ in .word(snapshot.metadata.name) },
        Row("Cluster", "The cluster that it belongs to.", printed: PrinterColumn("string", ".spec.clusterRef")) { snapshot, _ in
            .word(snapshot.spec.clusterRef)
        },
        Row("Phase", "Its phase.", printed: PrinterColumn("string", ".status.phase")) { snapshot, _ in
            snapshot.status.reason == EtcdSnapshotStatus.snapshotMissing
                ? .word("Missing", .bad) : .word(snapshot.status.phase.rawValue, snapshot.status.phase.tone)
        },
        Row(
            "Revision", "The revision that it holds.", printed: PrinterColumn("integer", ".status.artifact.revision")
        ) { snapshot, _ in
            .text(snapshot.status.artifact.map { String($0.revision) })
        },
        Row("Size", "Size of its file.", printed: PrinterColumn("integer", ".status.artifact.sizeBytes")) { snapshot, _ in
            .bytes(snapshot.status.artifact?.sizeBytes)
        },
        Row(
            "Taken", "When it was taken.", commands: .never, api: .never,
            printed: PrinterColumn("date", ".status.artifact.takenAt")
        ) { snapshot, _ in
            .age(snapshot.status.artifact?.takenAt)
        },
        Row(
            "Age", "The age of the snapshot, or of the request.",
            printed: PrinterColumn("date", ".metadata.creationTimestamp")
        ) { snapshot, _ in
            .age(snapshot.status.artifact?.takenAt ?? snapshot.metadata.creationTimestamp)
        },
        Row("Member", "The member that it was read from.", commands: .wide, api: .never) { snapshot, _ in
            .text(snapshot.status.artifact?.member)
        },
        Row("SHA256", "The start of its hash.", commands: .wide, api: .never) { snapshot, _ in
            .text(snapshot.status.artifact.map { String($0.sha256.prefix(12)) })
        },
        Row("URI", "The location of its file.", commands: .wide, api: .wide) { snapshot, _ in
            .text(snapshot.status.artifact?.uri)
        },
        Row("Message", "Its result.", commands: .wide, api: .wide) { snapshot, _ in .filled(snapshot.status.message) },
        .readinessReason,
    ]
}

extension EtcdRestore: ShownResource {
    package static let rows: [Row<EtcdRestore>] = [
        Row("Name", "The restore's name.") { restore, _ in .word(restore.metadata.name) },
        Row("Cluster", "The cluster that is restored.", printed: PrinterColumn("string", ".spec.clusterRef")) { restore, _ in
            .word(restore.spec.clusterRef)
        },
        Row("Phase", "Its phase.", printed: PrinterColumn("string", ".status.phase", isLast: true)) { restore, _ in
            .word(restore.status.phase.rawValue, restore.wasAbandoned ? nil : restore.status.phase.tone)
        },
        Row(
            "Approved", "Whether it was approved.", printed: PrinterColumn("boolean", ".spec.approved")
        ) { restore, _ in
            .word(restore.spec.approved ? "Yes" : "No")
        },
        Row("Revision", "The revision that it restores.") { restore, _ in
            .text(restore.status.report.map { String($0.revision > 0 ? $0.revision : $0.artifact?.revision ?? 0) })
        },
        Row(
            "Age", "The age of the request.", printed: PrinterColumn("date", ".metadata.creationTimestamp", isLast: true)
        ) { restore, _ in
            .age(restore.metadata.creationTimestamp)
        },
        Row("From", "Its source.", commands: .wide, api: .wide) { restore, _ in
            .text(restore.spec.source.from ?? restore.status.report?.artifact?.uri)
        },
        Row("Message", "Its result.", commands: .wide, api: .wide) { restore, _ in .filled(restore.status.message) },
        .readinessReason,
        Row("Reason", "Why it was cancelled or refused.", api: .never, where: { !$0.status.reason.isEmpty }) { restore, _ in
            .filled(restore.status.reason)
        },
    ]

    /// Whether it was cancelled, or is a preview that expired or was refused. Its phase is Failed, but no restore failed.
    private var wasAbandoned: Bool {
        let reason = OneTimeRequests.Refusal(rawValue: self.status.reason)
        return reason == .withdrawn || reason != nil && !self.spec.approved
    }
}

extension EtcdDrill: ShownResource {
    package static let rows: [Row<EtcdDrill>] = [
        Row("Name", "The drill's name.") { drill, _ in .word(drill.metadata.name) },
        Row("Cluster", "The cluster that the drill is for.", printed: PrinterColumn("string", ".spec.clusterRef")) { drill, _ in
            .word(drill.spec.clusterRef)
        },
        Row("Steps", "Its scenarios.") { drill, _ in .word(drill.spec.steps.map(\.rawValue).joined(separator: ",")) },
        Row("Phase", "Its phase or result.", printed: PrinterColumn("string", ".status.phase")) { drill, _ in
            .word(drill.status.phase.rawValue, drill.status.phase.tone)
        },
        Row(
            "Schedule", "When it runs next.", printed: PrinterColumn("string", ".spec.schedule", isLast: true)
        ) { drill, _ in
            .text(drill.spec.schedule)
        },
        Row("Last Run", "The time since its last run.", printed: PrinterColumn("date", ".status.completedAt")) { drill, _ in
            .age(drill.status.completedAt)
        },
        Row(
            "Age", "The age of the request.", printed: PrinterColumn("date", ".metadata.creationTimestamp", isLast: true)
        ) { drill, _ in
            .age(drill.metadata.creationTimestamp)
        },
        Row("Report", "The location of its report.", commands: .wide, api: .wide) { drill, _ in .text(drill.status.report) },
        Row("Message", "Its result.", commands: .wide, api: .wide) { drill, _ in .filled(drill.status.message) },
        .readinessReason,
    ]
}

extension EtcdHost: ShownResource {
    package static let rows: [Row<EtcdHost>] = [
        Row("Name", "The host's name.") { host, _ in .word(host.metadata.name) },
        Row("Address", "Its agent's address.", printed: PrinterColumn("string", ".spec.address")) { host, _ in
            .word(host.spec.address)
        },
        Row("Status", "Whether its agent responds, and whether it accepts new members.") { host, _ in
            .word(host.condition, host.status.ready ? nil : .bad)
        },
        Row(
            "Ready", "Whether its agent responds.", commands: .never, api: .never,
            printed: PrinterColumn("boolean", ".status.ready")
        ) { host, _ in
            .word(host.status.ready ? "Yes" : "No")
        },
        Row("Members", "The number of members on it.", printed: PrinterColumn("integer", ".status.members")) { host, _ in
            .word(String(host.status.members))
        },
        Row("Free", "Free space on its disk.") { host, _ in .size(host.status.free) },
        Row("Zone", "Its zone label.") { host, _ in .filled(host.metadata.labels["zone"] ?? "") },
        Row("Age", "How long ago it joined.", printed: PrinterColumn("date", ".metadata.creationTimestamp")) { host, _ in
            .age(host.metadata.creationTimestamp)
        },
        Row("Version", "Its agent's version.", commands: .wide, api: .wide) { host, _ in
            .filled(host.status.version)
        },
        Row("Message", "Its problem, if any.", commands: .wide, api: .wide) { host, _ in .filled(host.status.message) },
    ]
}

extension Row where Object: ReadinessReporting {
    fileprivate static var readinessReason: Row {
        Row(
            "Reason", "Why it is ready or not.", commands: .never, api: .never,
            printed: PrinterColumn("string", #".status.conditions[?(@.type=="\#(ConditionKind.ready)")].reason"#, isLast: true)
        ) { object, _ in .word(object.readiness.reason) }
    }
}

extension SnapshotPhase {
    package var tone: Tone {
        switch self {
        case .succeeded: .good
        case .failed: .bad
        case .pending, .inProgress: .notice
        }
    }
}

extension DrillPhase {
    package var tone: Tone {
        switch self {
        case .passed: .good
        case .failed: .bad
        case .pending, .running: .notice
        }
    }
}

extension RestorePhase {
    package var tone: Tone {
        switch self {
        case .succeeded: .good
        case .failed: .bad
        default: .notice
        }
    }
}
