@testable import ClusterState
import Resources
import TestSupport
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
    /// What the controller does around the protocol. At any turn, the user may have set or cleared `spec.hibernated` of a stopped
    /// site, and a standby may have an approved promotion or not: only the protocol stops a wrong one.
    private enum Mode: Int {
        case running, stopped, following, started

        var acceptsWrites: Bool { self == .running || self == .started }
    }

    private struct Site: Hashable {
        var mode: Mode
        /// Every version of its record, as indexes into `records`. The last is its status.
        var versions: [Int]
        /// How many of them its store has had.
        var storedCount: Int

        var status: Int { self.versions[self.versions.count - 1] }
        var stored: Int { self.versions[self.storedCount - 1] }
    }

    private struct State: Hashable {
        var sites: [Site]
        var hasLostState = false
    }

    /// The changes of all records together. A switchover takes four, and a released handover too.
    private static let maxChanges = isLongRun ? 12 : 9
    private static let end = "c/1"

    private let machine: SiteProtocol
    private var records: [SiteRecord] = []
    private var indexes: [SiteRecord: Int] = [:]
    private var results: [Int: Int] = [:]
    private(set) var taken: Set<SiteProtocol.Transition.Name> = []

    init(_ machine: SiteProtocol) {
        self.machine = machine
    }

    /// Breadth first, so a violation comes with a short history.
    /// - Returns: The first violation.
    func explore(checksRecovery: Bool) -> String? {
        let sites = [SiteRecord("a", .active), SiteRecord("b", .standby), SiteRecord("c", .standby)].map { record in
            Site(mode: record.role == .active ? .running : .following, versions: [self.index(record)], storedCount: 1)
        }
        var (queue, seen) = ([State(sites: sites)][...], Set([State(sites: sites)]))
        while let state = queue.popFirst() {
            if state.sites.count(where: \.mode.acceptsWrites) > 1 { return "two sites accept writes: \(self.describe(state))" }
            if checksRecovery, !self.recovers(state) { return "no site gets to serve: \(self.describe(state))" }
            for next in self.successors(of: state) where next.sites.reduce(0, { $0 + $1.versions.count - 1 }) <= Self.maxChanges
            {
                if seen.insert(next).inserted { queue.append(next) }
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
            let others = state.sites.indices.filter { $0 != index }.map { state.sites[$0] }
            for record in [nil] + others.flatMap({ $0.versions.prefix($0.storedCount) }).map(Optional.some) {
                for isRequested in [false, true] { add(self.turn(site, isRequested: isRequested, reading: record)) }
            }
            add(Site(mode: site.mode, versions: site.versions, storedCount: site.versions.count))
            for mode in self.modes(after: site) {
                add(Site(mode: mode, versions: site.versions, storedCount: site.storedCount))
            }
            guard !state.hasLostState else { continue }
            for remains in (site.mode.acceptsWrites ? [.cluster] : []) + [SiteProtocol.Remains.data, .nothing] {
                let record = SiteProtocol.resume(self.records[site.stored], with: remains)
                let mode: Mode = remains == .cluster ? .running : record.role == .standby ? .following : .stopped
                var versions = Array(site.versions.prefix(site.storedCount))
                if self.index(record) != site.stored { versions.append(self.index(record)) }
                add(Site(mode: mode, versions: versions, storedCount: site.storedCount), hasLostState: true)
            }
        }
        return result
    }

    private func modes(after site: Site) -> [Mode] {
        let role = self.records[site.status].role
        switch site.mode {
        case .running: return [.stopped]
        case .stopped: return role == .active ? [.running] : []
        case .following: return role == .promoting && site.stored == site.status ? [.started] : []
        case .started: return [.following, .running]
        }
    }

    /// - Parameter isRequested: Whether a stopped site is to wake, or a standby has an approved promotion.
    private func turn(_ site: Site, isRequested: Bool, reading other: Int?) -> Site {
        let key = ((site.status << 24) + (other ?? -1) + 1) << 8 + site.mode.rawValue * 2 + (isRequested ? 1 : 0)
        if self.results[key] == nil {
            let own = self.records[site.status]
            let situation: SiteProtocol.Situation =
                switch site.mode {
                case .running where own.role == .promoting, .stopped where own.role == .promoting: .promoted
                case .running: .serving
                case .stopped: isRequested ? .waking(isFenced: false) : .hibernated(end: Self.end)
                case .following where !isRequested: .following
                case .following, .started: .promoting(end: Self.end)
                }
            let next = self.machine.next(after: own, situation, other: other.map { self.records[$0] })
            if let name = next?.1 { self.taken.insert(name) }
            self.results[key] = self.index(next?.0 ?? own)
        }
        guard let status = self.results[key], status != site.status else { return site }
        let hasYielded = site.mode == .stopped && self.records[status].role == .standby
        return Site(
            mode: hasYielded ? .following : site.mode, versions: site.versions + [status], storedCount: site.storedCount)
    }

    /// Whether one site serves once the stores are current, the user wakes every site, and promotions end. Only a site that has
    /// lost its status may leave every site a standby, for which the advice is a fenced promotion.
    private func recovers(_ state: State) -> Bool {
        var sites = state.sites
        for _ in 0..<5 {
            for index in sites.indices {
                var site = sites[index]
                for other in sites.indices where other != index {
                    site = self.turn(site, isRequested: site.mode == .stopped, reading: sites[other].stored)
                }
                if site.mode.acceptsWrites || self.modes(after: site) == [.running] { return true }
                site.storedCount = site.versions.count
                sites[index] = site
            }
        }
        return state.hasLostState && sites.allSatisfy { self.records[$0.status].role == .standby }
    }

    private func index(_ record: SiteRecord) -> Int {
        if let index = self.indexes[record] { return index }
        self.indexes[record] = self.records.count
        self.records.append(record)
        return self.records.count - 1
    }

    private func describe(_ state: State) -> String {
        state.sites.map { "\($0.mode) after \($0.versions.map { self.records[$0].role.rawValue })" }.joined(separator: "; ")
    }
}
