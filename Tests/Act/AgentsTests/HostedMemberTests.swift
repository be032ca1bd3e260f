internal import Runtimes
internal import Testing

@testable internal import Agents

@Suite("Directories of one name on several hosts")
struct HostedMemberTests {
    private static func member(
        on host: String, _ data: DataState = .empty, isRecorded: Bool = false, isUnreachable: Bool = false
    ) -> HostedMember {
        var place = MemberLocation(name: "orders-1", clientURL: "", peerURL: "", dataDirectory: "")
        place.host = host
        var process = MemberProcess(place: place, pid: nil, startedAt: nil, data: data)
        process.isUnreachable = isUnreachable
        return HostedMember(host: host, process: process, isRecorded: isRecorded)
    }

    private func expect(_ all: [HostedMember], member: String, leftovers: [String]) {
        for order in [all, Array(all.reversed())] {
            let resolved = HostedMember.resolve(order)
            #expect(resolved.members.map(\.place.host) == [member] && resolved.leftovers.map(\.host) == leftovers)
        }
    }

    @Test("A leftover does not take the place of a member whose host is unreachable")
    func unreachable() {
        self.expect(
            [Self.member(on: "a"), Self.member(on: "b", isRecorded: true, isUnreachable: true)], member: "b", leftovers: ["a"])
    }

    @Test("An unused directory never hides one that has had data", arguments: [DataState.present, .lost])
    func used(data: DataState) {
        self.expect([Self.member(on: "a", isRecorded: true), Self.member(on: "b", data)], member: "b", leftovers: ["a"])
    }

    @Test("A directory with data is no leftover")
    func bothUsed() {
        self.expect(
            [Self.member(on: "a", .present), Self.member(on: "b", .present, isRecorded: true)], member: "b", leftovers: [])
    }

    @Test(
        "Only a recorded member with data replaces an unrecorded one", arguments: [true, false], [DataState.present, .empty])
    func replaced(isRecorded: Bool, data: DataState) {
        let all = [Self.member(on: "a", .present), Self.member(on: "b", data, isRecorded: isRecorded)]
        #expect(all.map { $0.isReplaced(among: all) } == [isRecorded && data == .present, false])
    }

    @Test("If both responses were lost, one directory is kept")
    func bothLost() {
        self.expect([Self.member(on: "a"), Self.member(on: "b")], member: "a", leftovers: ["b"])
    }
}
