internal import EtcdWire
internal import Logging
internal import Platform
internal import Synchronization

extension CompactingStore {
    /// Drops old history until the task is cancelled: for the controller that leads.
    package func tend() async {
        while !Task.isCancelled {
            await self.tendOnce()
            await self.isFull.wait(atMost: self.settings.interval, self.clock)
        }
    }

    /// Reads the store's alarms until the task is cancelled, and wins space where it is out of it.
    package func look() async {
        while !Task.isCancelled {
            await self.lookOnce()
            try? await self.clock.sleep(for: self.settings.lookInterval)
        }
    }

    func tendOnce() async {
        do throws(EtcdError) {
            let (revision, isShared) = try await self.survey()
            let now = self.clock.uptime()
            let target = self.state.withLock { $0.history.note(revision, at: now, written: $0.written) }
            guard !isShared, let target else { return }
            try await self.dropHistory(before: target)
            for member in self.members() { await self.defragmentWasted(member) }
        } catch {
            if error.code != .canceled { self.log.warning("the state store was not compacted: \(error)") }
        }
    }

    /// The newest revision, and whether others keep something in the store.
    private func survey() async throws(EtcdError) -> (revision: Int64, isShared: Bool) {
        let own = PrefixRange(prefix: self.prefix)
        let before = RangeRequest(key: [0], rangeEnd: own.start, limit: 1, keysOnly: true)
        let after = RangeRequest(key: own.end, rangeEnd: [0], limit: 1, keysOnly: true)
        let first = try await self.client.range(before)
        let last = try await self.client.range(after)
        let isShared = !first.kvs.isEmpty || !last.kvs.isEmpty
        let isNew = self.state.withLock { state in
            defer { state.isShared = isShared }
            return isShared && !state.isShared
        }
        if isNew {
            self.log.notice(
                """
                the state store also holds other keys, so it is not compacted: start that etcd with \
                --auto-compaction-retention
                """
            )
        }
        return (first.header.revision, isShared)
    }

    private func dropHistory(before revision: Int64) async throws(EtcdError) {
        do throws(EtcdError) {
            // Its rows are gone when it answers, so that their space is used again from then on.
            _ = try await self.client.compact(CompactionRequest(revision: revision, physical: true))
            self.log.debug("compacted the state store", metadata: ["before": "\(revision)"])
        } catch {
            // Another did it, or its answer was lost.
            if error.code != .outOfRange { throw error }
        }
    }

    /// etcd serves nobody meanwhile; with little in use that is a moment.
    private func defragmentWasted(_ member: any MaintenanceClient) async {
        do throws(EtcdError) {
            let status = try await member.status()
            guard status.dbSize >= self.settings.wastedBytes, status.dbSizeInUse < status.dbSize / 2 else { return }
            _ = try await member.defragment()
            self.log.info("defragmented a member of the state store", metadata: ["bytes": "\(status.dbSize)"])
        } catch {
            self.log.warning("a member of the state store was not defragmented: \(error)")
        }
    }

    // MARK: Out of space

    func lookOnce() async {
        do throws(EtcdError) {
            _ = try await self.client.range(RangeRequest(key: Array(self.prefix.utf8), limit: 1))
        } catch {
            if error.code != .canceled { self.note(.unreachable, "it does not respond: \(error)") }
            return
        }
        guard let alarms = await self.alarms() else {
            return self.state.withLock { if $0.problem?.reason == .unreachable { $0.problem = nil } }
        }
        if alarms.contains(where: { $0.alarm == .noSpace }) {
            self.note(.noSpace, "it has reached its quota, and has a NOSPACE alarm")
            _ = await self.winSpace()
        } else if let alarm = alarms.first(where: { $0.alarm != .none }) {
            self.note(.alarm, "it has the alarm \(alarm.alarm): a member's data is damaged")
        } else {
            self.state.withLock { $0.problem = nil }
        }
    }

    /// What any member tells of all; nil when none does.
    private func alarms() async -> [AlarmMember]? {
        for member in self.members() {
            if let response = try? await member.alarm(AlarmRequest()) { return response.alarms }
        }
        return nil
    }

    /// Makes room in a store that is out of it. Who asks meanwhile, or soon after, gets the same answer.
    func winSpace() async -> Bool {
        let now = self.clock.uptime()
        let task = self.state.withLock { state in
            var attempts = 1
            if let winning = state.winning {
                guard let end = winning.end else { return winning.task }
                // The alarm can be disarmed even if the store is full of live keys. Only later writes show that it helped.
                let hasHelped = state.written - winning.written >= 64 << 10
                // What was refused just before there was room asks for no more of it.
                let base = end.isWon ? .seconds(1) : max(self.settings.winPause, .milliseconds(1))
                let backoff = Backoff(base: base, cap: max(base, .seconds(600)))
                if now - end.uptime < backoff.longestDelay(after: hasHelped ? 1 : winning.attempts) { return winning.task }
                if !hasHelped { attempts = winning.attempts + 1 }
            }
            // Whoever asked may be cancelled; the room is for all.
            let task = Task {
                let isWon = await self.makeRoom()
                let end = self.clock.uptime()
                self.state.withLock { $0.winning?.end = (isWon, end) }
                return isWon
            }
            state.winning = SpaceRecovery(task: task, end: nil, written: state.written, attempts: attempts)
            return task
        }
        return await task.value
    }

    private func makeRoom() async -> Bool {
        let members = self.members()
        guard !members.isEmpty else { return false }
        do throws(EtcdError) {
            let (revision, isShared) = try await self.survey()
            if isShared {
                self.note(
                    .noSpace,
                    "it has reached its quota, and also holds other keys: compact it, defragment its members, and "
                        + "then run `etcdctl alarm disarm`")
                return false
            }
            try await self.dropHistory(before: revision)
            var rewritten = 0
            var failure: EtcdError?
            for member in members {
                do throws(EtcdError) {
                    _ = try await member.defragment()
                    rewritten += 1
                } catch { failure = error }
            }
            if let failure, rewritten == 0 { throw failure }
            for alarm in await self.alarms() ?? [] where alarm.alarm == .noSpace {
                try await self.disarm(alarm, by: members)
            }
            self.state.withLock { $0.problem = nil }
            self.log.notice("the state store was out of space: compacted it, defragmented it, and disarmed NOSPACE")
            return true
        } catch {
            self.note(.noSpace, "it has reached its quota, and no space could be freed: \(error)")
            return false
        }
    }

    private func disarm(_ alarm: AlarmMember, by members: [any MaintenanceClient]) async throws(EtcdError) {
        var failure: EtcdError?
        let request = AlarmRequest(action: .deactivate, memberID: alarm.memberID, alarm: .noSpace)
        for member in members {
            do throws(EtcdError) {
                _ = try await member.alarm(request)
                return
            } catch { failure = error }
        }
        if let failure { throw failure }
    }
}
