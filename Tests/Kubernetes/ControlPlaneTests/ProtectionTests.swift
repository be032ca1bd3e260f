internal import Backups
internal import Codecs
@testable internal import ControlPlane
internal import FakeBackupStore
internal import Platform
internal import Resources
internal import Synchronization
internal import Testing

@Suite("Protecting a control plane")
struct ProtectionTests {
    private let store = ProtectedHost.Store()

    /// Protects a first host, and returns the identity that it has created.
    private func protectFirst() async throws -> String {
        let host = try ProtectedHost("h1", self.store)
        try await host.protect()
        return try #require(host.model.text(at: ProtectedHost.key))
    }

    private func expectRefusal(_ host: ProtectedHost, identity: String?, saying text: String) async {
        let error = await #expect(throws: CommandError.self) { try await host.protect(identity: identity) }
        #expect(error?.status == .unsafe && error?.message.contains(text) == true, "\(error?.message ?? "")")
        #expect(host.installed.isEmpty && host.state.withLock { $0.effects } == 0)
    }

    @Test("A preview changes nothing")
    func preview() async throws {
        let host = try ProtectedHost("h1", self.store)
        try await host.protection().preview()
        #expect(host.installed.isEmpty && host.state.withLock { $0.effects } == 0)
        #expect(try self.store.files.list("").isEmpty)
    }

    @Test("A directory that does not exist is not created, because its volume may not be mounted")
    func missingDirectory() async throws {
        let host = try ProtectedHost("h1", self.store)
        try host.disk.remove("/mnt/backups")
        let error = await #expect(throws: CommandError.self) { try await host.protect() }
        #expect(error?.message.hasPrefix("/mnt/backups: the directory does not exist") == true)
        #expect(host.installed.isEmpty && host.state.withLock { $0.effects } == 0)
    }

    @Test("A second run neither changes a file nor restarts the service, and both recommend the rehearsal")
    func repeated() async throws {
        let host = try ProtectedHost("h1", self.store)
        try await host.protect()
        let installed = host.installed
        let outcome = try await host.protect()
        #expect(host.installed == installed && host.state.withLock { $0.starts == 1 && $0.isEnabled })
        let advice = outcome.plan.advice(outcome.cluster, rebuildsHost: true)
        #expect(advice.contains("  quorate rehearse /mnt/backups --identity cp.agekey"))
    }

