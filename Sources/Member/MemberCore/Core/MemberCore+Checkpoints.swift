internal import EtcdWire
internal import Platform
internal import Raft
internal import Store

/// What is left of long leases, told to all members now and then, as etcd does with `--enable-lease-checkpoint`: a new leader
/// gives a lease that much time, not all of it.
extension MemberCore {
    /// How often a leader looks for leases that have lost as much since they were last written down as etcd allows.
    private static var pause: Duration { .seconds(60) }
    /// Leases in one entry, as in etcd.
    private static var leasesInEntry: Int { 1000 }

    /// As the leader, and just before it is proposed: another leader may have renewed the leases, and would be told less.
    mutating func checkpointLeases() {
        guard self.configuration.leaseCheckpoint, self.uptime - self.lastCheckpoint >= Self.pause else { return }
        self.lastCheckpoint = self.uptime
        var due = self.store.leasesToCheckpoint(uptime: self.leaseTime)[...]
        guard !due.isEmpty else { return }
        while !due.isEmpty {
            self.propose(.leaseCheckpoint(LeaseCheckpointRequest(checkpoints: Array(due.prefix(Self.leasesInEntry)))))
            due = due.dropFirst(Self.leasesInEntry)
        }
        self.proposeBatch()
        self.checkpointIndex = self.raft.lastIndex
    }

    /// Before a lease is renewed of which all know what was left: they must forget it, or a later leader would end the lease
    /// too early. So whatever its leaders' settings are.
    /// - Returns: False when there is nothing to forget. Else the next turn proposes that, and tries the renewal again.
    mutating func forgetCheckpoint(_ stream: StreamID, _ request: LeaseKeepAliveRequest) -> Bool {
        // A checkpoint that is proposed and not yet applied may be of this lease.
        if self.store.appliedIndex >= self.checkpointIndex {
            guard self.store.hasCheckpoint(request.id, uptime: self.leaseTime) else { return false }
            self.propose(.leaseCheckpoint(LeaseCheckpointRequest(checkpoints: [LeaseCheckpoint(id: request.id)])))
        }
        self.reads.add(.keepAlive(stream, request), until: self.uptime + self.requestTimeout)
        return true
    }
}
