internal import Logging
package import Platform
internal import Resources
package import Runtimes
package import StateStore
internal import Synchronization

/// Issues the certificates by which controllers and agents know each other.
package protocol AgentIssuer: Sendable {
    /// What a controller shows agents, PEM: its certificate with the key, and the authority.
    func controllerCredentials() async throws(RuntimeError) -> (certificate: String, key: String, authority: String)
    /// A new certificate for a machine that joined.
    /// - Parameter publicKey: PEM.
    func certificate(for host: String, at address: String, publicKey: String) async throws(RuntimeError) -> String
    /// The certificate of the authority that agents are to believe, PEM. It is made where there is none.
    func authority() async throws(RuntimeError) -> String
    /// That authority as the controller stores it, its key encrypted; nil where there is none.
    func storedAuthority() async throws(RuntimeError) -> String?
    /// The highest term that agents may have heard from controllers that this one's store does not know.
    func earlierTerm() async throws(RuntimeError) -> Int64
}

extension AgentIssuer {
    package func storedAuthority() async throws(RuntimeError) -> String? { nil }
    package func earlierTerm() async throws(RuntimeError) -> Int64 { 0 }
    package func authority() async throws(RuntimeError) -> String { try await self.controllerCredentials().authority }
}

extension Hosts {
    /// How often each machine is looked at.
    private static let interval: Duration = .seconds(1)
    /// An agent's certificate is renewed when less than this is left.
    static let renewal: Duration = .seconds(120 * 86_400)

    /// Looks after the machines while this controller leads: whether they answer, and what their certificates are.
    package func lead(_ objects: ObjectStore, term: Int64) async {
        self.state.withLock { $0.objects = objects }
        while !Task.isCancelled {
            do throws(RuntimeError) {
                let earlier = try await self.issuer.earlierTerm()
                self.state.withLock { $0.term = earlier + term }
                break
            } catch {
                self.log.warning("the hosts cannot be contacted yet: \(error)")
                try? await self.clock.sleep(for: Self.interval)
            }
        }
        while !Task.isCancelled {
            do throws(RuntimeError) { try await self.look() } catch { self.log.warning("the hosts are not known: \(error)") }
            for machine in self.state.withLock({ Array($0.machines.values) }) { await self.report(machine) }
            try? await self.clock.sleep(for: Self.interval)
        }
        self.state.withLock { $0.term = nil }
    }

    /// A controller that does not lead looks only when it is asked: for a plan.
    func lookWhereNotLeading() async throws(RuntimeError) {
        let now = self.clock.uptime()
        let isFresh = self.state.withLock { state in
            state.lookedAt.map { state.term != nil || now - $0 < Self.interval } ?? false
        }
        if !isFresh { try await self.look() }
    }

    /// Reads which machines there are, and asks each how it is.
    private func look() async throws(RuntimeError) {
        let objects = self.state.withLock { $0.objects }
        let listed: [EtcdHost]
        do { listed = try await objects.list(EtcdHost.self).items } catch {
            throw RuntimeError(.other, "cannot read the joined hosts from the state store: \(error)")
        }
        guard !listed.isEmpty else {
            return self.state.withLock { ($0.machines, $0.lookedAt) = ([:], self.clock.uptime()) }
        }
        let client = try await self.caller.clients()
        let machines = await withTaskGroup(of: Machine.self) { group in
            for host in listed {
                group.addTask { await Self.look(at: host, client(host.spec.address)) }
            }
            return await group.reduce(into: [:]) { $0[$1.host.metadata.name] = $1 }
        }
        self.state.withLock { state in
            for (name, machine) in machines
            where state.machines[name].map({ $0.host.metadata.uid != machine.host.metadata.uid }) ?? false {
                // Another machine has the name by now: what was seen on the former one is not there.
                state.places = state.places.filter { $0.value.host != name }
            }
            state.machines = machines
            state.lookedAt = self.clock.uptime()
        }
    }

    private static func look(at host: EtcdHost, _ client: AgentClient) async -> Machine {
        var machine = Machine(host: host, client: client)
        do throws(RuntimeError) {
            machine.state = try await client.ask(AgentRequest(term: nil, cluster: nil, call: .look), as: MachineState.self)
        } catch {
            machine.failure = error.message
        }
        return machine
    }

    /// Forgets a machine that was deleted and has no members any more.
    private func dismiss(_ machine: Machine, _ objects: ObjectStore) async {
        let name = machine.host.metadata.name
        // A person may have changed it meanwhile, or the machine has joined again: the next look tells.
        guard !machine.host.metadata.isHeldByOthers,
            (try? await objects.finish(machine.host, at: self.clock.now())) != nil
        else { return }
        self.log.notice("\(name) has no members left, and is removed")
        _ = try? await self.link(to: name).ask(.dismiss, of: nil, as: Done.self)
    }

    /// Writes to the machine's object what has changed, and renews its certificate in time.
    private func report(_ machine: Machine) async {
        var host = machine.host
        let isReady = machine.failure == nil
        if host.status.ready != isReady || host.status.since == nil { host.status.since = self.clock.now() }
        host.status.ready = isReady
        host.status.message = machine.failure ?? ""
        if let state = machine.state {
            host.status.members = state.members
            host.status.version = state.version
            // A write for every byte would be many.
            if abs(host.status.free - state.freeBytes) > max(64 << 20, host.status.free / 50) {
                host.status.free = state.freeBytes
            }
        }
        let (name, objects) = (host.metadata.name, self.state.withLock { $0.objects })
        if let id = machine.state?.machine { host.metadata.annotations[machineAnnotation] = id }
        if host.metadata.deletionTimestamp != nil, machine.state?.members == 0 { return await self.dismiss(machine, objects) }
        if host != machine.host {
            // A person may have changed it meanwhile: the next look tells.
            _ = try? await objects.update(host)
        }
        guard let state = machine.state, Timestamp(seconds: state.certificateEnds) - self.clock.now() < Self.renewal else {
            return
        }
        do throws(RuntimeError) {
            let address = HostAndPort(host.spec.address)?.host ?? host.spec.address
            let certificate = try await self.issuer.certificate(for: name, at: address, publicKey: state.publicKey)
            _ = try await self.link(to: name).ask(.certify(certificate: certificate), of: nil, as: Done.self)
            self.log.info("\(name) has a new certificate")
        } catch {
            self.log.warning("the certificate of \(name) could not be renewed: \(error)")
        }
    }
}

extension Hosts: RemoteFiles {
    package func has(_ host: String) -> Bool { self.state.withLock { $0.machines[host] != nil } }

    package func list(_ place: HostPath) throws(DiskError) -> [String] {
        let (link, cluster) = try self.link(to: place)
        return try link.list(place, of: cluster)
    }

    package func stat(_ place: HostPath) throws(DiskError) -> FileInfo? {
        let (link, cluster) = try self.link(to: place)
        return try link.stat(place, of: cluster)
    }

    package func read(_ place: HostPath, at offset: Int64, count: Int) throws(DiskError) -> [UInt8] {
        let (link, cluster) = try self.link(to: place)
        return try link.read(place, of: cluster, at: offset, count: count)
    }

    private func link(to place: HostPath) throws(DiskError) -> (AgentLink, RuntimeConfiguration) {
        let (failure, cluster) = self.state.withLock { state in
            (state.machines[place.host]?.failure, place.cluster.flatMap { state.clusters[$0] })
        }
        if let failure { throw .unreachable(place, failure) }
        guard let cluster, let link = try? self.link(to: place.host) else {
            throw .unread(place, "\(place.host) is not known to have it")
        }
        return (link, cluster)
    }
}
