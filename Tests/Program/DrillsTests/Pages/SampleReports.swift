@testable internal import Drills
internal import Platform
internal import Resources

/// Reports as drills write them, made up from a few outages: to look at the page with.
enum SampleReports {
    static var all: [String: DrillReport] {
        [
            "scale-up": Self.scaleUp, "member-loss": Self.memberLoss, "quorum-loss": Self.quorumLoss, "long": Self.long,
            "short": Self.short,
        ]
    }

    /// Passed: three members become five.
    static var scaleUp: DrillReport {
        var sample = SampleReport("orders", replicas: 3, seconds: 24)
        sample.step(.scaleUp, "The cluster is scaled from 3 to 5 members.", at: 6, recovery: 9.42, outage: 0.11)
        sample.member(1, [(0, .leader)])
        sample.member(2, [(0, .follower)])
        sample.member(3, [(0, .follower)])
        sample.member(4, [(7.1, .learner), (9.6, .follower)])
        sample.member(5, [(10.9, .learner), (13.8, .follower)])
        sample.decide(6.05, "AddLearner", "orders-4 is one of two members that the spec asks for and that are not there.")
        sample.decide(7.0, "StartMember", "orders-4 is in the member list and has no process.")
        sample.decide(9.55, "Promote", "orders-4 has caught up with the leader: it lacks 3 entries.")
        sample.decide(10.1, "AddLearner", "orders-5 is the last member that the spec asks for and that is not there.")
        sample.decide(10.8, "StartMember", "orders-5 is in the member list and has no process.")
        sample.decide(13.75, "Promote", "orders-5 has caught up with the leader: it lacks 1 entry.")
        return sample.finished()
    }

    /// Failed: acknowledged writes are gone.
    static var memberLoss: DrillReport {
        var sample = SampleReport("sessions", replicas: 3, seconds: 32)
        sample.step(
            .memberLoss, "sessions-1, the leader, is killed; then all members at once.", at: 8, recovery: 12.8, outage: 3.4,
            lost: 37)
        sample.report.marks.append(DrillMark(time: .seconds(14), kind: .fault, text: "All members are killed"))
        sample.outages.append((.seconds(14), .seconds(3.6)))
        sample.member(1, [(0, .leader), (8, .down), (10.2, .follower), (14, .down), (16.1, .leaderless), (17.5, .follower)])
        sample.member(2, [(0, .follower), (8, .leaderless), (9.1, .leader), (14, .down), (16.4, .leaderless), (17.4, .leader)])
        sample.member(3, [(0, .follower), (8, .leaderless), (9.1, .follower), (14, .down), (19.9, .follower)])
        sample.decide(8.3, "MemberDown", "sessions-1 does not respond: connection refused.", isWarning: true)
        sample.decide(8.4, "StartMember", "sessions-1 has no process, and its data is there.")
        sample.decide(14.2, "QuorumLost", "0 of 3 members respond.", isWarning: true)
        sample.decide(14.3, "StartMember", "sessions-1 has no process, and its data is there.")
        sample.decide(14.9, "StartMember", "sessions-2 has no process, and its data is there.")
        sample.decide(17.9, "StartMember", "sessions-3 has no process, and its data is there.")
        sample.report.violations = [
            "Reads are not linearizable: client 5 read revision 2104 of /drill/17 after client 2 had read revision 2110.",
            "The watch of client 3 has no event of revision 2098.",
        ]
        sample.report.notes = ["Members ran with --unsafe-no-fsync, as the cluster's spec says."]
        return sample.finished()
    }

