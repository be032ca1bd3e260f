internal import Client
internal import Platform
internal import Resources
internal import Runtimes
internal import StateStore

/// A report on a cluster whose controller does not answer: what the files beside its members tell.
struct DirectoryReport {
    /// The cluster's, such as `data/orders`.
    let directory: String
    let name: String
    let now: Timestamp
    let disk: any Disk

    func collect() throws -> ReportContents {
        let cluster = try self.cluster()
        let document = try Node.read(json: cluster.json())
        var redaction = Redaction()
        redaction.names = Set([self.name] + cluster.status.members.map(\.name))
        redaction.learn(document)
        var contents = ReportContents(cluster: self.name, redaction: redaction)
        let view = DescribeView(cluster: cluster, events: [], snapshots: [], now: self.now)
        contents.setSummary(
            ["", "The controller was not reached. This report has its last known state, and the members' logs."]
                + view.troubles())
        contents.addText("describe.txt", view.wideLines())
        contents.addObjects("cluster.yaml", [document])
        for member in cluster.status.members {
            for isPrevious in [false, true] { self.addLog(&contents, member.name, isPrevious: isPrevious) }
        }
        return contents
    }

    private func cluster() throws(CommandError) -> EtcdCluster {
        let path = "\(self.directory)/\(ClusterRecord.fileName)"
        var cluster: EtcdCluster?
        do {
            if let bytes = try self.disk.contents(of: path, limit: 16 << 20) {
                let record = try ClusterRecord(file: bytes)
                cluster = try EtcdCluster(stored: Array(record.object.utf8), modRevision: 0)
            }
        } catch { throw CommandError(.failed, "\(path) cannot be read: \(error)") }
        guard let cluster else {
            throw CommandError(.usage, "there is no \(path); give the directory that has one directory for each member")
        }
        guard cluster.metadata.name == self.name else {
            throw CommandError(.usage, "\(path) belongs to the cluster \(cluster.metadata.name), not to \(self.name)")
        }
        return cluster
    }

    private func addLog(_ contents: inout ReportContents, _ member: String, isPrevious: Bool) {
        let file = ReportContents.logFile(member, isPrevious: isPrevious)
        var part = MemberLogReader.Part()
        part.isPrevious = isPrevious
        part.tail = ReportContents.logLines
        do {
            let path = MemberLogReader.path(ofDataDirectory: "\(self.directory)/\(member)/data")
            guard var reader = try MemberLogReader(path, part, disk: self.disk) else {
                if !isPrevious { contents.miss(file, "there is no \(path)") }
                return
            }
            var text = ""
            while let lines = try reader.next() {
                for line in lines { text += String(decoding: line.bytes, as: UTF8.self) + "\n" }
                text = ReportContents.end(of: text)
            }
            contents.addLog(file, text)
        } catch { contents.miss(file, "\(error)") }
    }
}
