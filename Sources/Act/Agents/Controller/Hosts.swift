package import EtcdWire
package import Logging
package import Platform
internal import Resources
package import Runtimes
internal import StateStore
internal import Synchronization

/// Members on machines that joined, through the agents there: of clusters whose spec has `runtime.hosts`.
package final class Hosts: Runtime {
    /// One machine as this controller last found it.
    struct Machine: Sendable {
        var host: EtcdHost
        /// It without its status, as clusters' records have it. Each look at each cluster takes it.
        let record: String
        var client: AgentClient
        var state: MachineState?
        /// Why it does not answer; nil while it does.
        var failure: String?

        init(host: EtcdHost, client: AgentClient) {
            self.host = host
            self.client = client
            var lasting = host
            lasting.status = EtcdHostStatus()
            self.record = String(decoding: lasting.storedBytes(), as: UTF8.self)
        }
    }

    struct State: Sendable {
        var machines: [String: Machine] = [:]
        /// The term of this controller while it leads, and the store that it writes to in that term.
        var term: Int64?
        var objects: ObjectStore
        /// What was last seen of each cluster on each machine, by store key.
        var places: [String: MemberLocationsRecord] = [:]
        /// Those that could not be stored yet.
        var unstored: Set<String> = []
        /// The clusters asked about, by the name of their directory.
        var clusters: [String: RuntimeConfiguration] = [:]
        var lookedAt: Duration?
        /// The last record of each cluster on machines, by its uid.
        var records: [String: SentRecord] = [:]
    }

    let state: Mutex<State>
    let issuer: any AgentIssuer
    let caller: AgentCaller
    let clock: any WallClock
    let log: Logger

    /// - Parameters:
    ///   - issuer: Whose certificates this controller and the agents have.
    ///   - scratch: A directory for data on its way to other machines.
    package init(
        store: any StoreClient, issuer: any AgentIssuer, scratch: String, disk: any Disk, clock: any WallClock, log: Logger
    ) {
        self.issuer = issuer
        self.clock = clock
        self.log = log
        self.caller = AgentCaller(issuer: issuer, scratch: scratch, disk: disk)
        self.state = Mutex(State(objects: ObjectStore(store)))
    }

    package func shutdown() async { await self.caller.shutdown() }

    // MARK: Asking

    /// - Parameter machine: By its name.
    func link(to machine: String) throws(RuntimeError) -> AgentLink {
        let (client, term) = self.state.withLock { ($0.machines[machine]?.client, $0.term) }
        guard let client else { throw RuntimeError(.refused, "no host \(machine) has joined") }
        return AgentLink(name: machine, client: client, term: term) { reason in
            self.state.withLock { $0.machines[machine]?.failure = reason }
        }
    }

    private func link(toMachineOf member: String, _ cluster: RuntimeConfiguration) throws(RuntimeError) -> AgentLink {
        try self.link(to: self.machine(of: member, cluster))
    }

    /// The machine that a member is on.
    private func machine(of member: String, _ cluster: RuntimeConfiguration) throws(RuntimeError) -> String {
        let found = self.state.withLock { state in
            state.places.values.filter { $0.cluster == cluster.directoryName }.flatMap { record in
                record.members.filter { $0.place.name == member }.map { process in
                    var process = process
                    process.isUnreachable = state.machines[record.host].map { $0.failure != nil } ?? true
                    return HostedMember(host: record.host, process: process, isRecorded: true)
                }
            }
        }
        guard let chosen = found.min(by: HostedMember.precedes) else {
            throw RuntimeError(.refused, "\(member) is not provisioned on any host")
        }
        return chosen.host
    }

    // MARK: Looking

    package func hosts(for cluster: RuntimeConfiguration) async -> [Host] {
        self.state.withLock { state in
            state.machines.values.map { machine in
                let name = machine.host.metadata.name
                let own =
                    state.places.values.first { $0.host == name && $0.cluster == cluster.directoryName }?.members.count ?? 0
                var host = Host(name: name, labels: machine.host.metadata.labels)
                host.isReady = machine.failure == nil
                host.hasResponded = host.isReady || !machine.host.status.version.isEmpty
                host.isDeleted = machine.host.metadata.deletionTimestamp != nil
                host.isDraining = machine.host.spec.drain || host.isDeleted
                host.isSchedulable = !machine.host.spec.unschedulable && !host.isDraining
                host.others = max(0, (machine.state?.members ?? 0) - own)
                return host
            }.sorted { $0.name < $1.name }
        }
    }

    package func members(of cluster: RuntimeConfiguration) async throws(RuntimeError) -> [MemberProcess] {
        try await self.members(of: cluster, acts: false)
    }

    package func tend(_ cluster: RuntimeConfiguration) async throws(RuntimeError) -> [MemberProcess] {
        try await self.members(of: cluster, acts: true)
    }

    private func members(of cluster: RuntimeConfiguration, acts: Bool) async throws(RuntimeError) -> [MemberProcess] {
        // Who only looks reads files too: for a plan, and for logs.
        self.state.withLock { $0.clusters[cluster.directoryName] = cluster }
        try await self.lookWhereNotLeading()
        let machines = self.state.withLock { $0.machines.mapValues { $0.failure == nil } }
        let listings = await withTaskGroup(of: (String, Result<[MemberProcess]?, RuntimeError>).self) { group in
            for (machine, responds) in machines {
                group.addTask {
                    do throws(RuntimeError) {
                        return (machine, .success(responds ? try await self.list(cluster, on: machine, acts: acts) : nil))
                    } catch {
                        return (machine, .failure(error))
                    }
                }
            }
            return await group.reduce(into: [String: Result<[MemberProcess]?, RuntimeError>]()) { $0[$1.0] = $1.1 }
        }
        var all: [HostedMember] = []
        var responded: [String] = []
        for (machine, listing) in listings {
            if let listed = try listing.get() {
                responded.append(machine)
                all += listed.map { HostedMember(host: machine, process: $0, isRecorded: false) }
                continue
            }
            for var process in await self.remembered(cluster, on: machine) {
                process.isUnreachable = true
                all.append(HostedMember(host: machine, process: process, isRecorded: true))
            }
        }
        for (index, member) in all.enumerated() where all.count(where: { $0.name == member.name }) > 1 {
            all[index].isRecorded = await self.remembered(cluster, on: member.host).contains { $0.place.name == member.name }
        }
        let (members, leftovers) = HostedMember.resolve(all)
        for machine in responded where acts {
            let own = all.filter { $0.host == machine && !leftovers.contains($0) && !$0.isReplaced(among: all) }
            await self.remember(own.map(\.process), of: cluster, on: machine)
        }
        for leftover in leftovers where acts && !leftover.process.isUnreachable { await self.moveAside(leftover, of: cluster) }
        for member in all where acts && member.process.pid != nil && member.isReplaced(among: all) {
            self.log.warning(
                "\(member.name) is on another host, so the earlier member of that name on \(member.host) is stopped")
            // After a failure, the next listing finds it again.
            try? await self.link(to: member.host).stop(member.name, of: cluster, grace: .seconds(1))
        }
        return members
    }

    /// The members on one machine; nil if it does not tell.
    /// - Throws: A refusal, as where another controller has taken over.
    private func list(
        _ cluster: RuntimeConfiguration, on machine: String, acts: Bool
    ) async throws(RuntimeError) -> [MemberProcess]? {
        // One that was forgotten meanwhile refuses nothing.
        guard let link = try? self.link(to: machine) else { return nil }
        do throws(RuntimeError) {
            return try await link.members(of: cluster, acts: acts)
        } catch {
            if acts, error.code == .refused {
                // By the places that it had there, a former controller finds out for good.
                _ = await self.remembered(cluster, on: machine)
                throw error
            }
            self.log.warning("\(error)")
            return nil
        }
    }

    /// After a failure, the next listing finds it again.
    private func moveAside(_ leftover: HostedMember, of cluster: RuntimeConfiguration) async {
        let name = leftover.name
        do throws(RuntimeError) {
            _ = try await self.link(to: leftover.host).retire(name, of: cluster, label: "leftover")
            self.log.notice("\(name) is on another host, so its unused directory on \(leftover.host) was moved aside")
        } catch {
            self.log.warning("the unused directory of \(name) could not be moved aside: \(error)")
        }
    }

    /// Records where a new member is. Other new directories there may be leftovers, which only a listing of all hosts shows.
    func record(_ member: String, of cluster: RuntimeConfiguration, on machine: String) async throws(RuntimeError) {
        guard let listed = try await self.list(cluster, on: machine, acts: true) else { return }
        let names = await self.remembered(cluster, on: machine).map(\.place.name) + [member]
        await self.remember(listed.filter { names.contains($0.place.name) }, of: cluster, on: machine)
    }

    private func remembered(_ cluster: RuntimeConfiguration, on machine: String) async -> [MemberProcess] {
        let fresh = MemberLocationsRecord(host: machine, cluster: cluster.directoryName)
        let (known, objects) = self.state.withLock { ($0.places[fresh.storeKey], $0.objects) }
        if let known { return known.members }
        guard let stored = try? await objects.get(MemberLocationsRecord.self, key: fresh.storeKey) else { return [] }
        self.state.withLock { $0.places[fresh.storeKey] = stored }
        return stored.members
    }

    private func remember(_ members: [MemberProcess], of cluster: RuntimeConfiguration, on machine: String) async {
        var record = MemberLocationsRecord(host: machine, cluster: cluster.directoryName)
        let key = record.storeKey
        let (known, objects, mayWrite, isStored) = self.state.withLock { state in
            (state.places[key], state.objects, state.term != nil, !state.unstored.contains(key))
        }
        record.members = MemberLocationsRecord.lasting(members)
        if let known {
            guard known.members != record.members || !isStored else { return }
            record.modRevision = known.modRevision
        } else if members.isEmpty {
            return
        }
        self.state.withLock { state in
            state.places[key] = record
            state.unstored.insert(key)
        }
        guard mayWrite else { return }
        do throws(ObjectStoreError) {
            // Another controller may have written it in an earlier term.
            record.modRevision = try await objects.get(MemberLocationsRecord.self, key: key)?.modRevision ?? 0
            let stored = record.modRevision == 0 ? try await objects.create(record) : try await objects.update(record)
            self.state.withLock { state in
                state.places[key] = stored
                state.unstored.remove(key)
            }
        } catch {
            self.log.warning("the member locations on \(machine) could not be stored: \(error)")
        }
    }

    package func strangers(of cluster: RuntimeConfiguration) async throws(RuntimeError) -> [String] {
        var strangers: [String] = []
        for machine in self.answering {
            let found = (try? await self.link(to: machine).ask(.strangers, of: cluster, as: [String].self, acts: false)) ?? []
            strangers += found.map { "\(machine):\($0)" }
        }
        return strangers
    }

    var answering: [String] {
        self.state.withLock { $0.machines.filter { $0.value.failure == nil }.keys.sorted() }
    }

    // MARK: Acting

    package func checkEngine(of cluster: RuntimeConfiguration) async throws(RuntimeError) {
        for machine in self.answering {
            _ = try await self.link(to: machine).ask(.checkEngine, of: cluster, as: Done.self, acts: false)
        }
    }

    package func provision(
        _ member: String, of cluster: RuntimeConfiguration, on host: String?, security: MemberSecurity?
    ) async throws(RuntimeError) -> MemberLocation {
        guard let host else { throw RuntimeError(.refused, "\(member) needs a host") }
        let place = try await self.link(to: host).provision(member, of: cluster, security: security)
        try await self.record(member, of: cluster, on: host)
        return place
    }

    package func secure(
        _ member: String, of cluster: RuntimeConfiguration, with certificates: MemberCertificates
    ) async throws(RuntimeError) {
        let call = AgentCall.secure(member: member, certificates: certificates)
        _ = try await self.link(toMachineOf: member, cluster).ask(call, of: cluster, as: Done.self)
    }

    package func start(
        _ member: String, of cluster: RuntimeConfiguration, with options: StartOptions
    ) async throws(RuntimeError) -> MemberProcess {
        try await self.link(toMachineOf: member, cluster).start(member, of: cluster, with: options)
    }

    package func stop(_ member: String, of cluster: RuntimeConfiguration, grace: Duration) async throws(RuntimeError) {
        try await self.link(toMachineOf: member, cluster).stop(member, of: cluster, grace: grace)
    }

    package func retire(_ member: String, of cluster: RuntimeConfiguration, label: String) async throws(RuntimeError) -> String?
    {
        try await self.link(toMachineOf: member, cluster).retire(member, of: cluster, label: label)
    }

    package func deleteData(of cluster: RuntimeConfiguration) async throws(RuntimeError) {
        for machine in self.answering { _ = try await self.link(to: machine).ask(.deleteData, of: cluster, as: Done.self) }
    }

    package func release(_ cluster: RuntimeConfiguration) async throws(RuntimeError) {
        for machine in self.answering { _ = try await self.link(to: machine).ask(.release, of: cluster, as: Done.self) }
    }

    package func needsData(
        _ member: String, of cluster: RuntimeConfiguration, from origin: DataOrigin
    ) async throws(RuntimeError) -> DataRequest? {
        try await self.link(toMachineOf: member, cluster).needsData(member, of: cluster, from: origin, through: self.caller)
    }

    package func fill(
        _ member: String, of cluster: RuntimeConfiguration, from origin: DataOrigin, with directory: String,
        report: RestoredData
    ) async throws(RuntimeError) {
        let link = try self.link(toMachineOf: member, cluster)
        try await link.fill(member, of: cluster, from: origin, with: directory, report: report, through: self.caller)
    }
}

extension Hosts: RemoteRuntime {
    package func keyHash(
        of member: String, in cluster: RuntimeConfiguration, timeout: Duration
    ) async throws(RuntimeError) -> String? {
        try await self.link(toMachineOf: member, cluster).keyHash(of: member, in: cluster, timeout: timeout)
    }
}