    /// Failed: the recovery took longer than it may.
    static var quorumLoss: DrillReport {
        var sample = SampleReport("orders", replicas: 5, seconds: 65)
        sample.step(
            .quorumLoss, "3 of 5 members lose their disks at once; the leader's stays.", at: 10, recovery: 43.1, outage: 39.7,
            limit: 30)
        sample.report.marks.append(DrillMark(time: .seconds(17), kind: .change, text: "The restore is approved"))
        sample.member(1, [(0, .leader), (10.5, .leaderless), (19, .down), (41, .leader)])
        for number in 2...4 { sample.member(number, [(0, .follower), (10, .down), (45 + Double(number), .follower)]) }
        sample.member(5, [(0, .follower), (10, .leaderless), (19, .down), (52.6, .follower)])
        sample.decide(10.6, "QuorumLost", "2 of 5 members respond, and 3 are needed for a quorum.", isWarning: true)
        sample.decide(
            16.9, "RestoreAwaitsApproval",
            "A restore would lose nothing that is known: orders-1 has every entry up to revision 18 204. It waits for "
                + "quorate restore orders --approve, because members that are only unreachable would be cut off by it.",
            isWarning: true)
        sample.decide(19, "StopMembers", "Nothing may write while the data is moved aside.")
        sample.decide(24.2, "Restore", "From orders-1: revision 18 204, the highest that any member has.")
        sample.decide(41, "StartMember", "orders-1 has the restored data.")
        return sample.finished()
    }

    /// Ten minutes, six steps.
    static var long: DrillReport {
        var sample = SampleReport("inventory-eu-central-production", replicas: 9, seconds: 600)
        sample.step(.scaleDown, "The cluster is scaled from 9 to 7 members.", at: 20, recovery: 21, outage: 0.4)
        sample.step(.leaderLoss, "The leader is killed.", at: 110, recovery: 4.2, outage: 1.3)
        sample.step(
            .diskLoss, "The leader is killed and its disk is lost: inventory-eu-central-production-2.", at: 190, recovery: 48,
            outage: 1.5, limit: 30)
        sample.step(
            .slowDisk, "The leader is paused for 200 ms, repeatedly for 10 s.", at: 300, recovery: 11, outage: 0.2)
        sample.step(.upgrade, "The engine goes from Native to Etcd 3.5.21.", at: 400, recovery: 74, outage: 1.1, limit: 120)
        sample.step(
            .defragment, "Databases of 800 MiB, half of them free, are defragmented.", at: 520, recovery: 37, outage: 1.9)
        sample.member(1, [(0, .leader), (110, .down), (113, .follower), (418, .down), (424, .follower)])
        sample.member(
            2,
            [(0, .follower), (111, .leader), (190, .down), (215, .learner), (236, .follower), (425, .down), (430, .follower)])
        sample.member(3, [(0, .follower), (191, .leader), (465, .follower), (466, .down), (473, .follower)])
        for number in 4...7 {
            let restart = 423 + Double(number) * 7
            sample.member(number, [(0, .follower), (restart, .down), (restart + 5, number == 7 ? .leader : .follower)])
        }
        sample.member(8, [(0, .follower), (31, nil)])
        sample.member(9, [(0, .follower), (23, nil)])
        for number in 0..<40 {
            sample.decide(
                21 + Double(number) * 14.3, number % 9 == 4 ? "MemberDown" : "Maintain",
                "inventory-eu-central-production-\(number % 7 + 1) is next.", isWarning: number % 9 == 4)
        }
        return sample.finished()
    }

    /// One member, ten seconds, nothing that the controller had to decide.
    static var short: DrillReport {
        var sample = SampleReport("dev", replicas: 1, seconds: 10)
        sample.report.isCopy = false
        sample.report.source = ""
        sample.step(.memberLoss, "dev-1 is killed.", at: 3, recovery: 1.94, outage: 1.81)
        sample.member(1, [(0, .leader), (3, .down), (4.6, .leaderless), (4.8, .leader)])
        return sample.finished()
    }
}

struct SampleReport {
    var report: DrillReport
    /// When no client was answered: start and length.
    var outages: [(Duration, Duration)] = []
    private var random = SeededRandom(seed: 7)

    init(_ cluster: String, replicas: Int, seconds: Double) {
        self.report = DrillReport(
            cluster: cluster, engine: "Native 3.5.21", replicas: replicas, isCopy: true,
            source: "the snapshot of 02:00 and the archived log up to revision 18204",
            startedAt: Timestamp(seconds: 1_795_388_576),
            duration: .seconds(seconds))
    }

