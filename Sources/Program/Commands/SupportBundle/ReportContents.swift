internal import Platform

/// The files of a report, without what nobody but their owner may see.
struct ReportContents: Sendable {
    let cluster: String
    let redaction: Redaction
    private(set) var files: [(name: String, text: String)] = []
    /// What could not be had, and why.
    private(set) var missing: [String] = []
    /// What a person should act on.
    private var summary: [String] = []

    init(cluster: String, redaction: Redaction) {
        self.cluster = cluster
        self.redaction = redaction
    }

    /// - Parameter lines: None where all is well.
    mutating func setSummary(_ lines: [String]) { self.summary = lines.map(self.redaction.text) }

    mutating func addObjects(_ name: String, _ objects: [Node]) {
        guard !objects.isEmpty else { return }
        self.files.append((name, objects.map { self.redaction.object($0).yaml() }.joined(separator: "---\n")))
    }

    mutating func addText(_ name: String, _ lines: [String]) {
        self.files.append((name, lines.map { self.redaction.text($0) + "\n" }.joined()))
    }

    mutating func addLog(_ name: String, _ text: String) {
        if !text.isEmpty { self.files.append((name, self.redaction.log(text))) }
    }

    /// Metrics have names, labels and numbers: no key is among them.
    /// - Parameter namespace: Nil where all are of the cluster.
    /// - Returns: What the report has of them.
    @discardableResult
    mutating func addMetrics(_ name: String, _ text: String, namespace: String? = nil) -> String {
        let lines = text.split(separator: "\n").filter { line in
            guard let namespace, !line.hasPrefix("#"), line.contains("cluster=\"") else { return true }
            // Of the controller's, those of other clusters are no business of who helps with this one.
            return line.contains("cluster=\"\(self.cluster)\"") && line.contains("namespace=\"\(namespace)\"")
        }
        let text = lines.map { $0 + "\n" }.joined()
        self.files.append((name, text))
        return text
    }

    mutating func miss(_ what: String, _ why: String) { self.missing.append(self.redaction.text("\(what): \(why)")) }

    static let removed = """
        Redacted: etcd keys and values, users, passwords, tokens, private keys, and anything that looks like one. They are \
        replaced with \(Redaction.mark).
        Not redacted: names of clusters, members and hosts, labels, addresses, and file paths.
        """

    /// What the report begins with: above all, what is wrong.
    func overview(at time: Timestamp) -> String {
        let missing = self.missing.isEmpty ? "" : "\nCould not be collected:\n" + self.missing.map { "  \($0)\n" }.joined()
        let summary = self.summary.isEmpty ? ["", "The controller sees nothing that needs attention."] : self.summary
        let width = (self.files.map(\.name.count).max() ?? 0) + 2
        return """
            Report on the etcd cluster \(self.cluster), made by Quorate \(Version.number) at \(time)
            \(summary.map { "\($0)\n" }.joined())
            Files
            \(self.files.map { "  \(Self.line($0.name, width))\n" }.joined())
            \(Self.removed)
            \(missing)
            """
    }

    private static func line(_ name: String, _ width: Int) -> String {
        let about =
            switch name {
            case "describe.txt": "an overview: members, conditions, operations in progress or blocked, backups"
            case "cluster.yaml": "its spec and status"
            case "events.txt": "events of the cluster, and of its snapshots, restores and drills"
            case "plan.txt": "what the controller would do next, and what blocks it"
            case "metrics/controller.txt": "the controller's metrics; quorate_member_… come from the members"
            case _ where name.hasSuffix(".previous.log"): "the previous run"
            default: ""
            }
        return about.isEmpty ? name : name + String(repeating: " ", count: width - name.count) + about
    }

    /// One `.tar.gz` with all of it.
    func archive(at time: Timestamp) -> [UInt8] {
        var archive = TarArchive(time: time.seconds)
        archive.add("report/README.txt", Array(self.overview(at: time).utf8))
        for file in self.files { archive.add("report/\(file.name)", Array(file.text.utf8)) }
        return archive.gzipped()
    }

    /// Of each member's log, the last lines, and no more bytes than this.
    static let logLines = 5_000
    static let logBytes = 4 << 20

    static func logFile(_ member: String, isPrevious: Bool) -> String {
        "logs/\(member.suffix(70))\(isPrevious ? ".previous" : "").log"
    }

    /// The last lines that have room.
    static func end(of text: String) -> String {
        guard text.utf8.count > self.logBytes else { return text }
        let end = text.utf8.suffix(self.logBytes)
        return String(decoding: end.drop { $0 != UInt8(ascii: "\n") }.dropFirst(), as: UTF8.self)
    }
}
