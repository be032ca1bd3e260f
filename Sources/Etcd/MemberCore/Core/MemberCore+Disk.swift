internal import EtcdWire
internal import Raft
internal import Store

/// What waits for the WAL and the database, and what a member does when they are slow.
extension MemberCore {
    /// How long one database sync may hold back proposals before the leader transfers its leadership.
    private static let databaseStallLimit = Duration.seconds(30)

    /// Hands a write to the WAL's thread. Raft's responses wait until it is durable.
    mutating func requestWrite(_ request: RaftMessage, _ send: ([RaftMessage]) -> Void, _ write: (LogWrite) -> Void) {
        if planted(.answersBeforeSync) { send(request.responses.filter { $0.to != self.identity.memberID }) }
        write(self.files.add(request, responses: request.responses, uptime: self.uptime))
    }

    /// Continues with what waited for the writes and the sync that have finished.
    mutating func completeWrites(_ send: ([RaftMessage]) -> Void, _ write: (LogWrite) -> Void) throws(MemberError) {
        if self.hasSynced, let record = self.files.endSync(uptime: self.uptime) { write(record) }
        self.hasSynced = false
        if planted(.appliesBeforeSync), self.isLeader, !self.files.log.hasSnapshot { self.files.log.skipSyncs() }
        var messages: [RaftMessage] = []
        while let done = self.files.log.nextDurable {
            if case .received(let snapshot) = done.write.snapshot {
                // Later writes wait too, because their entries follow the snapshot.
                guard self.files.syncingSince == nil || planted(.installsDuringSync) else { break }
                try self.install(snapshot)
            }
            self.files.log.removeFirst()
            self.storage.append(done.write.entries)
            for response in done.responses {
                if response.to == self.identity.memberID { self.raft.deliver(response) } else { messages.append(response) }
            }
        }
        if !messages.isEmpty { send(messages) }
    }

    /// Whether so much waits for the disk that the member takes no more entries. A leader postpones proposals. A follower
    /// drops appends, and its leader sends them again.
    var isBacklogged: Bool {
        self.files.log.bytes >= self.configuration.maximumQueuedLogBytes
            || self.files.unsyncedBytes >= self.configuration.maximumUnsyncedBytes
    }

    /// A leader sends heartbeats while its disk is stalled, so no follower would replace it. It cannot apply entries either, so
    /// it transfers its leadership. If no follower's WAL is ahead of its own, all are slow, and a transfer would not help.
    mutating func resignIfDiskIsStalled() {
        guard self.isLeader, self.raft.leadTransferee == 0 else { return }
        let isLogStalled = self.files.log.waitingSince.map { self.uptime - $0 >= self.configuration.electionTimeout } == true
        let isSyncStalled = self.files.syncingSince.map { self.uptime - $0 >= Self.databaseStallLimit } == true
        guard isLogStalled || isSyncStalled && self.isBacklogged, let successor = self.successor else { return }
        guard !isLogStalled || successor.match > self.storage.lastIndex else { return }
        self.raft.transferLeadership(to: successor.id)
    }
}
