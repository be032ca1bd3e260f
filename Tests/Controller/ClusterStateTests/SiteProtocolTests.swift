import ClusterState
import Resources
import Testing

/// Explores every interleaving of three sites. A site reads any record that any other site has ever stored, or none, which covers
/// late and reordered reads and edits of `spec.standby`. No user confirms a fence.
@Suite struct SiteProtocolTests {
    @Test func atMostOneSiteAcceptsWritesAndEveryStateHasAWayOut() {
        let explorer = SiteExplorer(SiteProtocol())
        #expect(explorer.explore(checksRecovery: true) == nil)
        #expect(
            explorer.taken.isSuperset(of: [.handOver, .reclaim, .release, .takeBack, .accept, .complete, .abandon, .yield]))
    }

    enum Mistake: CaseIterable {
        case wakesWithoutRelease, acceptsAnyHandover, forgetsItsRelease, releasesWhilePromoting
    }

    @Test(arguments: Mistake.allCases) func aMistakeIsFound(mistake: Mistake) throws {
        var machine = SiteProtocol()
        func index(_ name: SiteProtocol.Transition.Name) throws -> Int {
            try #require(machine.transitions.firstIndex { $0.name == name })
        }
        switch mistake {
        case .wakesWithoutRelease:
            let reclaim = try index(.reclaim)
            machine.transitions[reclaim].to = .active
        case .acceptsAnyHandover:
            let accept = try index(.accept)
            machine.transitions[accept].when = { $0.situation != .following && $0.other?.openHandover != nil }
        case .forgetsItsRelease:
            let accept = try index(.accept)
            machine.transitions[accept].when = { $0.situation != .following && $0.other?.openHandover?.site == $0.own.id }
        case .releasesWhilePromoting:
            let release = try index(.release)
            machine.transitions[release].from.insert(.promoting)
            machine.transitions[release].when = { $0.offer != nil && $0.other?.role == .reclaiming }
        }
        #expect(SiteExplorer(machine).explore(checksRecovery: false)?.hasPrefix("two sites accept writes") == true)
    }

    @Test func ofTwoActiveSitesTheHibernatedOneBecomesTheStandby() throws {
        func step(_ own: inout SiteRecord, _ situation: SiteProtocol.Situation, _ other: SiteRecord) {
            own = SiteProtocol().next(after: own, situation, other: other)?.0 ?? own
        }
        var (production, test) = (SiteRecord("a", .active), SiteRecord("b", .standby))
        step(&test, .promoting(end: nil), production)
        step(&test, .promoted, production)
        step(&production, .serving, test)
        #expect(production.role == .active && production.isOutranked(by: test))

        // The other site may be lost, so its record alone does not make this one give up its later data.
        step(&test, .hibernated(end: nil), production)
        step(&test, .hibernated(end: nil), production)
        step(&production, .down, test)
        #expect(test.role == .handedOver && production.accepted.isEmpty)

        step(&production, .serving, test)
        let late = test
        step(&test, .hibernated(end: nil), production)
        #expect(test.role == .standby && !production.isOutranked(by: late))
    }
}

extension SiteRecord {
    fileprivate init(_ id: String, _ role: Role) {
        self.init()
        (self.id, self.role, self.epoch) = (id, role, 1)
    }
}

private final class SiteExplorer {
    /// What the controller does around the protocol.
    private enum Mode: UInt8 {
        case running, hibernated, waking, following, approved, started

        var acceptsWrites: Bool { self == .running || self == .started }
    }

    /// Records are indexes into `records`.
    private struct Site: Hashable {
        var mode: Mode
        var status: Int
        /// Every version that its store has had; the last is the current one.
        var stored: [Int]
    }

    private struct State: Hashable {
        var sites: [Site]
        var hasLostState = false
    }

    /// The changes of all records together. A switchover takes four, and a released handover too.
    private static let maxChanges: Int64 = 9
    private static let end = "c/1"

    private let machine: SiteProtocol
    private var records: [SiteRecord] = []
    private var indexes: [SiteRecord: Int] = [:]
    private var results: [Int: Int] = [:]
    private(set) var taken: Set<SiteProtocol.Transition.Name> = []

    init(_ machine: SiteProtocol) {
        self.machine = machine
    }

    /// - Returns: The first violation.
    func explore(checksRecovery: Bool) -> String? {
        let sites = [SiteRecord("a", .active), SiteRecord("b", .standby), SiteRecord("c", .standby)].map { record in
            Site(mode: record.role == .active ? .running : .following, status: self.index(record), stored: [self.index(record)])
        }
        var (queue, seen) = ([State(sites: sites)], Set([State(sites: sites)]))
        while let state = queue.popLast() {
            if state.sites.count(where: \.mode.acceptsWrites) > 1 { return "two sites accept writes: \(self.describe(state))" }
            if checksRecovery, !self.recovers(state) { return "no site gets to serve: \(self.describe(state))" }
            for next in self.successors(of: state)
            where next.sites.reduce(0, { $0 + self.records[$1.status].sequence }) <= Self.maxChanges
                && seen.insert(next).inserted
            {
                queue.append(next)
            }
        }
        return nil
    }

