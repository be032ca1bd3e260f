internal import Platform
internal import Raft
internal import Store

extension MemberCore {
    /// Whether the log has something to say of what this turn changed. It is asked each turn, and compares numbers.
    package func hasNews(since view: borrowing MemberEventLog.View) -> Bool {
        self.leader != view.leader || self.raft.term != view.term || self.raft.elections.begun != view.elections.begun
            || self.raft.elections.lost != view.elections.lost || self.store.alarms.count != view.alarms.count
            || self.defragmenting.isEmpty == view.isDefragmenting
    }

    /// What the log may speak of.
    package var view: MemberEventLog.View {
        var view = MemberEventLog.View()
        view.leader = self.leader
        view.term = self.raft.term
        view.elections = self.raft.elections
        view.isSuccession = self.succession != nil
        view.isDefragmenting = !self.defragmenting.isEmpty
        view.alarms = self.store.alarms
        view.quotaBytes = self.files.quotaBytes
        view.databaseBytes = self.files.sizeBytes
        return view
    }

    /// A new event log for this member.
    package func eventLog(at uptime: Duration) -> MemberEventLog {
        MemberEventLog(
            self.identity, electionTimeout: self.configuration.electionTimeout,
            heartbeatInterval: self.configuration.heartbeatInterval, members: self.store.members, uptime: uptime)
    }
}

extension MemberCore {
    /// What the log begins with: who this member is, where, and what it goes on with.
    ///
    /// - Parameters:
    ///   - isJoining: Whether it is new in a cluster that runs.
    ///   - took: How long it took to read the data directory.
    package func startLine(version: String, isJoining: Bool, took: Duration) -> MemberLogLine {
        let (settings, identity) = (self.configuration, self.identity)
        let (id, cluster) = (String(identity.memberID, radix: 16), String(identity.clusterID, radix: 16))
        // A new cluster's log begins with its members, and is never of a later term.
        let isNew =
            self.store.appliedIndex == 0 && self.raft.term <= 1
            && self.raft.lastIndex <= UInt64(settings.initialCluster.count)
        let state =
            isJoining
            ? "joins the cluster \(cluster)"
            : isNew
                ? "starts the cluster \(cluster)"
                : "rejoins the cluster \(cluster) at revision \(self.store.revision), with "
                    + "\(self.files.sizeBytes.inMegabytes) read in \(took.forPeople)"
        return MemberLogLine(
            .info, "starting the member \(settings.name) (\(id)), which \(state)",
            [
                "name": settings.name, "member-id": id, "cluster-id": cluster, "data-dir": settings.dataDirectory,
                "etcd-version": version, "took": took.inField, "revision": "\(self.store.revision)",
                "listen-client-urls": settings.listenClientURLs.joined(separator: ","),
                "advertise-client-urls": settings.advertiseClientURLs.joined(separator: ","),
                "listen-peer-urls": settings.listenPeerURLs.joined(separator: ","),
                "initial-advertise-peer-urls": settings.initialAdvertisePeerURLs.joined(separator: ","),
            ])
    }
}
