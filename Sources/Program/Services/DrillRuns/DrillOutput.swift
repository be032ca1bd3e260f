package import Client
package import Drills
internal import NIOHTTP1
package import Platform
internal import Resources
internal import Synchronization

/// A finished drill as it is shown, whether it ran in this process or in the controller.
package struct DrillOutcome: Sendable {
    /// The report as JSON.
    package var document: Node
    /// Lines for the terminal. The last is the verdict.
    package var summary: [String]

    package var isPassed: Bool { self.document["passed"]?.bool == true }
    package var page: [UInt8] { Pages.report(json: self.document.json()) }

    /// Writes the HTML report to `path`, or else to a new file in `directory`.
    /// - Returns: The path of the file.
    package func write(to path: String?, or directory: String) throws(CommandError) -> String {
        let steps = (self.document["steps"]?.sequence ?? []).compactMap { $0["scenario"]?.string }.joined(separator: "-")
        let time = self.document["startedAt"]?.string.flatMap { Timestamp(rfc3339: $0) }?.namePart ?? ""
        let name = "\(self.document["cluster"]?.string ?? "")-\(steps.prefix(60))-\(time).html".filter { $0 != "/" }
        let (disk, destination) = (RealDisk(), path ?? "\(directory)/\(name)")
        do {
            if path == nil { try disk.makeDirectory(directory) }
            let file = try disk.open(destination, .create)
            try file.truncate(to: 0)
            try file.write(self.page, at: 0)
            try file.close()
        } catch {
            throw CommandError(.failed, "\(self.document["sentence"]?.string ?? "") Its report could not be written: \(error)")
        }
        return destination
    }
}

extension DrillOutcome {
    package init(_ report: DrillReport, style: Style) {
        self.init(document: report.document, summary: DrillView.result(report, style: style))
    }
}

/// What a drill inside the controller has printed so far. The API serves it at `etcddrills/NAME/output`.
package struct DrillOutput: Sendable {
    package var progress: [String] = []
    /// Nil until the drill has a verdict.
    package var outcome: DrillOutcome?

    package var document: Node {
        .mapping([
            "progress": .sequence(self.progress.map { .string($0) }),
            "summary": .sequence((self.outcome?.summary ?? []).map { .string($0) }), "report": self.outcome?.document ?? .null,
        ])
    }
}

extension DrillOutput {
    package init(_ document: Node) {
        func lines(_ key: String) -> [String] { document[key]?.sequence?.compactMap(\.string) ?? [] }
        let outcome = document["report"].flatMap { $0.isNull ? nil : DrillOutcome(document: $0, summary: lines("summary")) }
        self.init(progress: lines("progress"), outcome: outcome)
    }
}

/// The output of the latest drills that this controller ran. It is kept only in memory.
final class DrillOutputs: Sendable {
    private static let maxCount = 20

    /// Oldest first.
    private let entries = Mutex<[(drills: [ResourceIdentity], output: DrillOutput)]>([])

    /// Starts the output of a run, which is also that of its scheduled drill.
    func begin(_ record: DrillRecord) {
        let drills = [record.name, record.template].compactMap(\.self).map {
            ResourceIdentity(kind: EtcdDrill.kind, namespace: record.server.namespace ?? "default", name: $0)
        }
        self.entries.withLock { $0 = Array($0.suffix(Self.maxCount - 1)) + [(drills, DrillOutput())] }
    }

    /// Changes the output that was begun last. Drills run one at a time.
    func update(_ change: (inout DrillOutput) -> Void) {
        self.entries.withLock { entries in
            if let last = entries.indices.last { change(&entries[last].output) }
        }
    }

    func output(of drill: ResourceIdentity) -> DrillOutput? {
        self.entries.withLock { entries in entries.last { $0.drills.contains(drill) }?.output }
    }
}

extension ControllerClient {
    /// Empty if the controller has not run the drill, or no longer has its output.
    package func output(ofDrill name: String) async throws -> DrillOutput {
        do {
            return DrillOutput(try Node.read(json: try await self.send(.GET, self.path(EtcdDrill.plural, name, "output"))))
        } catch let error as RefusedRequest where error.code == 404 {
            return DrillOutput()
        }
    }
}
