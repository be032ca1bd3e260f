import Platform
import Resources
import Testing

@testable import ClusterState

@Suite("Troubles that figures tell of")
struct TroubleKindTests {
    private static let now = Timestamp(seconds: 1_800_000_000)
    private static let members = ["orders-1", "orders-2", "orders-3"]

    /// What is counted of work that is done ten times a second: all of it took 3 ms, but for that of the last seconds.
    /// - Parameters:
    ///   - slow: How long that took, and since how many seconds.
    ///   - done: How much is done in so many seconds.
    private static func distribution(
        at second: Int, slow: (time: Double, since: Int)?, done: (Int) -> Double = { Double($0 * 10) }
    ) -> Distribution {
        let all = done(second)
        let late = slow.map { done(max(0, second - $0.since)) } ?? 0
        let bounds = (0..<14).map { 0.001 * Double(1 << $0) } + [.infinity]
        let buckets = bounds.map { bound in
            Distribution.Bucket(
                upperBound: bound, count: (bound >= 0.003 ? all - late : 0) + (bound >= slow?.time ?? .infinity ? late : 0))
        }
        return Distribution(count: all, sum: 0.003 * all, buckets: buckets)
    }

    /// Figures every 15 seconds, up to now.
    private static func history(
        seconds: Int = 600, every pause: Int = 15, _ metrics: (Int, inout MemberMetrics) -> Void
    ) -> MetricsHistory {
        MetricsHistory(
            stride(from: 0, through: seconds, by: pause).map { second in
                var sample = MemberMetrics(time: self.now - .seconds(seconds - second))
                metrics(second, &sample)
                return sample
            })
    }

    /// - Parameter troubles: The types of the conditions that were True.
    private static func input(
        _ histories: [String: MetricsHistory], after troubles: Set<String> = []
    ) -> TroubleInput {
        var cluster = EtcdCluster(metadata: ObjectMeta(name: "orders"), spec: EtcdClusterSpec())
        cluster.status.members = self.members.enumerated().map { index, name in
            var member = MemberStatus(name: name)
            member.id = "a\(index + 1)"
            return member
        }
        cluster.status.conditions = troubles.map {
            Condition(
                type: $0, status: .true, reason: "Before", message: "", observedGeneration: 1, lastTransitionTime: self.now)
        }
        return TroubleInput(histories: histories, cluster: cluster, now: self.now)
    }

    /// Three members, of which the second has a slow disk since some second of ten minutes.
    private static func disks(slow time: Double, from start: Int, to end: Int = 600) -> [String: MetricsHistory] {
        var histories: [String: MetricsHistory] = [:]
        for member in self.members {
            histories[member] = self.history { second, metrics in
                var distribution = self.distribution(at: second, slow: nil)
                if member == "orders-2" {
                    distribution = self.distribution(at: min(second, end), slow: (time, start))
                    if second > end {
                        let later = self.distribution(at: second - end, slow: nil)
                        distribution.count += later.count
                        for index in later.buckets.indices { distribution.buckets[index].count += later.buckets[index].count }
                    }
                }
                (metrics.logSyncs, metrics.backendCommits) = (distribution, self.distribution(at: second, slow: nil))
            }
        }
        return histories
    }

    @Test("A member with a slow disk is named, with its figure and that of the others; and nothing else is found")
    func slowDisk() throws {
        let input = Self.input(Self.disks(slow: 0.18, from: 300))
        let found = try #require(TroubleKind.slowLog.detect(input))
        #expect(found.members == ["orders-2"] && found.reason == "SlowDisk")
        #expect(found.value > 0.128 && found.value <= 0.256)
        #expect(found.message.contains("ms at the 99th percentile on orders-2, and 4 ms on the others"), "\(found.message)")
        #expect(TroubleKind.all.compactMap { $0.detect(input) } == [found])
    }

    @Test("A trouble begins once it has held for minutes, and ends once it was away for as long")
    func timeout() {
        let short = Self.disks(slow: 0.18, from: 555)
        #expect(TroubleKind.slowLog.detect(Self.input(short)) == nil)
        #expect(TroubleKind.slowLog.detect(Self.input(short, after: ["SlowLog"])) != nil)
        let over = Self.disks(slow: 0.18, from: 100, to: 555)
        #expect(TroubleKind.slowLog.detect(Self.input(over, after: ["SlowLog"])) != nil)
        let longOver = Self.disks(slow: 0.18, from: 100, to: 360)
        #expect(TroubleKind.slowLog.detect(Self.input(longOver, after: ["SlowLog"])) == nil)
    }

