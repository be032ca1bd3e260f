internal import Logging
internal import Platform
internal import Resources
package import Runtimes
package import StateStore
internal import Synchronization

/// A cluster's record, and when each machine was last given it, as an uptime.
struct SentRecord: Sendable {
    var record: ClusterRecord
    var machines: [String: Duration] = [:]
}

/// The records beside members on machines with agents, by which a new controller takes clusters over from one that was lost.
extension Hosts {
    /// A machine may have lost its record with the members: it gets one again after this time.
    private static let recordInterval: Duration = .seconds(60)

    package func completed(_ record: ClusterRecord, of cluster: RuntimeConfiguration) async -> ClusterRecord? {
        guard let authority = try? await self.issuer.storedAuthority() else { return nil }
        let now = self.clock.now().nanoseconds / 1000
        return self.state.withLock { state in
            let machines = state.machines.sorted { $0.key < $1.key }
            let places = state.places.values.filter { $0.cluster == cluster.directoryName && !$0.members.isEmpty }
            guard !places.isEmpty else { return nil }
            let last = state.records[record.uid]?.record
            var complete = record
            complete.machines = MachinesRecord(
                writtenAt: last?.machines?.writtenAt ?? 0, authority: authority,
                hosts: machines.map(\.value.record),
                places: places.sorted { $0.host < $1.host }.map { String(decoding: $0.storedBytes(), as: UTF8.self) })
            if let last, last == complete { return last }
            complete.machines?.writtenAt = max(now, (last?.machines?.writtenAt ?? 0) + 1)
            state.records[record.uid] = SentRecord(record: complete)
            return complete
        }
    }

    package func keep(_ record: ClusterRecord, of cluster: RuntimeConfiguration) async throws(RuntimeError) {
        let now = self.clock.uptime()
        let due = self.state.withLock { state -> [String] in
            // Who does not lead yet changes nothing.
            guard state.term != nil else { return [] }
            let sent = state.records[record.uid].flatMap { $0.record == record ? $0.machines : nil } ?? [:]
            return state.places.values.filter { place in
                guard place.cluster == cluster.directoryName, !place.members.isEmpty,
                    let machine = state.machines[place.host], machine.failure == nil
                else { return false }
                return sent[place.host].map { now - $0 >= Self.recordInterval } ?? true
            }.map(\.host)
        }
        let failures = await withTaskGroup(of: (String, RuntimeError?).self) { group in
            for machine in due {
                group.addTask {
                    guard let link = try? self.link(to: machine) else {
                        return (machine, RuntimeError(.unreachable, "\(machine) was removed in the meantime"))
                    }
                    do throws(RuntimeError) {
                        let call = AgentCall.keep(record: record)
                        _ = try await link.ask(call, of: cluster, as: Done.self, timeout: AgentClient.lookTimeout)
                        return (machine, nil)
                    } catch {
                        return (machine, error)
                    }
                }
            }
            return await group.reduce(into: [:]) { $0[$1.0] = .some($1.1) }
        }
        self.state.withLock { state in
            // An agent that cannot write the record, as on a full disk, is asked again only after the interval.
            for (machine, failure) in failures where failure?.code != .refused && failure?.code != .unreachable {
                state.records[record.uid]?.machines[machine] = now
            }
        }
        if let refusal = failures.values.compactMap(\.self).first(where: { $0.code == .refused }) { throw refusal }
    }

    /// - Parameter directories: Of this machine. Agents look where they keep members.
    package func records(below directories: [String]) async throws(RuntimeError) -> [KeptRecord] {
        try await self.lookWhereNotLeading()
        var found: [KeptRecord] = []
        for machine in self.answering {
            do throws(RuntimeError) {
                found += try await self.link(to: machine).ask(.records, of: nil, as: [KeptRecord].self, acts: false).map {
                    kept in
                    var kept = kept
                    kept.path = "\(HostPath(host: machine, path: kept.path))"
                    return kept
                }
            } catch {
                self.log.warning("\(machine) does not list its clusters: \(error)")
            }
        }
        return found
    }
}

extension ObjectStore {
    /// Enters machines, and the members' places there, that a lost controller knew. What is known of them by now stays.
    /// - Parameter names: The machines that are meant; nil for all.
    package func enter(_ machines: MachinesRecord, named names: Set<String>? = nil) async throws {
        for stored in machines.hosts {
            let host = try EtcdHost(stored: Array(stored.utf8), modRevision: 0)
            if names?.contains(host.metadata.name) != false { try await self.createUnlessThere(host) }
        }
        for stored in machines.places {
            let places = try MemberLocationsRecord(stored: Array(stored.utf8), modRevision: 0)
            if names?.contains(places.host) != false { try await self.createUnlessThere(places) }
        }
    }
}