    @Test("A retired host is protected again, with the edits of its spec", arguments: [false, true])
    func retiredHost(isStopped: Bool) async throws {
        let host = try ProtectedHost("h1", self.store)
        let cluster = try await host.protect().cluster
        try host.model.put(try #require(host.model.text(at: ProtectedHost.spec)) + "# mine\n", at: ProtectedHost.spec)
        try await host.delete(cluster)
        if isStopped { _ = try host.run(["systemctl", "stop", "quorate"]) }
        #expect(try await host.protect().checks == ["restored"])
        #expect(host.model.text(at: ProtectedHost.spec)?.hasSuffix("# mine\n") == true)
    }

    @Test("Turning the metrics on restarts the service once, and later runs keep them")
    func metrics() async throws {
        let host = try ProtectedHost("h1", self.store)
        try await host.protect()
        for address in ["[::]:7303", "[::]:7303", nil] { _ = try await host.protection(metrics: address).run() }
        #expect(host.model.text(at: ProtectedHost.metricsDropIn)?.contains("\"QUORATE_METRICS_LISTEN=[::]:7303\"") == true)
        #expect(host.state.withLock { $0.starts } == 2)
    }

    @Test("An address for the metrics is refused if the unit's own flag would override it")
    func overriddenMetrics() throws {
        let unit = "# --metrics-listen 0.0.0.0:1\nExecStart=quorate run /etc/quorate\n"
        let edited = unit + "ExecStart=\nExecStart=quorate run \\\n  --metrics-listen=127.0.0.1:7303\n"
        try ProtectionService.checkMetrics(at: HostAndPort("0.0.0.0:7303"), unit: unit)
        try ProtectionService.checkMetrics(at: HostAndPort("127.0.0.1:7303"), unit: edited)
        #expect(throws: CommandError.self) { try ProtectionService.checkMetrics(at: HostAndPort("0.0.0.0:7303"), unit: edited) }
    }

    @Test("Whichever step of a first run fails, only the new identity is left, and the next run uses it")
    func failedFirstRun() async throws {
        for step in 0... {
            let host = try ProtectedHost("h1", ProtectedHost.Store())
            host.state.withLock { $0.failingEffect = step }
            if (try? await host.protect()) != nil {
                #expect(step > 5)
                break
            }
            #expect(host.state.withLock { !$0.isRunning && !$0.isEnabled }, "step \(step)")
            #expect(Set(host.installed.keys).isSubset(of: [ProtectedHost.key]), "step \(step)")
            let key = host.model.text(at: ProtectedHost.key)
            #expect(key != nil || host.state.withLock { $0.starts } == 0)
            let outcome = try await host.protect()
            #expect(outcome.checks == ["restored"] && (key == nil || key == host.model.text(at: ProtectedHost.key)))
        }
    }

    @Test(
        "A failed later run leaves the earlier protection, and a successful one installs the identity",
        arguments: [false, true])
    func laterIdentity(isFlowStyle: Bool) async throws {
        let (key, host) = (try await self.protectFirst(), try ProtectedHost("h2", self.store))
        let recipient = try await host.protect().plan.recipients[0]
        var text = try #require(host.model.text(at: ProtectedHost.spec)) + "# mine\n"
        if isFlowStyle { text.replace("\n      recipients:\n      - \(recipient)", with: " {recipients: [\(recipient)]}") }
        for path in [ProtectedHost.spec, ProtectedHost.object] { try host.model.put(text, at: path) }
        let before = host.installed
        host.state.withLock { $0.failsTest = true }
        await #expect(throws: CommandError.self) { try await host.protect(identity: key) }
        #expect(host.installed == before && host.state.withLock { $0.isRunning && $0.isEnabled })
        host.state.withLock { $0.failsTest = false }
        let outcome = try await host.protect(identity: key)
        #expect(outcome.cluster.spec.backup?.encryption?.identityFile == ProtectedHost.key)
        #expect(host.model.text(at: ProtectedHost.key) == key)
        #expect(host.model.text(at: ProtectedHost.spec)?.hasSuffix("# mine\n") == true)
    }

    @Test("Another cluster's identity is refused before any change, and leaves no trace in the next run")
    func wrongIdentity() async throws {
        let (key, host) = (try await self.protectFirst(), try ProtectedHost("h2", self.store))
        await self.expectRefusal(host, identity: try AgeIdentity.generate().file, saying: "are encrypted for")
        let recipients = try await host.protect(identity: key).plan.recipients
        #expect(host.model.text(at: ProtectedHost.key) == key && recipients.count == 1 && key.contains(recipients[0]))
    }

    @Test("A key that the host has already is kept, but nothing is encrypted for it")
    func earlierKey() async throws {
        let (key, host) = (try await self.protectFirst(), try ProtectedHost("h2", self.store))
        let earlier = try AgeIdentity.generate().file
        try host.model.put(earlier, at: ProtectedHost.key)
        let recipients = try await host.protect(identity: key).plan.recipients
        #expect(host.model.text(at: ProtectedHost.key) == earlier + key && recipients.count == 1 && key.contains(recipients[0]))
    }

    @Test("A status from before another host's takeover is not reported")
    func staleWriter() async throws {
        let (key, host) = (try await self.protectFirst(), try ProtectedHost("h2", self.store))
        host.state.withLock { $0.staleStatuses = 3 }
        #expect(try await host.protect(identity: key).cluster.status.backup.writer?.host == "h1")
    }

    @Test("Three hosts at once end with one key")
    func concurrentHosts() async throws {
        let hosts = try (1...3).map { try ProtectedHost("h\($0)", self.store) }
        var recipients: Set<String> = []
        for run in hosts.map({ host in Task { try await host.protect() } }) {
            recipients.formUnion(try await run.value.plan.recipients)
        }
        #expect(recipients.count == 1 && hosts.count { $0.installed[ProtectedHost.key] != nil } == 1)
        #expect(try self.store.files.list("").isEmpty)
    }

    @Test("A host that arrives between the first one's lease and its policy waits, and inherits")
    func latePolicy() async throws {
        let (first, second) = (try ProtectedHost("h1", self.store), try ProtectedHost("h2", self.store))
        first.state.withLock { $0.policyDelay = 5 }
        let run = Task { try await first.protect() }
        for _ in 0..<1000 where self.store.contents.withLock({ $0.record.lease == nil }) {
            try await Task.sleep(for: .milliseconds(10))
        }
        let (plan, expected) = (try await second.protect().plan, try await run.value.plan.recipients)
        #expect(plan.inheritsPolicy && plan.recipients == expected)
    }

    @Test("Without an authentic policy, the user must confirm the lease's recipients", arguments: [false, true])
    func confirmation(isAbsent: Bool) async throws {
        let recipients = try await ProtectedHost("h1", self.store).protect().plan.recipients
        self.store.contents.withLock { $0.policy = isAbsent ? .absent : .notAuthenticated }
        let host = try ProtectedHost("h2", self.store)
        await #expect(throws: CommandError.self) { try await host.protection().preview() }
        let error = await #expect(throws: CommandError.self) { try await host.protect() }
        #expect(error?.message.hasSuffix("sudo quorate protect --recipient \(recipients[0])") == true)
        #expect(try self.store.files.list("").isEmpty && host.installed.isEmpty)
        #expect(try await host.protection(recipients: recipients).run().plan.recipients == recipients)
    }

    @Test("The policy's key comes from a private key among the host files, or from etcd's CA without one")
    func policyKey() throws {
        let (host, pki) = (try ProtectedHost("h1", self.store), "/etc/kubernetes/pki")
        try host.model.put("PRIVATE KEY" + String(repeating: "etcd", count: 40), at: "\(pki)/etcd/ca.key")
        var file = StoredPolicy(of: "cp", text: "text")
        file.authenticate(with: PolicyKey.read(among: ["\(pki)/etcd"], on: host.disk))
        #expect(!file.isAuthentic(for: PolicyKey.read(among: [pki], on: host.disk)))
        try host.model.put("", at: "\(pki)/sa.key")
        #expect(file.isAuthentic(for: PolicyKey.read(among: [pki], on: host.disk)))
        #expect(PolicyKey.read(among: ["/srv"], on: host.disk) == nil)
    }

    @Test("A second cluster with the same cluster ID is refused, and so is a restored copy")
    func secondCluster() async throws {
        let key = try await self.protectFirst()
        await self.expectRefusal(
            try ProtectedHost("s1", self.store, uid: "staging"), identity: key, saying: "another etcd cluster")
        await self.expectRefusal(try ProtectedHost("spare", self.store, clusterID: "b2"), identity: key, saying: "--supersedes")
    }

    @Test("A further host inherits the policy, and is told which of its files it lacks", arguments: [false, true])
    func inheritance(hasIdentity: Bool) async throws {
        let key = try await self.protectFirst()
        self.store.contents.withLock { contents in
            guard case .inherited(var spec) = contents.policy else { return }
            spec.backup?.retention.keepLast = 500
            spec.external?.hostFiles.append("/etc/extra")
            contents.policy = .inherited(spec)
        }
        let outcome = try await ProtectedHost("h2", self.store).protect(identity: hasIdentity ? key : nil)
        #expect(outcome.cluster.spec.backup?.retention.keepLast == 500 && outcome.cluster.spec.backup?.archive != nil)
        #expect(outcome.cluster.spec.external?.hostFiles.contains("/etc/extra") == false)
        #expect(outcome.plan.warnings.contains { $0.contains("/etc/extra") })
    }

    @Test("A host with the identity takes no recipient that is not authenticated")
    func unauthenticatedRecipient() async throws {
        let (key, added) = (try await self.protectFirst(), "\(try AgeIdentity.generate().identity.recipient)")
        self.store.contents.withLock { contents in
            var lease = contents.record.lease
            lease?.recipients.append(added)
            contents.record = StoreRecord(current: contents.record.current, lease: lease)
            contents.policy = .notAuthenticated
        }
        let host = try ProtectedHost("h2", self.store)
        await self.expectRefusal(host, identity: key, saying: "cannot be authenticated")
        self.store.contents.withLock { $0.policy = .absent }
        let plan = try await host.protect(identity: key).plan
        #expect(!plan.recipients.contains(added) && plan.warnings.contains { $0.contains(added) })
    }
}