    @Test("Without figures a condition is Unknown; while a member is measured anew it stays as it was")
    func unknown() {
        for kind in TroubleKind.all {
            #expect(kind.verdict(Self.input([:]), nil, isNew: false).status == .unknown, "\(kind.type)")
        }
        let input = Self.input(["orders-1": Self.history(seconds: 60) { $1.logSyncs = Self.distribution(at: $0, slow: nil) }])
        let before = Condition(
            type: "SlowLog", status: .true, reason: "SlowDisk", message: "180 ms", observedGeneration: 1,
            lastTransitionTime: Self.now)
        #expect(TroubleKind.slowLog.verdict(input, nil, isNew: false).reason == "Measuring")
        #expect(TroubleKind.slowLog.verdict(Self.input([:]), nil, isNew: true).reason == "Measuring")
        let kept = TroubleKind.slowLog.verdict(input, before, isNew: false)
        #expect(kept.status == .true && kept.message == "180 ms")
        let none = Self.input([:])
        #expect(TroubleKind.slowLog.verdict(none, before, isNew: true).status == .true)
        #expect(TroubleKind.slowLog.verdict(none, before, isNew: false).status == .unknown)
    }

    @Test("A member that is slow to reach for all others is named; between two, both are")
    func network() throws {
        func histories(_ slow: Set<Set<String>>) -> [String: MetricsHistory] {
            var histories: [String: MetricsHistory] = [:]
            for member in Self.members {
                histories[member] = Self.history { second, metrics in
                    for (index, peer) in Self.members.enumerated() where peer != member {
                        let time: (Double, Int)? = slow.contains([member, peer]) ? (0.4, 0) : nil
                        // etcd measures twice in 30 seconds.
                        metrics.roundTrips["a\(index + 1)"] = Self.distribution(at: second, slow: time) { Double($0 / 30 * 2) }
                    }
                }
            }
            return histories
        }
        let lone = Self.input(histories([["orders-1", "orders-3"], ["orders-2", "orders-3"]]))
        let found = try #require(TroubleKind.slowNetwork.detect(lone))
        #expect(found.members == ["orders-3"] && found.reason == "SlowMember")
        let pair = try #require(TroubleKind.slowNetwork.detect(Self.input(histories([["orders-1", "orders-2"]]))))
        #expect(pair.members == ["orders-1", "orders-2"] && pair.reason == "SlowLinks")
        #expect(TroubleKind.slowNetwork.detect(Self.input(histories([]))) == nil)
    }

    @Test("etcd tells of few round trips; they are enough")
    func fewRoundTrips() throws {
        var histories: [String: MetricsHistory] = [:]
        for member in Self.members {
            histories[member] = Self.history { second, metrics in
                for (index, peer) in Self.members.enumerated() where peer != member {
                    let isSlow = member == "orders-1" || peer == "orders-1"
                    metrics.roundTrips["a\(index + 1)"] = Self.times(
                        Double(second / 30 * 2), slow: isSlow ? Double(second / 30 * 2) : 0, 0.2)
                }
            }
        }
        let found = try #require(TroubleKind.slowNetwork.detect(Self.input(histories)))
        #expect(found.members == ["orders-1"] && found.reason == "SlowMember")
    }

    @Test("A leader that stands still for seconds once a minute has no slow network")
    func pauses() {
        var histories: [String: MetricsHistory] = [:]
        for member in Self.members {
            histories[member] = Self.history { second, metrics in
                for (index, peer) in Self.members.enumerated() where peer != member {
                    metrics.roundTrips["a\(index + 1)"] = Self.times(
                        Double(second / 30 * 2), slow: Double(second / 60 * 2), 0.4)
                }
            }
        }
        #expect(TroubleKind.slowNetwork.detect(Self.input(histories)) == nil)
    }

    @Test("A member that is alone has no slow network")
    func alone() {
        var input = Self.input(["orders-1": Self.history { $1.logSyncs = Self.distribution(at: $0, slow: nil) }])
        #expect(TroubleKind.slowNetwork.verdict(input, nil, isNew: false).status == .unknown)
        input.cluster.status.members.removeLast(2)
        #expect(TroubleKind.slowNetwork.verdict(input, nil, isNew: false).status == .false)
    }

    @Test("What a member told before it fell silent says nothing of it, though its machine tells of the disk")
    func silent() {
        let history = Self.history { second, metrics in
            metrics.diskFreeBytes = 1e12
            guard second < 300 else { return }
            metrics.logSyncs = Self.times(Double(second), slow: Double(second), 0.3)
            (metrics.lateHeartbeats, metrics.databaseBytes, metrics.quotaBytes) = (Double(second), 99, 100)
        }
        let input = Self.input(["orders-1": history])
        #expect(TroubleKind.all.filter { $0.detect(input) != nil }.map(\.type) == [])
        #expect(TroubleKind.slowLog.verdict(input, nil, isNew: false).status == .unknown)
    }

