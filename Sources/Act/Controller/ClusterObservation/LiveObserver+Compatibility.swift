package import ClusterState
package import EtcdWire
internal import Resources
internal import Runtimes
internal import Workers

/// The outcome of an HTTP request to a member.
package enum HTTPProbeResult: Sendable, Hashable {
    case response(status: Int, body: [UInt8])
    /// The server ended the TLS handshake with an alert about the client's certificate.
    case certificateRejected
    /// No complete response arrived in time.
    case timedOut
    case failed
}

/// Sends read-only HTTP requests to members.
package protocol HTTPProbe: Sendable {
    func get(_ url: String, as credentials: ClientCredentials?) async -> HTTPProbeResult
}

extension HTTPProbe {
    /// - Returns: Nil if the port does not speak plain HTTP, as with `--listen-client-http-urls`.
    package func v2Store(at endpoint: String, as credentials: ClientCredentials?) async -> V2Store? {
        switch await self.get("\(endpoint)/v2/keys", as: credentials) {
        // The root directory has no field `nodes` while it is empty.
        case .response(200, let body): String(decoding: body, as: UTF8.self).contains("\"nodes\"") ? .inUse : .empty
        case .response(401, _): .inUse
        case .response(404, _): .disabled
        case .response(500..., _), .timedOut: .unknown
        case .response, .certificateRejected, .failed: nil
        }
    }
}

extension LiveObserver {
    /// Finds out which tokens the old members issue, before the adoption begins.
    func addTokenKind(of cluster: EtcdCluster, _ observed: inout ObservedCluster) async {
        guard cluster.status.activeAdoption == nil, observed.adopted?.failure == nil,
            let member = observed.adopted?.members.first(where: { $0.status?.isLearner == false })
        else { return }
        do throws(EtcdError) {
            observed.adopted?.issuesJWTs = try await self.connect([member.endpoint], timeout: self.adoptionTimeout).issuesJWTs()
        } catch {
            // The controller's certificate may let it in although the password is wrong.
            if !error.needsUser { observed.adopted?.failure = "\(member.endpoint): the login failed: \(error)" }
        }
    }

    /// Reads the pods of the old members, if the new ones run in pods. Otherwise finds their processes, until the adoption
    /// begins.
    func addOldPods(_ place: RuntimeConfiguration, _ observed: inout ObservedCluster) async {
        guard let members = observed.adopted?.members, !members.isEmpty else { return }
        guard place.pods != nil || place.clusterID == nil && observed.found.isEmpty else { return }
        var place = place
        place.adoptedPeerURLs = members.compactMap(\.entry.peerURLs.first)
        do throws(RuntimeError) { observed.found = try await self.runtime.found(for: place) } catch {
            observed.runtimeFailure = observed.runtimeFailure ?? error.message
        }
    }

    /// Probes the old members before the adoption begins, and the last one again before it is removed.
    func addCompatibility(_ adoption: Adoption, of cluster: EtcdCluster, _ observed: inout ObservedCluster) async {
        guard let http = self.http, let members = observed.adopted?.members else { return }
        let hasBegun = cluster.status.activeAdoption != nil
        guard !hasBegun || members.count == 1 && !adoption.spec.keepLastMember else { return }
        var probesPeers = !hasBegun && cluster.spec.tls?.peer == nil
        for (index, member) in members.enumerated() where member.status != nil {
            observed.adopted?.members[index].v2Store = await http.v2Store(at: member.endpoint, as: adoption.credentials)
            guard probesPeers, let url = member.entry.peerURLs.first, url.hasPrefix("https://"),
                !Self.isLocal(url) || Self.isLocal(member.endpoint)
            else { continue }
            switch await self.probePeer(at: url, of: cluster, http) {
            case .response: observed.adopted?.members[index].acceptsNewPeers = true
            case .certificateRejected: observed.adopted?.members[index].acceptsNewPeers = false
            // A firewall may keep the controller from all peer ports. One timeout is enough.
            case .timedOut: probesPeers = false
            case .failed: break
            }
        }
    }

    private func probePeer(at url: String, of cluster: EtcdCluster, _ http: any HTTPProbe) async -> HTTPProbeResult {
        func probe(hosts: [String]) async -> HTTPProbeResult {
            let issuer = self.authorities as? any TrialCertificateIssuer
            guard let credentials = try? await issuer?.trialPeerCredentials(for: cluster, hosts: hosts) else { return .failed }
            return await http.get("\(url)/version", as: credentials)
        }
        // etcd compares a peer's address with its certificate only if that has addresses, and the controller's is no member's.
        let result = await probe(hosts: [])
        let runtime = cluster.spec.runtime
        guard result == .certificateRejected, runtime.hosts == nil, runtime.kubernetes == nil else { return result }
        // `--peer-cert-allowed-hostname` may name the one host that all new members share.
        let named = await probe(hosts: [runtime.process.host])
        if case .response = named { return named }
        return result
    }
}
