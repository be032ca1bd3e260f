package import Resources

/// Decides which site of a cluster may accept writes. Each site writes only its own ``SiteRecord``, and reads one other
/// site's, which may be late, out of order or missing.
///
/// The right to write moves like a token. A hibernated site puts it into a handover that names one successor. From then on
/// only the successor moves it: it accepts the handover or releases it, once. So whatever a site reads about a handover is
/// still true. For example, A hands over to B, and asks for a release. If B still reads the handover alone, it may accept it,
/// and A never wakes. If B has released it, B refuses it whichever version of A's record it reads later.
///
/// Only a fence that the user confirms makes a second token. The epoch then tells which site was promoted later.
package struct SiteProtocol: Sendable {
    /// What a site is doing, or is asked to do.
    package enum Situation: Sendable, Hashable {
        case serving
        /// It is meant to run, and has no quorum.
        case down
        /// It has no members yet, or is stopping them to hibernate.
        case stopping
        /// See ``SiteRecord/Handover/end``.
        case hibernated(end: String?)
        /// `isFenced`: the user has confirmed that the other site does not run.
        case waking(isFenced: Bool)
        /// It is a standby, and no promotion is under way.
        case following
        /// An approved restore promotes it. `end` is that of the handover which its plan relied on; nil after a fence.
        case promoting(end: String?)
        /// The promoted cluster has a snapshot, or is hibernating.
        case promoted
    }

    package struct Input: Sendable {
        package let own: SiteRecord
        package let situation: Situation
        /// Nil if it is unknown.
        package let other: SiteRecord?
    }

    package struct Transition: Sendable {
        package enum Name: Sendable {
            case yield, handOver, noteEnd, reclaim, takeBack, wakeFenced, overrule, release, follow, accept, promoteFenced
            case complete, abandon
        }

        package let name: Name
        package var from: Set<SiteRecord.Role>
        package var to: SiteRecord.Role
        package var when: @Sendable (Input) -> Bool
        package var change: @Sendable (inout SiteRecord, Input) -> Void

        init(
            _ name: Name, _ from: Set<SiteRecord.Role>, to: SiteRecord.Role, when: @escaping @Sendable (Input) -> Bool,
            change: @escaping @Sendable (inout SiteRecord, Input) -> Void = { _, _ in }
        ) {
            (self.name, self.from, self.to, self.when, self.change) = (name, from, to, when, change)
        }
    }

    /// The first one that applies is taken.
    var transitions: [Transition] = [
        // A site that runs does not yield, so a promotion as a test does not stop production.
        Transition(.yield, [.active, .handedOver, .reclaiming], to: .standby) {
            $0.isStopped && ($0.hasAnswer(in: \.accepted) || $0.other.map($0.own.isOutranked) == true)
        },
        Transition(.handOver, [.active], to: .handedOver) {
            $0.isHibernated && $0.other?.id.isEmpty == false
        } change: {
            $0.handover = .init(site: $1.other?.id ?? "", number: ($0.handover?.number ?? 0) + 1, end: $1.end)
        },
        Transition(.takeBack, [.handedOver, .reclaiming], to: .active) { $0.hasAnswer(in: \.released) },
        Transition(.wakeFenced, [.handedOver, .reclaiming], to: .active) { $0.situation == .waking(isFenced: true) },
        Transition(.reclaim, [.handedOver], to: .reclaiming) { $0.situation == .waking(isFenced: false) },
        Transition(.noteEnd, [.handedOver], to: .handedOver) {
            $0.end != nil && $0.end != $0.own.handover?.end
        } change: {
            $0.handover?.end = $1.end
        },
        // Of two active sites, the user gives up the one that is hibernated.
        Transition(.overrule, [.active], to: .active) {
            $0.situation == .serving && $0.offer != nil
        } change: {
            $0.epoch = $1.nextEpoch
            $0.accepted.record($1.offer)
        },
        Transition(.release, [.standby], to: .standby) {
            $0.situation == .following && $0.offer != nil && $0.other?.role == .reclaiming
        } change: {
            $0.released.record($1.offer)
        },
        // A promotion must outrank the source even if the source's record is lost with it.
        Transition(.follow, [.standby], to: .standby) {
            $0.situation == .following && $0.other?.epoch ?? 0 > $0.own.epoch
        } change: {
            $0.epoch = $1.other?.epoch ?? 0
        },
        Transition(.accept, [.standby], to: .promoting) { input in
            input.offer != nil && input.other?.handover?.end.map { input.situation == .promoting(end: $0) } == true
        } change: {
            ($0.epoch, $0.accepting) = ($1.nextEpoch, $1.offer)
        },
        Transition(.promoteFenced, [.standby], to: .promoting) {
            $0.situation == .promoting(end: nil)
        } change: {
            ($0.epoch, $0.accepting) = ($1.nextEpoch, $1.offer)
        },
        Transition(.complete, [.promoting], to: .active) {
            $0.situation == .promoted
        } change: { record, _ in
            record.confirmAcceptance()
        },
        // Its member is gone, and it has given no answer yet.
        Transition(.abandon, [.promoting], to: .standby) {
            $0.situation == .following
        } change: { record, _ in
            record.accepting = nil
        },
    ]

    package init() {}

    /// - Returns: Nil if the record stays as it is.
    package func next(after own: SiteRecord, _ situation: Situation, other: SiteRecord?) -> (SiteRecord, Transition.Name)? {
        let input = Input(own: own, situation: situation, other: other?.id == own.id ? nil : other)
        guard let transition = self.transitions.first(where: { $0.from.contains(own.role) && $0.when(input) }) else {
            return nil
        }
        var record = own
        record.role = transition.to
        record.sequence += 1
        transition.change(&record, input)
        return (record, transition.name)
    }

    /// What a site that has lost its status has left.
    package enum Remains: Sendable {
        /// A cluster that has been created or taken over without regard to the record.
        case cluster
        /// Stopped members, or backups from which it is to be created again.
        case data
        case nothing
    }

    /// The record of a site that has lost its status, and has found this one in its own store.
    package static func resume(_ stored: SiteRecord, with remains: Remains) -> SiteRecord {
        var record = stored
        // The promoted member may have served clients, so the source must not wake.
        record.confirmAcceptance()
        switch remains {
        case .cluster:
            record.role = .active
            if stored.role == .standby { record.epoch += 1 }
        case .nothing: record.role = .standby
        case .data: if stored.role == .promoting { record.role = .standby }
        }
        if record != stored { record.sequence += 1 }
        return record
    }
}

