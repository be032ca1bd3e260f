internal import EtcdWire
internal import Platform
internal import Resources

extension DrillStep {
    /// A value that fills a database in few writes, and that every member accepts: 256 KiB.
    private static let filling = [UInt8](repeating: UInt8(ascii: "."), count: 1 << 18)

    /// Overwrites one key: all but the last value is history, which can be given up.
    /// - Returns: Whether all was written; false when the database is full.
    private func fill(bytes: Int64) async throws -> Bool {
        let connection = self.connect(timeout: .seconds(10))
        let request = PutRequest(key: Array("\(self.prefix)filling".utf8), value: Self.filling)
        var failures = 0
        for _ in 0..<bytes / Int64(Self.filling.count) {
            do throws(EtcdError) {
                _ = try await connection.put(request)
            } catch {
                // etcdserver: mvcc: database space exceeded
                if error.code == .resourceExhausted { return false }
                try Task.checkCancellation()
                failures += 1
                guard failures < 10 else { throw DrillError(.failed, "the database cannot be filled: \(error)") }
            }
        }
        return true
    }

    func fillDisk() async throws -> Course {
        let largest = self.cluster.status.members.map(\.dbSize).max() ?? 0
        let quota = (largest * 2 / (1 << 20) + 16) * (1 << 20)
        if self.cluster.spec.maintenance.compaction == nil {
            // Otherwise the controller may compact in time, and the alarm that this step tests is never raised.
            try await self.stage.change { $0.maintenance.compaction = .revision(retention: Int64(Int32.max)) }
        }
        if self.cluster.spec.storage.quota > quota {
            let text = "The quota is lowered to \(quota >> 20) MiB, so that it is reached quickly."
            let done = try await self.disturb(.note, text) {
                try await self.stage.change { $0.storage.quota = quota }
                // The members are restarted with it, one at a time.
                try await self.clock.sleep(for: .seconds(5))
            } until: {
                $0.spec.storage.quota == quota
            }
            guard done.recovery != nil else { return done }
        }
        self.journal.mark(.note, "Writes fill the database up to its quota.")
        guard try await !self.fill(bytes: quota * 4) else {
            throw DrillError(.failed, "the database accepted \(quota * 4) bytes with a quota of \(quota)")
        }
        let summary = "The database has reached its quota of \(quota >> 20) MiB: writes are refused (NOSPACE)."
        let connection = self.connect()
        return try await self.disturb(.fault, summary) {
        } until: { _ in
            let alarms = try? await connection.alarm(AlarmRequest(action: .get))
            return alarms?.alarms.isEmpty ?? false
        }
    }

    func slowDisk() async throws -> Course {
        guard let leader = self.leaderFirst.first else { throw DrillError(.failed, "the cluster has no leader") }
        let summary = "The leader, \(leader.name), is paused for 200 ms, repeatedly for 10 s."
        return try await self.disturb(.fault, summary) {
            let start = self.clients.elapsed
            while self.clients.elapsed - start < .seconds(10) {
                try await self.stage.signal(.pause, to: leader)
                // Cancelled or not: it must go on.
                try? await self.clock.sleep(for: .milliseconds(200))
                try await self.stage.signal(.resume, to: leader)
                try await self.clock.sleep(for: .milliseconds(100))
            }
        } until: { _ in
            true
        }
    }

    func changeEngine() async throws -> Course {
        let engine: EngineType = self.cluster.spec.engine.kind == .native ? .etcd : .native
        let summary = "The engine is changed from \(self.cluster.spec.engine.kind.rawValue) to \(engine.rawValue)."
        return try await self.disturb(.change, summary) {
            try await self.stage.change { spec in
                spec.engine.type = engine
                if engine == .native { spec.engine.version = spec.engine.nearestNativeVersion }
            }
        } until: { cluster in
            cluster.status.members.allSatisfy { $0.engine == engine.rawValue }
        }
    }

    func defragment() async throws -> Course {
        self.journal.mark(.note, "16 MiB are written and deleted, so that there is space to free.")
        _ = try await self.fill(bytes: 16 << 20)
        let connection = self.connect(timeout: .seconds(10))
        let revision = try await connection.range(RangeRequest(key: Array(self.prefix.utf8), limit: 1)).header.revision
        _ = try await connection.compact(CompactionRequest(revision: revision, physical: true))
        let started = self.clock.now()
        let summary = "The spec enables defragmentation of every member that can free 4 MiB."
        return try await self.disturb(.change, summary) {
            try await self.stage.change { spec in
                var rule = DefragmentationSpec()
                rule.minFragmentation = 1
                rule.minReclaim = 4 << 20
                spec.maintenance.defragmentation = rule
            }
        } until: { cluster in
            let times = cluster.status.maintenance.lastDefragmentation
            return cluster.status.members.allSatisfy { times[$0.name].map { $0 >= started } ?? false }
        }
    }
}
