package import EtcdWire
package import Runtimes

/// A member as etcd's API shows it. Code that needs only that API starts from this, and so does not depend on who runs the
/// member.
package struct ObservedMember: Sendable, Hashable {
    package var name: String
    /// The member's client URL.
    package var endpoint: String
    /// Nil if the member was not called, or did not respond.
    package var status: StatusResponse?
    /// Nil if no runtime of this controller has the member.
    package var process: MemberProcess?

    /// Whether the member is known not to run, so that calling it is pointless.
    package var isStopped: Bool { self.process.map { $0.pid == nil } ?? false }
}

extension ObservedCluster {
    /// The members that have a process, and then those that were only probed.
    package var members: [ObservedMember] {
        let managed = self.processes.map { process in
            ObservedMember(
                name: process.place.name, endpoint: process.place.clientURL,
                status: self.probes.first { $0.name == process.place.name }?.status, process: process)
        }
        let others = self.probes.filter { probe in !managed.contains { $0.name == probe.name } }
        return managed
            + others.compactMap { probe in
                probe.endpoint.map { ObservedMember(name: probe.name, endpoint: $0, status: probe.status) }
            }
    }

    package func member(named name: String?) -> ObservedMember? { self.members.first { $0.name == name } }
}