extension SiteProtocol.Input {
    package var offer: SiteRecord.Handover? { self.other.flatMap(self.own.offer) }

    /// A site without a record counts as the first epoch.
    fileprivate var nextEpoch: Int64 { max(self.own.epoch, self.other?.epoch ?? 0, 1) + 1 }

    fileprivate var isHibernated: Bool { if case .hibernated = self.situation { true } else { false } }

    fileprivate var end: String? { if case .hibernated(let end) = self.situation { end } else { nil } }

    fileprivate var isStopped: Bool {
        self.isHibernated || [.stopping, .waking(isFenced: false), .waking(isFenced: true)].contains(self.situation)
    }

    fileprivate func hasAnswer(in answers: KeyPath<SiteRecord, [SiteRecord.Handover]>) -> Bool {
        guard let handover = self.own.openHandover, let other, other.id == handover.site else { return false }
        return other[keyPath: answers].contains { $0.site == self.own.id && $0.number == handover.number }
    }
}

extension SiteRecord {
    package var openHandover: Handover? { self.role == .handedOver || self.role == .reclaiming ? self.handover : nil }

    /// The other site's open handover to this one, unless this one has answered it.
    package func offer(from other: SiteRecord) -> Handover? {
        guard let handover = other.openHandover, handover.site == self.id,
            !(self.accepted + self.released).contains(where: { $0.site == other.id && $0.number >= handover.number })
        else { return nil }
        return Handover(site: other.id, number: handover.number)
    }

    /// Whether this site has released the handover that the other's record shows, so that the other may be running.
    package func hasReleased(_ other: SiteRecord) -> Bool {
        guard let handover = other.openHandover, handover.site == self.id else { return false }
        return self.released.contains { $0.site == other.id && $0.number >= handover.number }
    }

    /// Whether the other site has completed a later promotion, and has not become a standby since.
    func isOutranked(by other: SiteRecord) -> Bool {
        other.epoch > self.epoch && other.role != .standby && other.role != .promoting
    }

    fileprivate mutating func confirmAcceptance() {
        self.accepted.record(self.accepting)
        self.accepting = nil
    }
}

extension [SiteRecord.Handover] {
    fileprivate mutating func record(_ handover: Element?) {
        guard let handover else { return }
        self = self.filter { $0.site != handover.site } + [handover]
    }
}
