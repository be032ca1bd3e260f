internal import Backups
internal import Client
internal import ClusterState
internal import ControlPlane
internal import Controller
internal import EtcdWire
internal import KubernetesStorage
internal import Network
internal import ObjectRecovery
internal import Planning
internal import Platform
internal import Resources
internal import Runtimes
internal import Services
internal import Workers

/// Reads the state of any running etcd cluster, without a controller. It changes nothing.
struct ClusterExaminer {
    private let access: EtcdctlOptions.Access
    private let connector = GRPCConnector()

    init(_ access: EtcdctlOptions.Access) { self.access = access }

    private var probe: ExternalProbe {
        ExternalProbe(connector: self.connector, credentials: self.access.credentials, timeout: .seconds(5))
    }

    func close() async { await self.connector.close() }

    /// - Parameters:
    ///   - seconds: For how long to measure; nil to neither measure nor compare the data.
    ///   - mayPause: Whether to compare the data even if that pauses the members.
    func diagnose(named name: String, seconds: UInt16?, mayPause: Bool = false, _ output: Output) async -> Diagnosis {
        var cluster = EtcdCluster(metadata: ObjectMeta(name: name), spec: EtcdClusterSpec())
        cluster.spec.external = self.access.spec
        var observed = await self.probe.observe(self.access.spec, cluster.status)
        observed.certificateFiles = self.access.expiry
        let members = observed.members.filter { $0.status != nil }
        let endpoints = await self.survey(observed)
        var (metrics, data) = ([String: [MemberMetrics]](), DataCheck())
        if let seconds, !members.isEmpty {
            output.note("Measuring \(Human.count(members.count, "member")) for \(seconds) s, then comparing their data.\n")
            // Hashing slows the members down, so it comes second.
            metrics = await self.measure(members, for: seconds)
            for number in 1...DataCheck.proof where data.proven == nil {
                data.follow(await self.probe.compareData(observed, number: number, mayPause: mayPause))
            }
        }
        let now = metrics.values.joined().map(\.time).max() ?? SystemClock().now()
        return Diagnosis(cluster, observed, metrics: metrics, data: data, endpoints: endpoints, now: now)
    }

    /// Reads each endpoint by itself. An observation has only one for each member ID, and only one member list.
    private func survey(_ observed: ObservedCluster) async -> EndpointSurvey {
        var survey = EndpointSurvey()
        let endpoints = Set(self.access.spec.endpoints + observed.members.filter { $0.status != nil }.map(\.endpoint))
        guard endpoints.count > 1, let clusterID = observed.membership?.clusterID else { return survey }
        let statuses = await withTaskGroup(of: (String, StatusResponse?).self) { group in
            for endpoint in endpoints {
                let client = self.connect(endpoint)
                group.addTask { (endpoint, try? await client.status()) }
            }
            return await group.reduce(into: [String: StatusResponse]()) { $0[$1.0] = $1.1 }
        }.filter { $0.value.header.clusterID == clusterID }
        survey.memberIDs = statuses.mapValues(\.header.memberID)
        var serving = statuses.filter { $0.value.leader != 0 && !$0.value.isLearner }.keys.sorted()
        for _ in 0..<2 {
            for endpoint in serving {
                if let sample = try? await self.sample(endpoint) {
                    survey.samples.append(sample)
                } else {
                    serving.removeAll { $0 == endpoint }
                }
            }
        }
        return survey
    }

    private func sample(_ endpoint: String) async throws(EtcdError) -> EndpointSurvey.Sample {
        let client = self.connect(endpoint)
        let read = try await client.range(RangeRequest(key: ExternalProbe.compactionKey, keysOnly: true))
        let status = try await client.status()
        let list = try await client.memberList(MemberListRequest(linearizable: false))
        // etcd's grpc-proxy lists itself instead of the members, without a header.
        return EndpointSurvey.Sample(
            endpoint: endpoint, read: read.header, status: status, members: list.header.clusterID == 0 ? [] : list.members)
    }