    /// - Parameter slow: How many of all took a time; the others took 3 ms.
    private static func times(_ all: Double, slow: Double, _ time: Double) -> Distribution {
        let bounds = (0..<14).map { 0.001 * Double(1 << $0) } + [.infinity]
        let buckets = bounds.map { bound in
            Distribution.Bucket(upperBound: bound, count: (bound >= 0.003 ? all - slow : 0) + (bound >= time ? slow : 0))
        }
        return Distribution(count: all, sum: 0, buckets: buckets)
    }

    @Test("One write that was slow now and then is an accident, however few there are")
    func accidents() {
        let history = Self.history { second, metrics in
            metrics.logSyncs = Self.times(Double(second), slow: Double(second / 45), 0.3)
        }
        #expect(TroubleKind.slowLog.detect(Self.input(["orders-1": history])) == nil)
        let slow = Self.history { second, metrics in
            metrics.logSyncs = Self.times(Double(second / 10), slow: Double(second / 10), 0.3)
        }
        #expect(TroubleKind.slowLog.detect(Self.input(["orders-1": slow])) != nil)
    }

    @Test("A slow disk is told of once, though it makes commits slow as well")
    func oneDisk() throws {
        var histories = Self.disks(slow: 0.4, from: 100)
        for member in Self.members {
            let samples = try #require(histories[member]).samples
            histories[member] = MetricsHistory(
                samples.map { sample in
                    var sample = sample
                    sample.backendCommits = sample.logSyncs
                    return sample
                })
        }
        let input = Self.input(histories)
        #expect(TroubleKind.all.filter { $0.detect(input) != nil }.map(\.type) == ["SlowLog"])
        let commits = histories.mapValues { history in
            MetricsHistory(
                history.samples.map { sample in
                    var sample = sample
                    sample.logSyncs = nil
                    return sample
                })
        }
        #expect(TroubleKind.slowCommits.detect(Self.input(commits))?.members == ["orders-2"])
    }

    @Test("Frequent elections are told of by their cause, where it is known; a member's start is none")
    func elections() throws {
        func changes(_ count: @escaping (Int) -> Int) -> MetricsHistory {
            Self.history { second, metrics in
                metrics.leaderChanges = Double(count(second))
                metrics.logSyncs = Self.distribution(at: second, slow: nil)
            }
        }
        var histories = Self.disks(slow: 0.18, from: 100)
        histories["orders-1"] = changes { 1 + $0 / 120 }
        let slow = Self.input(histories)
        #expect(TroubleKind.all.filter { $0.detect(slow) != nil }.map(\.type) == ["SlowLog"])
        let cause = try #require(TroubleKind.slowLog.detect(slow))
        #expect(cause.message.hasPrefix("The leader changed 5 times in 15 minutes. The likely cause: WAL fsync"))
        histories["orders-2"] = histories["orders-3"]
        let found = try #require(TroubleKind.leaderUnstable.detect(Self.input(histories)))
        #expect(found.value == 5 && found.reason == "FrequentElections")
        #expect(TroubleKind.leaderUnstable.detect(Self.input(["orders-1": changes { $0 < 300 ? 9 : 1 }])) == nil)
        // One that is started every two minutes, and seen before it has a leader.
        #expect(TroubleKind.leaderUnstable.detect(Self.input(["orders-1": changes { $0 % 120 < 30 ? 0 : 1 }])) == nil)
    }

    @Test("Writes that fail for want of a leader are no overload")
    func leaderless() {
        let history = Self.history { second, metrics in metrics.failedProposals = Double(second * 10) }
        var input = Self.input(["orders-1": history])
        #expect(TroubleKind.overloaded.detect(input)?.reason == "FailedProposals")
        input.cluster.status.conditions = [
            Condition(
                type: "Quorate", status: .false, reason: "QuorumLost", message: "", observedGeneration: 1,
                lastTransitionTime: Self.now - .seconds(400))
        ]
        #expect(TroubleKind.overloaded.detect(input) == nil)
    }

    @Test("Late heartbeats mean that a member lacks CPU, unless its disk is slow")
    func overloaded() throws {
        var histories = Self.disks(slow: 0.003, from: 0)
        histories["orders-1"] = Self.history { second, metrics in metrics.lateHeartbeats = Double(second / 3) }
        #expect(TroubleKind.overloaded.detect(Self.input(histories)) == nil)
        histories["orders-1"] = Self.history { second, metrics in metrics.lateHeartbeats = Double(second) }
        let found = try #require(TroubleKind.overloaded.detect(Self.input(histories)))
        #expect(found.reason == "LateHeartbeats" && found.members == ["orders-1"] && found.value == 60)
        histories["orders-2"] = Self.disks(slow: 0.18, from: 100)["orders-2"]
        #expect(TroubleKind.overloaded.detect(Self.input(histories)) == nil)
    }