    mutating func step(
        _ scenario: DrillScenario, _ summary: String, at start: Double, recovery: Double, outage: Double, limit: Double = 30,
        lost: Int = 0
    ) {
        if let last = self.report.steps.indices.last { self.report.steps[last].end = .seconds(start) }
        var step = DrillStepReport(
            scenario: scenario, summary: summary, start: .seconds(start), end: self.report.duration,
            recovery: .seconds(recovery))
        (step.withoutWrites, step.withoutReads) = (.seconds(outage), .seconds(outage * 0.8))
        step.before = SlowestResponses(write: .microseconds(4200), read: .microseconds(1100))
        step.during = SlowestResponses(write: .seconds(outage + 0.013), read: .seconds(outage * 0.8 + 0.004))
        step.after = SlowestResponses(write: .microseconds(5130), read: .microseconds(1300))
        step.lostWrites = lost
        step.missedEvents = lost / 30
        self.outages.append((step.start, step.withoutWrites))
        let unavailable = scenario == .quorumLoss ? limit : 2
        step.objectives = [
            ObjectiveResult(
                name: "unavailable", limit: "\(Int(unavailable))s", measured: "\(outage)s", isPassed: outage <= unavailable),
            ObjectiveResult(name: "recovery", limit: "\(Int(limit))s", measured: "\(recovery)s", isPassed: recovery <= limit),
            ObjectiveResult(name: "lostWrites", limit: "0", measured: "\(lost)", isPassed: lost == 0),
        ]
        self.report.steps.append(step)
        self.report.marks.append(DrillMark(time: .seconds(start), kind: scenario == .scaleUp ? .change : .fault, text: summary))
        self.report.marks.append(
            DrillMark(time: .seconds(start + recovery), kind: .recovered, text: "The cluster has recovered."))
        self.report.lostWrites += (0..<lost).map { number in
            LostWrite(
                key: "/drill/\(number * 7 % 64)", revision: 2098 + Int64(number),
                time: .seconds(start + 5.6) + .milliseconds(number * 11))
        }
    }

    /// What a member is from each time on; nil when it leaves the cluster.
    mutating func member(_ number: Int, _ changes: [(Double, MemberTimeline.State?)]) {
        var spans: [MemberTimeline.Span] = []
        for (index, change) in changes.enumerated() {
            guard let state = change.1 else { continue }
            let end = index + 1 < changes.count ? .seconds(changes[index + 1].0) : self.report.duration
            spans.append(.init(start: .seconds(change.0), end: end, state: state))
        }
        self.report.members.append(MemberTimeline(name: "\(self.report.cluster)-\(number)", spans: spans))
    }

    mutating func decide(_ time: Double, _ reason: String, _ message: String, isWarning: Bool = false) {
        self.report.decisions.append(
            DrillDecision(time: .seconds(time), reason: reason, message: message, isWarning: isWarning))
    }

    /// Adds what clients saw: a hundred writes and reads a second, none in an outage, and a slow answer after it.
    func finished() -> DrillReport {
        var (sample, load) = (self, LoadSeries())
        let count = Int(sample.report.duration / load.interval)
        for index in 0..<count {
            let time = load.interval * index
            let step = sample.report.steps.last { $0.start <= time }
            let isBusy = step.map { time - $0.start < $0.recovery ?? .zero } ?? false
            let (start, outage) = sample.outages.last { $0.0 <= time } ?? (.zero, .zero)
            let isOut = time - start < outage
            let isFirst = outage > .zero && !isOut && time - start < outage + load.interval
            let jitter = Int.random(in: 0...(isBusy ? 900 : 250), using: &sample.random)
            load.writes.append(isOut ? 0 : Int.random(in: 8...12, using: &sample.random))
            load.reads.append(isOut ? 0 : Int.random(in: 9...11, using: &sample.random))
            load.failures.append(isOut && index % 10 == 3 ? Int.random(in: 1...8, using: &sample.random) : 0)
            load.slowestWrites.append(isOut ? .zero : isFirst ? outage : .microseconds(1800 + jitter * jitter / 40))
            load.slowestReads.append(isOut ? .zero : isFirst ? outage * 0.8 : .microseconds(500 + jitter * jitter / 90))
        }
        sample.report.load = load
        return sample.report
    }
}
