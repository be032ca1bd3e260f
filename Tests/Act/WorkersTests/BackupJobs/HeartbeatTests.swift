import Backups
import Platform
import Resources
import Runtimes
import StateStore
import Synchronization
import TestSupport
import Testing

@testable import ClusterState
@testable internal import Workers

@Suite("Heartbeats")
struct HeartbeatTests {
    private final class Service: BackupStores {
        let url: String
        let requests = Mutex<[String]>([])

        init(url: String) {
            self.url = url
        }

        func secret(_ name: SecretName) -> [String: String] { ["url": self.url] }
        func files(of place: BackupLocation) throws(BackupError) -> any BackupFiles { throw BackupError(.refused, "") }
        func files(at uri: String) throws(BackupError) -> (files: any BackupFiles, name: String) {
            throw BackupError(.refused, "")
        }
    }

    private let clock = TestClock()

    private func cluster(_ severities: [Severity] = [], file: String? = nil) -> EtcdCluster {
        var cluster = EtcdCluster(metadata: ObjectMeta(name: "orders"), spec: EtcdClusterSpec())
        cluster.spec.backup = BackupSpec.onRequest
        cluster.spec.backup?.heartbeat = HeartbeatSpec()
        cluster.spec.backup?.heartbeat?.urlFile = file
        cluster.spec.backup?.heartbeat?.urlSecret = file == nil ? SecretNameSpec(name: "ping") : nil
        cluster.status.backup.findings = severities.map { BackupFinding($0, "AnyReason", "") }
        return cluster
    }

    private func heartbeats(
        _ service: Service, allowing origins: [String]?, disk: any Disk = SimulatedDisk(seed: 1)
    ) -> Heartbeats {
        Heartbeats(
            allowedURLs: origins, disk: disk, secrets: service,
            workers: WorkerGroup(Scheduler(clock: self.clock, isInline: true))
        ) { url in
            service.requests.withLock { $0.append(url) }
            return nil
        }
    }

    @Test("It is requested once in each interval, and only while everything is good")
    func onlyWhileGood() async {
        let service = Service(url: "https://ping.example/token")
        let heartbeats = self.heartbeats(service, allowing: nil)
        var (good, passive) = (self.cluster([.warning, .info]), self.cluster())
        good.status.backup.findings.append(BackupFinding(.critical, "RequestFailed", "", condition: .heartbeatSent))
        passive.status.backup.writer = BackupWriter(uid: "u", term: 1, host: "cp-2", isPassive: true)
        for cluster in [self.cluster([.critical]), self.cluster([.unknown]), passive] {
            await heartbeats.sendIfDue(for: cluster)
        }
        #expect(service.requests.withLock(\.count) == 0)
        for _ in 0..<4 {
            await heartbeats.sendIfDue(for: good)
            self.clock.advance(by: .seconds(30))
        }
        #expect(service.requests.withLock(\.self) == [service.url, service.url])
    }

    @Test(
        "A tenant reaches only the allowed origins, and no message has the URL",
        arguments: [
            ("https://ping.example/token", true), ("https://ping.example.net/token", false),
            ("https://ping.example@other.example/token", false), ("https://ping.example:8443/token", false),
            ("http://ping.example/token", false), ("https://ping.example/token https://other.example", false),
            ("file:///token", false),
        ])
    func origins(url: String, isAllowed: Bool) async {
        let service = Service(url: url)
        let heartbeats = self.heartbeats(service, allowing: ["https://ping.example"])
        await heartbeats.sendIfDue(for: self.cluster())
        let failure = heartbeats.failure(of: self.cluster())
        #expect(service.requests.withLock(\.self) == (isAllowed ? [url] : []))
        #expect((failure == nil) == isAllowed && failure?.contains("token") != true)
    }

    @Test("A failure is no longer reported once bad backups have stopped the requests")
    func staleFailure() async {
        let heartbeats = self.heartbeats(Service(url: ""), allowing: nil)
        await heartbeats.sendIfDue(for: self.cluster(file: "/missing"))
        #expect(heartbeats.failure(of: self.cluster(file: "/missing")) != nil)
        await heartbeats.sendIfDue(for: self.cluster([.critical], file: "/missing"))
        #expect(heartbeats.failure(of: self.cluster(file: "/missing")) == nil)
    }

    @Test("A file is read as editors save it, but never for a tenant", arguments: [true, false])
    func file(isTenant: Bool) async throws {
        let (service, disk) = (Service(url: "https://ping.example/token"), SimulatedDisk(seed: 1))
        try disk.replace("/ping", with: Array("\u{FEFF}\(service.url)\r\n".utf8))
        let heartbeats = self.heartbeats(service, allowing: isTenant ? ["https://ping.example"] : nil, disk: disk)
        await heartbeats.sendIfDue(for: self.cluster(file: "/ping"))
        #expect(service.requests.withLock(\.self) == (isTenant ? [] : [service.url]))
    }
}

extension Heartbeats {
    fileprivate func sendIfDue(for cluster: EtcdCluster) async {
        await self.run(BackgroundWork(cluster, ClusterPaths(cluster), ObservedCluster()).heartbeat, for: cluster)
    }
}
