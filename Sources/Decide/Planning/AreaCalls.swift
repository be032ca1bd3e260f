internal import Backups
internal import ClusterState
internal import Resources

/// Only this file has it, so it lists every call from the rules of one area to those of another.
package struct AreaKey: Sendable {
    fileprivate static let key = AreaKey()
    private init() {}
}

extension MembershipState: CallableArea { package typealias Key = AreaKey }
extension RestoreState: CallableArea { package typealias Key = AreaKey }
extension SecurityState: CallableArea { package typealias Key = AreaKey }

extension MembershipRules {
    mutating func restoreTrust() -> RuleResult? { self.enter(SecurityState.self, .key) { $0.restoreTrust() } }
    mutating func issueCertificates() -> RuleResult? { self.enter(SecurityState.self, .key) { $0.issueCertificates() } }
    mutating func waitForRootPassword() -> RuleResult? { self.enter(SecurityState.self, .key) { $0.waitForRootPassword() } }
    mutating func requestAutomaticRestore() -> RuleResult? {
        self.enter(RestoreState.self, .key) { $0.requestAutomaticRestore() }
    }

    mutating func restoreHibernatedData() -> RuleResult? {
        self.enter(RestoreState.self, .key) { $0.restoreHibernatedData() }
    }

    mutating func beginBootstrapRestore(from source: RestoreSource, insteadOf kept: [String]) -> RuleResult? {
        self.enter(RestoreState.self, .key) { $0.beginBootstrapRestore(from: source, insteadOf: kept) }
    }

    mutating func beginBootstrapRestore(fromLatestOf snapshots: [SnapshotManifest]) -> RuleResult? {
        self.enter(RestoreState.self, .key) { $0.beginBootstrapRestore(fromLatestOf: snapshots) }
    }
}

extension RestoreRules {
    mutating func issueCertificates() -> RuleResult? { self.enter(SecurityState.self, .key) { $0.issueCertificates() } }
    mutating func startMembers() -> RuleResult? { self.enter(MembershipState.self, .key) { $0.startMembers() } }
    mutating func takeNames(_ count: Int) -> [String] { self.enter(MembershipState.self, .key) { $0.takeNames(count) } }

    mutating func provision(_ members: [String], why: String) -> RuleResult? {
        self.enter(MembershipState.self, .key) { $0.provision(members, why: why) }
    }
}
