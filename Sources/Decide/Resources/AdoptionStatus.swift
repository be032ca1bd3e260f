package import Platform

/// How far `spec.bootstrap.adopt` has come, from its approval on.
package struct AdoptionStatus: Sendable, Hashable {
    /// What the spec said when it was approved. Members of ours are taken back by it where the spec says nothing any more.
    package var source: AdoptSpec
    /// The members that the cluster had, in the order of their ids.
    package var members: [FormerMember] = []
    /// The ids of all members, as the controller last left them: whatever else is listed is somebody else's work.
    package var listed: [String] = []
    /// Addresses that were connected to old members and to no new one when that was last looked for.
    package var clientsLeft: [String] = []
    /// When the last member of the old cluster was gone.
    package var completedAt: Timestamp?
    /// When members of ours had left again, because the spec wanted no adoption any more.
    package var withdrawnAt: Timestamp?

    package init(source: AdoptSpec) {
        self.source = source
    }
}

/// A member that an adopted cluster had, and what it takes to bring it back.
package struct FormerMember: Sendable, Hashable {
    /// Hexadecimal.
    package var id: String
    /// Its name in etcd; empty where it never started.
    package var name: String
    package var peerURLs: [String]
    /// Addresses that were connected to its client port when that was last looked for.
    package var clients: [String] = []
    /// When it was seen to be no member any more.
    package var removedAt: Timestamp?

    package init(id: String, name: String, peerURLs: [String]) {
        self.id = id
        self.name = name
        self.peerURLs = peerURLs
    }

    /// The command by which the cluster takes it back, for a shell.
    package var returnCommand: String {
        let name = self.name.isEmpty ? "member-\(self.id)" : self.name
        return shellCommand(["etcdctl", "member", "add", name, "--peer-urls=\(self.peerURLs.joined(separator: ","))"])
    }
}

extension EtcdCluster {
    /// The running cluster that this one is to take the place of; nil where there is none, or where it has.
    package var adoptee: AdoptSpec? {
        let wanted = self.spec.bootstrap?.adopt
        guard let adoption = self.status.adoption else { return self.status.clusterID == nil ? wanted : nil }
        if adoption.withdrawnAt != nil { return wanted }
        return adoption.completedAt == nil ? wanted ?? adoption.source : nil
    }
}

extension AdoptionStatus: Fielded {
    package static var blank: AdoptionStatus { AdoptionStatus(source: AdoptSpec()) }

    package mutating func fields(_ list: inout Fields) {
        list.field("source", &self.source, .object, "The value of spec.bootstrap.adopt when it was approved.", .required)
        list.field("members", &self.members, .list(of: .object), "The original members of the adopted cluster.")
        list.field("listed", &self.listed, .list(of: .text), "The IDs of all members after the controller's last change.")
        list.field(
            "clientsLeft", &self.clientsLeft, .list(of: .text), "Addresses of clients that are connected only to old members.",
            isOmitted: self.clientsLeft.isEmpty)
        list.field("completedAt", &self.completedAt, .timestamp, "When the last member of the adopted cluster was removed.")
        list.field(
            "withdrawnAt", &self.withdrawnAt, .timestamp,
            "When the new members left the cluster, if the adoption was withdrawn.")
    }
}

extension FormerMember: Fielded {
    package static var blank: FormerMember { FormerMember(id: "", name: "", peerURLs: []) }

    package mutating func fields(_ list: inout Fields) {
        list.field("id", &self.id, .text, "The member's etcd ID, in hexadecimal.", .required)
        list.field("name", &self.name, .text, "The member's name in etcd. Empty if it never started.")
        list.field("peerURLs", &self.peerURLs, .list(of: .text), "The member's peer URLs.")
        list.field(
            "clients", &self.clients, .list(of: .text), "Addresses that are connected to its client port.",
            isOmitted: self.clients.isEmpty)
        list.field("removedAt", &self.removedAt, .timestamp, "When it was removed from the cluster.")
    }
}
