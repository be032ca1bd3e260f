internal import EtcdWire
internal import Raft
internal import Store

/// What must be durable before a member acts. This is the complete list.
///
/// Other threads write the WAL and sync the database, so any state in memory may be lost in a crash. WAL writes become durable
/// in order: what waits for one write waits for all earlier ones. The rules follow sections 3.8 and 10.2.1 of Ongaro's thesis,
/// and the loop around `Ready` in etcd's `server/etcdserver/raft.go`. There, only a leader sends before it has saved, and a
/// member that is saving neither ticks nor responds. Where this member waits for less, the reason is given.
///
/// **Messages.** `RaftNode.send` decides which of them wait.
/// - Vote request: the candidate's term, its vote, and the log that the request describes.
/// - Vote and pre-vote response, also a refusal: the term, the vote and the log.
/// - Append response, also a refusal or the response to a snapshot: the term, and the entries or the installed snapshot.
///   ``LogQueue`` drops one that only repeats an acknowledgement for a new commit index.
/// - Append, heartbeat, snapshot, `timeoutNow`, read index response: the leader's term and vote, which were durable before it
///   asked for votes. The entries of an append need not be: the leader counts itself towards a quorum only when they are.
/// - Pre-vote request: nothing. It changes no state, and the election that follows waits.
/// - Heartbeat response: nothing. It confirms only that the member has not promised anything in a later term, and every such
///   promise is durable first. It is dropped while a leader's snapshot waits to be installed.
/// - Response to the transfer of a database: the received file and its name.
/// - Forwarded proposal, read or leadership transfer: nothing. It says nothing about the sender.
///
/// **Responses to clients.**
/// - Write, membership change, alarm, login: the entry, on a quorum and in this member's WAL. Only then is it applied, so the
///   database is never ahead of the WAL. The commit index need not be durable: the next leader commits the entry again.
/// - Read, watch event, hash, snapshot of the database: nothing more. They show applied entries only.
/// - Lease renewal: nothing. Deadlines are in memory, and a new leader renews all leases. A checkpoint is cleared first.
/// - Physical compaction, defragmentation: the database.
/// - The term, leader and commit index in a status or header: nothing. They are informational, and may go back after a crash.
///
/// **Role changes.**
/// - To follower or pre-candidate: nothing. A new term is durable before any response that depends on it.
/// - To candidate: nothing, but its requests wait. It has applied every membership change that it knows to be committed. After
///   a crash it knows of all but the last in its log; see ``RecoveredHardState``.
/// - To leader: its term, vote and earlier entries, and the votes of a quorum. So no member wins a term twice.
/// - Exit of a removed member: nothing. It has applied its removal, or a peer has.
///
/// **Files.** ``MemberFiles`` and ``LogWriter`` keep this order.
/// - Recording the member's own snapshot in the WAL: the database that covers it, and the `.snap` file. A snapshot that is
///   older than one from the leader is not recorded.
/// - Recording a leader's snapshot: the received database, and the `.snap` file.
/// - Removing WAL segments and `.snap` files: the record of a later snapshot, and a commit index that covers it.
/// - Replacing the database with a leader's: the snapshot's record. No sync of the old file is running.
/// - Replacing the database with a defragmented copy: the copy. No sync of the old file is running.
/// - Reusing a freed page of the database: the commit that freed it.
/// - Saving the key index: nothing. It is used only if it is whole, and the database's last durable commit has its stamp.
/// - Removing a received database: nothing, but no snapshot is waiting to be installed.
/// - At start: an interrupted installation is completed before received databases are removed. A torn tail of the WAL is copied
///   aside before it is cut. The rest of the WAL, and a recovered term, are synced before the first message.
extension MemberCore {
    /// Hands a write to the WAL's thread. Raft's responses wait until it is durable.
    mutating func requestWrite(_ request: RaftMessage, _ send: ([RaftMessage]) -> Void, _ write: (LogWrite) -> Void) {
        if planted(.answersBeforeSync) { send(request.responses.filter { $0.to != self.identity.memberID }) }
        write(self.files.add(request, responses: request.responses, uptime: self.uptime))
        if request.snapshot != nil || request.entries.count > Self.shortTurnLimit
            || !request.entries.allSatisfy(\.usesSingleKeys)
        {
            self.lastSlowEntry = self.raft.lastIndex
        }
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
}
