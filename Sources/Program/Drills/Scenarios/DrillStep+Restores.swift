internal import EtcdWire
internal import Platform
internal import Resources

extension DrillStep {
    /// Leaves the leader's disk: with it all that was acknowledged can be kept.
    func loseQuorum() async throws -> Course {
        let before = self.cluster
        // As few as cost the quorum.
        let majority = (before.spec.replicas + 1) / 2
        let lost = Array(self.leaderFirst.reversed().prefix(majority))
        let names = lost.map(\.name).joined(separator: " and ")
        let summary = "The disks of \(names) are lost at once: \(lost.count) of \(before.spec.replicas) members."
        return try await self.disturb(.fault, summary) {
            for member in lost { try await self.stage.signal(.kill, to: member) }
            for member in lost { try await self.stage.loseDisk(of: member) }
            try await self.approveRestore()
        } until: {
            $0.status.clusterID != before.status.clusterID
        }
    }

    /// Does what an operator does once the controller says that the quorum is lost; with the mode Automatic, nothing.
    private func approveRestore() async throws {
        let start = self.clients.elapsed
        while self.cluster.status.phase != .quorumLost {
            guard self.clients.elapsed - start < self.timeout else { return }
            try await self.clock.sleep(for: .milliseconds(50))
        }
        guard self.cluster.spec.recovery.quorumLossMode != .automatic else { return }
        self.journal.mark(.change, "The restore is approved: quorate restore \(self.cluster.metadata.name) --approve")
        try await self.stage.restore(to: .latest)
        self.clients.beginEpoch(keepingWritesUntil: nil)
    }

    /// Deletes keys that are there for that, and goes back to before. What was written since is gone with the mistake.
    func undoMistake() async throws -> Course {
        let before = self.cluster
        let name = before.metadata.name
        // Beside the prefix of the load, which goes on undisturbed.
        let prefix = "\(self.prefix.dropLast())-precious/"
        let connection = self.connect(timeout: .seconds(10))
        let puts = (1...Self.precious).map { number in
            RequestOp.put(PutRequest(key: Array("\(prefix)\(number)".utf8), value: Array("kept".utf8)))
        }
        _ = try await connection.txn(TxnRequest(success: puts))
        let all = DeleteRangeRequest(key: Array(prefix.utf8), rangeEnd: end(ofPrefix: prefix))
        let summary = "\(Self.precious) keys are deleted by mistake, and \(name) is restored to before that."
        let done = try await self.disturb(.fault, "Deleting every key under \(prefix)") {
            let moment = self.clients.elapsed
            _ = try await connection.deleteRange(all)
            self.journal.mark(.change, "Restoring: quorate restore \(name) --before-delete \(prefix)1 --approve")
            try await self.stage.restore(to: .beforeDelete("\(prefix)1"))
            self.clients.beginEpoch(keepingWritesUntil: moment)
        } until: {
            $0.status.clusterID != before.status.clusterID
        }
        let back = try await self.connect(timeout: .seconds(10))
            .range(RangeRequest(key: all.key, rangeEnd: all.rangeEnd, countOnly: true)).count
        self.journal.mark(.note, "\(back) of the \(Self.precious) deleted keys are back.")
        let isUndone = back == Int64(Self.precious)
        return Course(summary: summary, start: done.start, recovery: isUndone ? done.recovery : nil)
    }

    /// At most as many as etcd takes in one transaction: 128.
    private static let precious = 100
}

/// The first key after all that begin with a prefix, which ends in an ASCII character.
func end(ofPrefix prefix: String) -> [UInt8] {
    var bytes = Array(prefix.utf8)
    bytes[bytes.count - 1] += 1
    return bytes
}
