import Backups
import Platform
import TestSupport
import Testing

@testable internal import Workers

@Suite("Signs of life in a backup store")
struct LifeRoundTests {
    /// A controller whose clock has nothing in common with the other's.
    private struct Controller {
        let clock = TestClock()
        var job: LifeRound.Job
        var round = LifeRound()

        init(_ uid: String) {
            self.job = LifeRound.Job(writer: StoreWriter(cluster: "default/orders", uid: uid))
        }
    }

    private let disk: SimulatedDisk
    private let files: DirectoryFiles
    private var first = Controller("u1")
    private var second = Controller("u2")

    init() throws {
        let disk = SimulatedDisk(seed: 1)
        self.disk = disk
        self.files = DirectoryFiles(path: "/backups", disk: disk)
        try self.files.put(
            ".owners.json", Array(#"{"owners":[{"cluster":"default/orders","uid":"u1","term":0}]}"#.utf8), if: .always)
        self.first.job.ownsStore = true
        self.second.clock.shiftWallTime(by: .seconds(400 * 86_400))
    }

    private var sign: SignOfLife? { get throws { try SignOfLife.read(of: "u1", in: self.files) } }

    private mutating func run(seconds: Int, firstRuns: Bool = true) {
        for step in 0..<seconds / 5 {
            if firstRuns, step % 2 == 0 {
                self.first.round = self.first.round.next(self.first.job, in: self.files, clock: self.first.clock)
            }
            self.second.round = self.second.round.next(self.second.job, in: self.files, clock: self.second.clock)
            for clock in [self.first.clock, self.second.clock] { clock.advance(by: .seconds(5)) }
        }
    }

    @Test("An idle cluster writes once an hour, and nothing into an empty mount point")
    mutating func idle() throws {
        self.run(seconds: 2 * 3600 + 10)
        #expect(try self.sign?.renewals == 3)
        try self.disk.rename("/backups", to: "/unmounted")
        self.second.job.others = ["u1"]
        self.run(seconds: 60)
        #expect(try self.disk.stat("/backups") == nil)
    }

    @Test(
        "A lost cluster's sign expires after 30 s, also if it is damaged, and its return renews it", arguments: [false, true])
    mutating func loss(isDamaged: Bool) throws {
        self.run(seconds: 10)
        if isDamaged { try self.files.put(SignOfLife.fileName(of: "u1"), [0], if: .always) }
        self.second.job.others = ["u1"]
        self.run(seconds: 30, firstRuns: false)
        #expect(try self.sign?.state == .asked)
        self.run(seconds: 5, firstRuns: false)
        #expect(try self.sign?.state == .expired && self.second.round.hasNews)
        self.first.job.ownsStore = false
        self.second.job.others = []
        self.run(seconds: 10)
        #expect(try self.sign?.state == .alive)
    }

    @Test("A cluster that has answered stays fresh through any outage, until it is named")
    mutating func answered() throws {
        self.run(seconds: 10)
        self.second.job.others = ["u1"]
        self.run(seconds: 20)
        self.second.round = LifeRound()
        self.run(seconds: 7200, firstRuns: false)
        #expect(try self.sign?.state == .alive && self.sign?.answered == ["u2"])
        self.second.job.supersededUID = "u1"
        self.run(seconds: 35, firstRuns: false)
        #expect(try self.sign?.state == .expired)
    }

    @Test("A running cluster that is named stays fresh, with few writes")
    mutating func running() throws {
        self.run(seconds: 10)
        self.second.job.others = ["u1"]
        self.second.job.supersededUID = "u1"
        self.run(seconds: 6 * 3600)
        let sign = try #require(try self.sign)
        #expect(sign.isFresh && (20..<70).contains(sign.renewals))
    }

    @Test("Time in which the store was not read does not count as silence")
    mutating func pause() throws {
        self.run(seconds: 10)
        self.second.job.others = ["u1"]
        self.run(seconds: 25, firstRuns: false)
        self.second.clock.advance(by: .seconds(600))
        self.run(seconds: 30, firstRuns: false)
        #expect(try self.sign?.state == .asked)
    }

    @Test("A stored sign is read")
    func stored() {
        let text = TemporaryDirectory.readText(Repository.path("Tests/Project/EndToEndTests/Stored/8a1147a.life.json"))
        let sign = SignOfLife(of: "u1", decoding: Array(text.utf8))
        #expect(sign.state == .asked && sign.renewals == 2 && sign.askedBy == ["u3"] && sign.answered == ["u2"])
        #expect(sign.renewedAt?.rfc3339 == "2027-01-05T16:00:00Z")
    }
}
