internal import Runtimes

/// A member's directory on one host.
///
/// Several hosts can have one of the same name. For example, `b` provisions `orders-2`, and its response is lost. The
/// controller provisions `orders-2` on `c`, and starts it there. When `b` responds again, its directory is a *leftover*.
struct HostedMember: Hashable {
    var host: String
    var process: MemberProcess
    /// Whether the host's ``MemberLocationsRecord`` has it; a leftover is never recorded. Set only where a name is shared.
    var isRecorded: Bool

    var name: String { self.process.place.name }

    /// Whether it has ever had data or a process.
    private var isUsed: Bool { self.process.data != .empty || self.process.pid != nil }

    /// Of two directories with one name, whether the first is the member's. The order in which hosts respond has no effect.
    static func precedes(_ left: HostedMember, _ right: HostedMember) -> Bool {
        func rank(_ member: HostedMember) -> (Int, Int, Int, Int, String) {
            (
                member.isUsed ? 0 : 1, member.isRecorded ? 0 : 1, member.process.isUnreachable ? 1 : 0,
                member.process.pid != nil ? 0 : 1, member.host
            )
        }
        return rank(left) < rank(right)
    }

    /// Whether it is an earlier member of the name that its host has kept while the controller's records were lost. The recorded
    /// member has replaced it.
    func isReplaced(among all: [HostedMember]) -> Bool {
        self.isUsed && !self.isRecorded && all.contains { $0.name == self.name && $0.isRecorded && $0.isUsed }
    }

    /// - Returns: One member for each name, sorted by name; and those of the other directories that were never used.
    static func resolve(_ all: [HostedMember]) -> (members: [MemberProcess], leftovers: [HostedMember]) {
        let groups = Dictionary(grouping: all.sorted(by: Self.precedes), by: \.name).sorted { $0.key < $1.key }
        return (groups.map { $0.value[0].process }, groups.flatMap { $0.value.dropFirst() }.filter { !$0.isUsed })
    }
}