    @Test("A database that grows is told of before it reaches its quota; one that stopped growing is not")
    func quota() throws {
        let (size, quota) = (Double(1 << 30), Double(2 << 30))
        func growing(until end: Int) -> TroubleInput {
            let history = Self.history(seconds: 14_400, every: 300) { second, metrics in
                metrics.databaseBytes = size + Double(min(second, end)) * 40_000
                (metrics.databaseBytesInUse, metrics.quotaBytes) = (metrics.databaseBytes, quota)
            }
            return Self.input(["orders-1": history])
        }
        let found = try #require(TroubleKind.largeDatabase.detect(growing(until: 14_400)))
        #expect(found.reason == "QuotaForecast" && found.members == ["orders-1"])
        let left = (quota - size) / 40_000 - 14_400
        #expect(abs(found.value - left) < 1, "\(found)")
        #expect(TroubleKind.largeDatabase.detect(growing(until: 3600)) == nil)
        let full = Self.history { _, metrics in (metrics.databaseBytes, metrics.quotaBytes) = (0.96 * quota, quota) }
        var input = Self.input(["orders-1": full])
        #expect(TroubleKind.largeDatabase.detect(input)?.reason == "QuotaNear")
        input.cluster.status.alarms = [.noSpace]
        #expect(TroubleKind.largeDatabase.detect(input) == nil, "the alarm says so")
        let free = Self.history { _, metrics in
            (metrics.databaseBytes, metrics.databaseBytesInUse, metrics.quotaBytes) = (0.96 * quota, 0.3 * quota, quota)
        }
        let types = TroubleKind.all.filter { $0.detect(Self.input(["orders-1": free])) != nil }.map(\.type)
        #expect(types == ["Fragmented"])
    }

    @Test("A leap is no growth, and what has ended soon counts no more")
    func leap() {
        func find(after troubles: Set<String> = [], _ size: @escaping (Int) -> Double) -> FoundTrouble? {
            let history = Self.history(seconds: 14_400, every: 300) { second, metrics in
                (metrics.databaseBytes, metrics.quotaBytes) = (size(second), 8e9)
                metrics.databaseBytesInUse = metrics.databaseBytes
            }
            return TroubleKind.largeDatabase.detect(Self.input(["orders-1": history], after: troubles))
        }
        #expect(find { $0 < 13_000 ? 1e9 : 6e9 } == nil, "as after a restore")
        let load = { (second: Int) in 1e9 + 4e6 * Double(min(max(0, second - 12_000), 1200)) }
        #expect(find(after: ["LargeDatabase"], load) == nil, "it ended 20 minutes ago")
        #expect(find { 1e9 + 4e6 * Double(max(0, $0 - 13_200)) }?.reason == "QuotaForecast", "it goes on")
    }

    @Test("Free pages, a volume and a log each have their limits")
    func space() {
        func find(_ kind: TroubleKind, _ change: @escaping (inout MemberMetrics) -> Void) -> ConditionReason? {
            kind.detect(Self.input(["orders-1": Self.history { _, metrics in change(&metrics) }]))?.reason
        }
        let gigabyte = Double(1 << 30)
        #expect(find(.fragmented) { ($0.databaseBytes, $0.databaseBytesInUse) = (gigabyte, 0.4 * gigabyte) } == "FreePages")
        #expect(find(.fragmented) { ($0.databaseBytes, $0.databaseBytesInUse) = (gigabyte, 0.6 * gigabyte) } == nil)
        #expect(find(.fragmented) { ($0.databaseBytes, $0.databaseBytesInUse) = (90_000_000, 1_000) } == nil, "too little")
        #expect(find(.diskFilling) { ($0.diskBytes, $0.diskFreeBytes) = (100 * gigabyte, 2 * gigabyte) } == "LittleSpace")
        #expect(find(.diskFilling) { ($0.diskBytes, $0.diskFreeBytes) = (9000 * gigabyte, 90 * gigabyte) } == nil)
        #expect(find(.logGrowing) { $0.logBytes = 1.5 * gigabyte } == "LargeLog")
        #expect(find(.logGrowing) { $0.logBytes = 0.4 * gigabyte } == nil)
    }

    @Test("Each kind has its own type, and an entry with an alert in the catalogue of problems")
    func message() {
        #expect(Set(TroubleKind.all.map(\.type)).count == 10)
        for kind in TroubleKind.all {
            let problem = Problem.all.first { $0.display?.condition == kind.kind && $0.display?.status == .true }
            #expect(problem?.meaning.hasSuffix(".") == true && problem?.alert?.advice.hasSuffix(".") == true, "\(kind.type)")
        }
    }
}