    private func connect(_ endpoint: String) -> any EtcdConnection {
        self.connector.connect(to: [endpoint], timeout: .seconds(5), as: self.access.credentials)
    }

    func encryptionNotes(_ diagnosis: Diagnosis) async -> [String] {
        guard let member = diagnosis.members.first(where: { $0.status.dbSize > 0 }),
            let found = await self.probe.encryptionAtRest(at: member.status.endpoint), !found.keyIDs.isEmpty
        else { return [] }
        let note =
            "Secrets are encrypted at rest (\(found.keyIDs.joined(separator: ", "))), so a backup needs the encryption "
            + "configuration too. quorate protect stores it, with the CAs."
        return [note] + [found.kmsAdvice].compactMap(\.self)
    }

    func largestResources(_ diagnosis: Diagnosis, _ output: Output) async -> [UsageReport.Row] {
        guard let member = diagnosis.members.first(where: { $0.status.dbSize > 0 }) else { return [] }
        let client = self.connect(member.status.endpoint)
        do {
            return Array(try await LiveObjects(client, KeyLayout()).largestResources().prefix(5))
        } catch {
            output.note("The sizes of Kubernetes resources could not be read: \(error)\n")
            return []
        }
    }

    private func measure(_ members: [ObservedMember], for seconds: UInt16) async -> [String: [MemberMetrics]] {
        var metrics: [String: [MemberMetrics]] = [:]
        for pause in [0, seconds] {
            try? await Task.sleep(for: .seconds(pause))
            var samples: [String: MemberMetrics] = [:]
            for target in members + self.access.spec.metricsURLs.map(ObservedMember.init(metricsURL:)) {
                guard let text = await HTTPMetricsReader().metrics(at: target.endpoint, as: self.access.credentials) else {
                    continue
                }
                samples[target.name] = MemberMetrics(metrics: text, at: SystemClock().now())
            }
            for member in members {
                if let sample = member.metrics(among: samples) { metrics[member.name, default: []].append(sample) }
            }
        }
        return metrics
    }

    /// What `quorate protect` must know of the cluster. Closes the connections.
    func observe() async throws -> (ProtectionHost, memberCount: Int) {
        let observed = await self.probe.observe(self.access.spec, EtcdClusterStatus())
        var encryption: EncryptionAtRest?
        if let member = observed.members.first(where: { $0.status != nil }) {
            encryption = await self.probe.encryptionAtRest(at: member.endpoint)
        }
        await self.connector.close()
        guard observed.external?.revision != nil, let fingerprint = observed.fingerprint else {
            let cause = observed.external?.failure ?? "it has no quorum"
            throw CommandError(.failed, "the cluster cannot be read: \(cause). For details, run: sudo quorate diagnose")
        }
        var host = ProtectionHost(name: ProcessEnvironment.hostName, time: SystemClock().now(), fingerprint: fingerprint)
        host.encryption = encryption
        return (host, observed.probes.count)
    }
}

extension AdoptionSurvey {
    /// Runs `body` with a survey of real members and of this host's processes, and closes its connections.
    static func with(
        cluster name: String, as shown: ClientCredentials?, _ body: (Self) async throws -> Void
    ) async throws {
        let connector = GRPCConnector()
        var place = RuntimeConfiguration(
            name: name, dataDirectory: absolutePath("data/\(name)"), host: "127.0.0.1",
            engine: EngineChoice(type: .etcd, version: "3.5", binaryDirectory: nil))
        place.wantsClients = true
        // Of processes that cannot be seen nothing is said.
        let processes = (try? await ProcessRuntime().found(for: place)) ?? []
        var survey = AdoptionSurvey(
            connector: connector, credentials: shown,
            metrics: { await HTTPMetricsReader().metrics(at: $0, as: shown).map { String(decoding: $0, as: UTF8.self) } },
            processes: processes)
        survey.http = HTTPMetricsReader()
        do { try await body(survey) } catch {
            await connector.close()
            throw error
        }
        await connector.close()
    }
}
