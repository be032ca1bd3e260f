internal import ClusterState
internal import Platform
internal import Resources
internal import Runtimes

/// Serves what a cluster's members wrote, at `etcdclusters/NAME/log`. The query has the names of Kubernetes' own for pods:
/// `follow`, `previous`, `tailLines`, `sinceSeconds`, `sinceTime`; and `member` for one member alone.
struct MemberLogs: Sendable {
    let clusters: ResourceRules<EtcdCluster>
    /// Has the members' files, also those on other machines.
    let disk: any Disk
    let clock: any WallClock

    /// Why a member's log is not shown.
    private struct Trouble: Error {
        var message: String
        /// Whether there is a log, which cannot be read now.
        var isThere = false

        var status: StatusError {
            self.isThere
                ? StatusError(503, "ServiceUnavailable", self.message) : StatusError(404, "NotFound", self.message)
        }
    }

    func respond(to request: APIRequest, _ path: ResourcePath) async throws(StatusError) -> APIResponse {
        guard request.method == "GET" else { throw .methodNotAllowed(request.method) }
        let part = try self.part(request)
        let cluster: EtcdCluster
        do {
            let path = ObjectPath(namespace: path.namespace ?? "default", name: path.name ?? "")
            cluster = try await self.clusters.existing(path)
        } catch {
            throw StatusError(error, kind: EtcdCluster.kind, plural: EtcdCluster.plural, name: path.name ?? "")
        }
        if let refusal = cluster.mode.refusal(of: .logs, cluster: cluster.metadata.name) {
            throw StatusError(404, "NotFound", refusal)
        }
        guard let name = request.query["member"] else { return .log(try await self.all(of: cluster, part)) }
        guard let member = cluster.status.members.first(where: { $0.name == name }) else {
            let names = cluster.status.members.map(\.name)
            let near = OneTimeRequests.nearest(name, in: names).map { "did you mean \($0)?" }
            let others = names.isEmpty ? "it has none yet" : "it has \(names.joined(separator: ", "))"
            throw StatusError(404, "NotFound", "\(cluster.metadata.name) has no member \(quoted(name)); \(near ?? others)")
        }
        do throws(Trouble) {
            let reader = try await self.open(member, part)
            return .log(MemberLogStream(sources: [.init(reader: reader)], follows: part.follows, clock: self.clock))
        } catch {
            throw error.status
        }
    }

    /// The logs of all members, each line with its member's name.
    private func all(of cluster: EtcdCluster, _ part: MemberLogReader.Part) async throws(StatusError) -> MemberLogStream {
        var stream = MemberLogStream(sources: [], follows: part.follows, clock: self.clock)
        var troubles: [Trouble] = []
        for member in cluster.status.members {
            do throws(Trouble) {
                stream.sources.append(.init(prefix: Array("\(member.name) ".utf8), reader: try await self.open(member, part)))
            } catch {
                troubles.append(error)
            }
        }
        stream.warnings = troubles.map(\.message)
        guard stream.sources.isEmpty else { return stream }
        if let first = troubles.first(where: \.isThere) ?? (part.isPrevious ? troubles.first : nil) { throw first.status }
        throw StatusError(
            404, "NotFound",
            "no member of \(cluster.metadata.name) has run yet; the cluster's phase is \(cluster.status.phase.rawValue)")
    }

    private func open(_ member: MemberStatus, _ part: MemberLogReader.Part) async throws(Trouble) -> MemberLogReader {
        guard !member.dataDirectory.isEmpty else { throw Trouble(message: "\(member.name) has not run yet") }
        let (disk, path) = (self.disk, MemberLogReader.path(ofDataDirectory: member.dataDirectory))
        let reader: MemberLogReader?
        do throws(DiskError) {
            reader = try await MemberLogStream.thread.run { () throws(DiskError) in
                try MemberLogReader(path, part, disk: disk)
            }
        } catch {
            throw Trouble(message: "the log of \(member.name) cannot be read: \(error)", isThere: true)
        }
        if let reader { return reader }
        throw Trouble(
            message: part.isPrevious
                ? "\(path) has no earlier run of \(member.name)"
                : "\(member.name) has not run yet, or not on this controller's host: there is no \(path)")
    }

