internal import Client
internal import ObjectRecovery
internal import Planning
internal import Platform
internal import Resources

/// What `quorate diagnose` prints.
enum DiagnosisView {
    static func lines(
        _ diagnosis: Diagnosis, largest: [UsageReport.Row] = [], notes: [String] = [], style: Style
    ) -> [String] {
        let status = diagnosis.status
        var lines: [String] = []
        if let id = status.clusterID {
            let header = ["MEMBER", "ROLE", "VERSION", "DB SIZE", "IN USE", "QUOTA", "FSYNC", "COMMIT", "PEER RTT", "ENDPOINT"]
            lines = ["Cluster \(id), at revision \(status.revision)", ""]
            lines += TextTable(header: header, rows: diagnosis.members.map(self.row)).lines(style: style)
            lines += ["", "Latencies are 99th percentiles."]
        }
        if let revision = diagnosis.hashesAgreeAt { lines.append("All voters have the same HashKV at revision \(revision).") }
        if let expiry = status.tls?.certificateExpiry { lines.append("The certificate files are valid until \(expiry).") }
        if !largest.isEmpty {
            let rows = largest.map { [$0.name, "\($0.objects)", Human.bytes($0.bytes)].map { TextTable.Cell($0) } }
            lines +=
                [""] + TextTable(header: ["LARGEST RESOURCES", "OBJECTS", "ESTIMATED SIZE"], rows: rows).lines(style: style)
        }
        for problem in diagnosis.problems {
            lines +=
                ["", style.paint(problem.summary, .red)]
                + [problem.message, problem.remedy].filter { !$0.isEmpty }.map { "  \($0)" }
        }
        if !diagnosis.notChecked.isEmpty {
            lines += ["", style.paint("Not checked", .yellow)] + diagnosis.notChecked.map { "  \($0)" }
        }
        if !notes.isEmpty { lines += ["", style.paint("For backups", .yellow)] + notes.map { "  \($0)" } }
        if diagnosis.problems.isEmpty {
            let isComplete = diagnosis.notChecked.isEmpty
            let verdict = isComplete ? "No problem found." : "No problem found in what could be checked."
            lines += ["", style.paint(verdict, isComplete ? .green : .yellow)]
        }
        return Array(lines.drop(while: \.isEmpty))
    }

    private static func row(_ member: Diagnosis.Member) -> [TextTable.Cell] {
        let status = member.status
        let sizes = [status.dbSize, status.dbSizeInUse, member.quotaBytes ?? 0].map { $0 > 0 ? Human.bytes($0) : "" }
        let times = [member.walFsync, member.backendCommit, member.peerRoundTrip].map { seconds in
            seconds.map { "\(($0 * 10_000).rounded() / 10) ms" } ?? ""
        }
        let texts = [status.name, status.role, status.version] + sizes + times + [status.endpoint]
        return texts.map { TextTable.Cell($0.isEmpty ? "-" : $0) }
    }

    static func node(_ diagnosis: Diagnosis, largest: [UsageReport.Row] = [], notes: [String] = []) -> Node {
        let problems = diagnosis.problems.map {
            Node.mapping(["summary": .string($0.summary), "message": .string($0.message), "remedy": .string($0.remedy)])
        }
        var result = Mapping()
        result["clusterID"] = diagnosis.status.clusterID.map { .string($0) }
        result["revision"] = .int(diagnosis.status.revision)
        result["members"] = .sequence(diagnosis.members.map(self.node))
        result["hashesAgreeAtRevision"] = diagnosis.hashesAgreeAt.map { .int($0) }
        result["certificateExpiry"] = diagnosis.status.tls?.certificateExpiry.map { .string("\($0)") }
        result["largestResources"] = .sequence(
            largest.map { .mapping(["name": .string($0.name), "objects": .int($0.objects), "estimatedBytes": .int($0.bytes)]) })
        result["problems"] = .sequence(problems)
        result["notes"] = .sequence(notes.map { .string($0) })
        result["notChecked"] = .sequence(diagnosis.notChecked.map { .string($0) })
        return .mapping(result)
    }

    private static func node(_ member: Diagnosis.Member) -> Node {
        let status = member.status
        var result: Mapping = [
            "name": .string(status.name), "id": .string(status.id), "endpoint": .string(status.endpoint),
            "state": .string(status.state.rawValue), "role": .string(status.role), "version": .string(status.version),
            "dbSize": .int(status.dbSize), "dbSizeInUse": .int(status.dbSizeInUse),
        ]
        result["dbSizeQuota"] = member.quotaBytes.map { .int($0) }
        let times = [
            ("walFsync", member.walFsync), ("backendCommit", member.backendCommit), ("peerRoundTrip", member.peerRoundTrip),
        ]
        for (name, seconds) in times {
            result["\(name)Microseconds"] = seconds.flatMap { Int64(exactly: ($0 * 1e6).rounded()) }.map { .int($0) }
        }
        return .mapping(result)
    }

    /// The spec that backs the cluster up, and changes nothing in it.
    static func spec(named name: String, _ external: ExternalSpec, _ encryption: BackupEncryptionSpec) -> String {
        var spec = EtcdClusterSpec()
        spec.external = external
        spec.backup = BackupSpec()
        spec.backup?.encryption = encryption
        let written = EtcdCluster(metadata: ObjectMeta(name: name), spec: spec).document["spec"]
        let backup: Mapping = ["encryption": written?["backup"]?["encryption"] ?? .mapping([:])]
        let document: Mapping = [
            "apiVersion": .string(apiVersion), "kind": .string(EtcdCluster.kind), "metadata": .mapping(["name": .string(name)]),
            "spec": .mapping(["external": written?["external"] ?? .mapping([:]), "backup": .mapping(backup)]),
        ]
        return Node.mapping(document).yaml() + """
                # Backups go to ./backups on the controller's host. To survive its loss, use a bucket:
                # store: {s3: {bucket: BUCKET}}
                # New hosts need the control plane's CAs and encryption keys too: see quorate protect.

            """
    }
}
