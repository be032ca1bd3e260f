extension EtcdSnapshot: ShownResource {
    public static let rows: [Row<EtcdSnapshot>] = [
        Row("Name", "The snapshot's name.") { snapshot, _ in .word(snapshot.metadata.name) },
        Row("Cluster", "The cluster that it belongs to.", printed: PrinterColumn("string", ".spec.clusterRef")) { snapshot, _ in
            .word(snapshot.spec.clusterRef)
        },
        Row("Phase", "Its phase.", printed: PrinterColumn("string", ".status.phase")) { snapshot, _ in
            .word(snapshot.status.phase.rawValue, snapshot.status.phase.tone)
        },
        Row(
            "Revision", "The store's revision that it has.", printed: PrinterColumn("integer", ".status.artifact.revision")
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
            "Age", "How long ago it was taken, or else asked for.",
            printed: PrinterColumn("date", ".metadata.creationTimestamp")
        ) { snapshot, _ in
            .age(snapshot.status.artifact?.takenAt ?? snapshot.metadata.creationTimestamp)
        },
        Row("Member", "The member that gave it.", commands: .wide, api: .never) { snapshot, _ in
            .text(snapshot.status.artifact?.member)
        },
        Row("SHA256", "How its hash begins.", commands: .wide, api: .never) { snapshot, _ in
            .text(snapshot.status.artifact.map { String($0.sha256.prefix(12)) })
        },
        Row("URI", "Where its file is.", commands: .wide, api: .wide) { snapshot, _ in .text(snapshot.status.artifact?.uri) },
        Row("Message", "What became of it.", commands: .wide, api: .wide) { snapshot, _ in .filled(snapshot.status.message) },
    ]
}

extension EtcdRestore: ShownResource {
    public static let rows: [Row<EtcdRestore>] = [
        Row("Name", "The restore's name.") { restore, _ in .word(restore.metadata.name) },
        Row("Cluster", "The cluster that is restored.", printed: PrinterColumn("string", ".spec.clusterRef")) { restore, _ in
            .word(restore.spec.clusterRef)
        },
        Row("Phase", "Its phase.", printed: PrinterColumn("string", ".status.phase", isLast: true)) { restore, _ in
            .word(restore.status.phase.rawValue, restore.status.phase.tone)
        },
        Row(
            "Approved", "Whether somebody agreed to it.", printed: PrinterColumn("boolean", ".spec.approved")
        ) { restore, _ in
            .word(restore.spec.approved ? "Yes" : "No")
        },
        Row("Revision", "The store's revision that it brings back.") { restore, _ in
            .text(restore.status.report.map { String($0.revision > 0 ? $0.revision : $0.artifact?.revision ?? 0) })
        },
        Row(
            "Age", "How long ago it was asked for.", printed: PrinterColumn("date", ".metadata.creationTimestamp", isLast: true)
        ) { restore, _ in
            .age(restore.metadata.creationTimestamp)
        },
        Row("From", "What it is made from.", commands: .wide, api: .wide) { restore, _ in
            .text(restore.spec.source.from ?? restore.status.report?.artifact?.uri)
        },
        Row("Message", "What became of it.", commands: .wide, api: .wide) { restore, _ in .filled(restore.status.message) },
    ]
}

extension EtcdDrill: ShownResource {
    public static let rows: [Row<EtcdDrill>] = [
        Row("Name", "The drill's name.") { drill, _ in .word(drill.metadata.name) },
        Row("Cluster", "The cluster that practises.", printed: PrinterColumn("string", ".spec.clusterRef")) { drill, _ in
            .word(drill.spec.clusterRef)
        },
        Row("Steps", "What is practised.") { drill, _ in .word(drill.spec.steps.map(\.rawValue).joined(separator: ",")) },
        Row("Phase", "Its phase, or how it ended.", printed: PrinterColumn("string", ".status.phase")) { drill, _ in
            .word(drill.status.phase.rawValue, drill.status.phase.tone)
        },
        Row(
            "Schedule", "When it runs next.", printed: PrinterColumn("string", ".spec.schedule", isLast: true)
        ) { drill, _ in
            .text(drill.spec.schedule)
        },
        Row("Last Run", "How long ago it last ended.", printed: PrinterColumn("date", ".status.completedAt")) { drill, _ in
            .age(drill.status.completedAt)
        },
        Row(
            "Age", "How long ago it was asked for.", printed: PrinterColumn("date", ".metadata.creationTimestamp", isLast: true)
        ) { drill, _ in
            .age(drill.metadata.creationTimestamp)
        },
        Row("Report", "Where its report is.", commands: .wide, api: .wide) { drill, _ in .text(drill.status.report) },
        Row("Message", "What became of it.", commands: .wide, api: .wide) { drill, _ in .filled(drill.status.message) },
    ]
}

extension EtcdHost: ShownResource {
    public static let rows: [Row<EtcdHost>] = [
        Row("Name", "The machine's name.") { host, _ in .word(host.metadata.name) },
        Row("Address", "Where others reach it.", printed: PrinterColumn("string", ".spec.address")) { host, _ in
            .word(host.spec.address)
        },
        Row("Status", "Whether its agent answers, and whether members are placed there.") { host, _ in
            .word(host.condition, host.status.ready ? nil : .bad)
        },
        Row(
            "Ready", "Whether its agent answers.", commands: .never, api: .never,
            printed: PrinterColumn("boolean", ".status.ready")
        ) { host, _ in
            .word(host.status.ready ? "Yes" : "No")
        },
        Row("Members", "How many members are there.", printed: PrinterColumn("integer", ".status.members")) { host, _ in
            .word(String(host.status.members))
        },
        Row("Free", "Free space on its disk.") { host, _ in .size(host.status.free) },
        Row("Zone", "Its label zone.") { host, _ in .filled(host.metadata.labels["zone"] ?? "") },
        Row("Age", "How long ago it joined.", printed: PrinterColumn("date", ".metadata.creationTimestamp")) { host, _ in
            .age(host.metadata.creationTimestamp)
        },
        Row("Version", "The release that its agent runs.", commands: .wide, api: .wide) { host, _ in
            .filled(host.status.version)
        },
        Row("Message", "What is wrong with it.", commands: .wide, api: .wide) { host, _ in .filled(host.status.message) },
    ]
}

extension SnapshotPhase {
    public var tone: Tone {
        switch self {
        case .succeeded: .good
        case .failed: .bad
        case .pending, .inProgress: .notice
        }
    }
}

extension DrillPhase {
    public var tone: Tone {
        switch self {
        case .passed: .good
        case .failed: .bad
        case .pending, .running: .notice
        }
    }
}

extension RestorePhase {
    public var tone: Tone {
        switch self {
        case .succeeded: .good
        case .failed: .bad
        default: .notice
        }
    }
}
