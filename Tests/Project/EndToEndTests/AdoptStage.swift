internal import EtcdWire
internal import Resources
internal import TestSupport
internal import Testing

/// A stage with an etcd cluster that was started by hand, and with clients that know nothing of a controller.
enum AdoptStage {
    /// Plays a test. A watcher and a follower of the member list are there from its beginning to its end; the writer runs where
    /// the test lets it.
    static func play(
        _ shape: HandmadeShape, _ body: (Stage, HandmadeCluster, AdoptLoad) async throws -> Void
    ) async throws {
        try await Stage.play(shape.version == .v34 ? .etcd34 : .etcd35) { stage in
            let old = try await HandmadeCluster.start(shape, on: stage)
            let load = AdoptLoad(old, on: stage)
            do {
                try await whilst([load.watcher.run, load.follower.run, old.reap]) { try await body(stage, old, load) }
            } catch {
                throw TestSupportError("\(error)\nthe member list went \(load.follower.history)")
            }
        }
    }
}

extension Stage {
    /// `quorate adopt orders`, with all that is needed to reach the members.
    func quorate(
        adopting old: HandmadeCluster, at endpoints: [String]? = nil, passwordFile: String? = nil, _ arguments: [String] = []
    ) async throws -> Quorate.Answer {
        // Members that stay keep their certificates.
        let words = self.words(adopting: old, at: endpoints, passwordFile: passwordFile).filter {
            !arguments.contains("--in-place") || !$0.hasPrefix("--authority-key")
        }
        return try await Quorate.run(words + arguments, in: self.path, server: self.controller.url, timeout: .seconds(60))
    }

    private func words(
        adopting old: HandmadeCluster, at endpoints: [String]? = nil, passwordFile: String? = nil
    ) -> [String] {
        var words = ["adopt", "orders", "--endpoints=\((endpoints ?? old.endpoints).joined(separator: ","))"]
        words += old.certificateFlags
        if old.shape.hasTLS { words.append("--authority-key=\(old.file("ca.key"))") }
        if old.shape.hasUsers { words += ["--user=root", "--password-file=\(passwordFile ?? old.passwordFile)"] }
        return words
    }

    /// Lets the controller begin.
    func adopt(_ old: HandmadeCluster, _ arguments: [String] = [], at endpoints: [String]? = nil) async throws {
        let response = try await self.quorate(adopting: old, at: endpoints, arguments + ["--approve", "--force"])
        guard response.exitCode == 0 else {
            throw TestSupportError("quorate adopt --approve ended with \(response.exitCode): \(response.text)")
        }
    }

    /// `quorate adopt orders … -o yaml > FILE`, which the controller then follows.
    /// - Parameter more: Lines that a person adds to the spec.
    func writeSpec(adopting old: HandmadeCluster, to file: String, adding more: String = "") async throws {
        let redirected = [
            "QUORATE_SERVER=\(self.controller.url)", "sh", "-c", #""$@" > printed.yaml"#, "sh", QuorateBinary.path,
        ]
        let output = try await Command.run(
            "/usr/bin/env", Quorate.environment(self.path) + redirected + self.words(adopting: old) + ["-o", "yaml"])
        let text = Files.read("\(self.path)/printed.yaml")
        guard output.status == 0, text.contains("\nspec:\n") else {
            throw TestSupportError("quorate adopt -o yaml ended with \(output.status): \(output.text); it printed: \(text)")
        }
        try Files.write(text.replacing("\nspec:\n", with: "\nspec:\n\(more)"), to: "\(self.path)/\(file)")
    }

    /// Waits until the last old member is gone, and so many new ones are ready.
    func awaitsAdopted(_ replicas: Int) async throws -> EtcdCluster {
        try await self.awaits("the cluster is adopted", within: .seconds(180), every: Self.slowPoll) { cluster in
            cluster.isSettled(replicas) && cluster.status.adoption?.completedAt != nil
        }
    }
}

/// Clients of a cluster that is adopted: a writer, a watcher, and a follower of the member list that tells both of
/// them where members are.
struct AdoptLoad: Sendable {
    let writer: Writer
    let watcher: LoadWatcher
    let follower: ListFollower
    private let shape: HandmadeShape

    init(_ old: HandmadeCluster, on stage: Stage) {
        let writer = Writer(stage.connector, old.endpoints, as: old.app, rate: AdoptRuns.writeRate)
        let watcher = LoadWatcher(stage.connector, old.endpoints, as: old.app)
        (self.writer, self.watcher, self.shape) = (writer, watcher, old.shape)
        self.follower = ListFollower(stage.connector, old.endpoints, as: old.app) { endpoints in
            writer.use(endpoints)
            watcher.use(endpoints)
        }
    }

    /// Returns once a second's worth of writes was acknowledged.
    func goesOn() async throws {
        let goal = self.writer.acknowledged + AdoptRuns.writeRate
        try await poll("\(goal) writes are acknowledged; \(self.writer.failures) failed") {
            self.writer.acknowledged >= goal ? () : nil
        }
    }

    /// Nothing was lost or missed, and no step took away more members than it had to. Prints the figures.
    func expectAll(at endpoints: [String], _ figures: inout AdoptFigures) async throws {
        let lost = try await self.writer.missing(at: endpoints)
        let missed = try await self.watcher.faults(at: endpoints)
        (figures.writes, figures.lost, figures.missed) = (self.writer.acknowledged, lost.count, missed.count)
        print(figures)
        #expect(lost.isEmpty, "\(lost.count) writes are lost: \(lost.prefix(10))")
        #expect(missed.isEmpty, "\(missed.count) faults of the watch: \(missed.prefix(10))")

        let history = self.follower.history
        #expect(self.follower.mostLearners <= (self.shape.hasLearner ? 2 : 1), "the list went \(history)")
        let voters = try #require(self.follower.voters, "nobody saw the member list")
        let fewest = self.shape.size - (self.shape.hasMemberDown ? 1 : 0)
        #expect(fewest <= voters.lowerBound && voters.upperBound <= self.shape.size + 1, "the list went \(history)")
    }
}

/// What clients noticed while a cluster was adopted. `scripts/trials/adopt` makes a table of the lines.
struct AdoptFigures: Sendable, CustomStringConvertible {
    var writes = 0
    var lost = 0
    var missed = 0
    /// The longest time without an acknowledged write.
    var pause = Duration.zero
    var duration = Duration.zero
    private let name: String

    init(_ shape: HandmadeShape, _ remark: String = "") {
        self.name = remark.isEmpty ? "\(shape)" : "\(shape), \(remark)"
    }

    /// Measures how long something takes, and how long writes stood still meanwhile.
    mutating func measure<Value>(_ load: AdoptLoad, _ body: () async throws -> Value) async throws -> Value {
        let began = ContinuousClock.now
        load.writer.beginSpell()
        let value = try await body()
        (self.pause, self.duration) = (load.writer.longestSpell, .now - began)
        return value
    }

    var description: String {
        let (pause, duration) = (self.pause / .milliseconds(1), self.duration / .seconds(1))
        return "adopted | \(self.name) | \(self.writes) | \(self.lost) | \(self.missed) | \(Int(pause)) ms | \(Int(duration)) s"
    }
}