    private func successors(of state: State) -> [State] {
        var result: [State] = []
        for (index, site) in state.sites.enumerated() {
            func add(_ site: Site, hasLostState: Bool = false) {
                guard site != state.sites[index] else { return }
                var next = state
                next.sites[index] = site
                next.hasLostState = state.hasLostState || hasLostState
                result.append(next)
            }
            add(self.turn(site, reading: nil))
            for other in state.sites.indices where other != index {
                for record in state.sites[other].stored { add(self.turn(site, reading: record)) }
            }
            add(self.storing(site))
            for mode in self.modes(after: site) { add(Site(mode: mode, status: site.status, stored: site.stored)) }
            guard !state.hasLostState else { continue }
            for remains in [site.mode.acceptsWrites ? SiteProtocol.Remains.cluster : .data, .data, .nothing] {
                let record = SiteProtocol.resume(self.records[site.stored[site.stored.count - 1]], with: remains)
                let mode: Mode = remains == .cluster ? .running : record.role == .standby ? .following : .waking
                add(Site(mode: mode, status: self.index(record), stored: site.stored), hasLostState: true)
            }
        }
        return result
    }

    /// What the user may ask for, and what the rules then do. Only the protocol stops a wrong promotion.
    private func modes(after site: Site) -> [Mode] {
        let role = self.records[site.status].role
        switch site.mode {
        case .running: return [.hibernated]
        case .hibernated: return [.waking]
        case .waking: return role == .active ? [.hibernated, .running] : [.hibernated]
        case .following: return [.approved]
        case .approved: return role == .promoting && site.stored.last == site.status ? [.following, .started] : [.following]
        case .started: return [.following, .running]
        }
    }

    private func storing(_ site: Site) -> Site {
        site.stored.last == site.status ? site : Site(mode: site.mode, status: site.status, stored: site.stored + [site.status])
    }

    private func turn(_ site: Site, reading other: Int?) -> Site {
        let key = (site.status << 24 | (other ?? -1) + 1) << 8 | Int(site.mode.rawValue)
        var site = site
        if let known = self.results[key] {
            site.status = known
        } else {
            let own = self.records[site.status]
            let situation: SiteProtocol.Situation =
                switch site.mode {
                case .running: own.role == .promoting ? .promoted : .serving
                case .hibernated: own.role == .promoting ? .promoted : .hibernated(end: Self.end)
                case .waking: own.role == .promoting ? .promoted : .waking(isFenced: false)
                case .following: .following
                case .approved, .started: .promoting(end: Self.end)
                }
            if let (record, name) = self.machine.next(after: own, situation, other: other.map { self.records[$0] }) {
                self.taken.insert(name)
                site.status = self.index(record)
            }
            self.results[key] = site.status
        }
        if [.hibernated, .waking].contains(site.mode), self.records[site.status].role == .standby { site.mode = .following }
        return site
    }

    /// Whether one site serves once the stores are current, the user wakes every site, and promotions end. Only a site that has
    /// lost its status may leave every site a standby, for which the advice is a fenced promotion.
    private func recovers(_ state: State) -> Bool {
        var sites = state.sites
        for _ in 0..<8 {
            if sites.contains(where: \.mode.acceptsWrites) { return true }
            for index in sites.indices {
                var site = sites[index]
                if site.mode == .hibernated { site.mode = .waking }
                if site.mode == .approved { site.mode = .following }
                for other in sites.indices where other != index { site = self.turn(site, reading: sites[other].stored.last) }
                if site.mode == .waking, self.modes(after: site).contains(.running) { site.mode = .running }
                sites[index] = self.storing(site)
            }
        }
        return state.hasLostState
            && sites.allSatisfy { site in
                self.machine.next(after: self.records[site.status], .promoting(end: nil), other: nil)?.0.role == .promoting
            }
    }

    private func index(_ record: SiteRecord) -> Int {
        if let index = self.indexes[record] { return index }
        self.indexes[record] = self.records.count
        self.records.append(record)
        return self.records.count - 1
    }

    private func describe(_ state: State) -> String {
        state.sites.map { site in
            "\(site.mode) with \(self.records[site.status]), stored \(site.stored.map { self.records[$0].role })"
        }
        .joined(separator: "\n")
    }
}