    private func part(_ request: APIRequest) throws(StatusError) -> MemberLogReader.Part {
        var part = MemberLogReader.Part()
        (part.isPrevious, part.follows) = (try request.choice("previous"), try request.choice("follow"))
        part.tail = try request.number("tailLines").map { Int(clamping: $0) }
        if let seconds = try request.number("sinceSeconds") {
            part.since = Timestamp(seconds: self.clock.now().seconds - seconds)
        }
        if let text = request.query["sinceTime"] {
            guard let time = Timestamp(rfc3339: text) else {
                throw .badRequest("sinceTime: \(quoted(text)) is not a time such as 2026-11-22T14:03:22Z")
            }
            part.since = time
        }
        return part
    }
}

extension APIRequest {
    fileprivate func choice(_ name: String) throws(StatusError) -> Bool {
        switch self.query[name] {
        case nil, "false", "0": false
        case "true", "1", "": true
        case let text?: throw .badRequest("\(name): \(quoted(text)) is neither true nor false")
        }
    }
}

/// What members wrote, as text, in the order of its times; and what they write from now on, where that is wanted.
struct MemberLogStream: Sendable {
    struct Source: Sendable {
        /// What stands before each line.
        var prefix: [UInt8] = []
        var reader: MemberLogReader
        /// Those that were read and not written yet.
        fileprivate var lines: ArraySlice<MemberLogReader.Line> = []
        fileprivate var hasEnded = false
    }

    /// Reads block, those from other machines for seconds where one does not answer.
    static let thread = WorkerThread(named: "member logs")
    /// How often it is looked for new lines.
    private static let interval: Duration = .milliseconds(500)

    var sources: [Source]
    let follows: Bool
    let clock: any WallClock
    /// Whose log is not there, and why.
    var warnings: [String] = []

    /// Writes whole lines until all logs have ended, the task is cancelled, or `write` throws.
    @concurrent
    func run(write: @concurrent ([UInt8]) async throws -> Void) async throws {
        var sources = self.sources
        while !sources.isEmpty {
            for index in sources.indices where sources[index].lines.isEmpty { try await self.fill(&sources[index]) }
            sources.removeAll { $0.hasEnded }
            let text = Self.merge(&sources)
            if !text.isEmpty {
                try await write(text)
            } else if !sources.isEmpty {
                try await self.clock.sleep(for: Self.interval)
            }
        }
    }

    private func fill(_ source: inout Source) async throws(DiskError) {
        let reader = source.reader
        do throws(DiskError) {
            let (next, lines) = try await Self.thread.run { () throws(DiskError) in
                var reader = reader
                let lines = try reader.next()
                return (reader, lines)
            }
            source.reader = next
            source.lines = (lines ?? [])[...]
            source.hasEnded = lines == nil
        } catch {
            // Who follows goes on once the machine answers again. Nobody else should take a part for the whole.
            if !self.follows { throw error }
        }
    }

    /// Takes lines in the order of their times, until one more of a source is needed to know which is next.
    private static func merge(_ sources: inout [Source]) -> [UInt8] {
        var text: [UInt8] = []
        let waiting = sources.indices.filter { !sources[$0].lines.isEmpty }
        while let next = waiting.min(by: { Self.time(sources[$0]) < Self.time(sources[$1]) }),
            let line = sources[next].lines.popFirst()
        {
            text += sources[next].prefix + line.bytes + [UInt8(ascii: "\n")]
            if sources[next].lines.isEmpty { break }
        }
        return text
    }

    private static func time(_ source: Source) -> Timestamp { source.lines.first?.time ?? Timestamp(nanoseconds: .max) }
}
