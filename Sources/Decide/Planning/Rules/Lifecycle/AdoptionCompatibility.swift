internal import ClusterState
internal import EtcdWire
internal import Platform
package import Resources
internal import Runtimes

// Checks that the clients and members of an adopted cluster can work with members that run as the spec says.

extension Plan {
    /// What stops the adoption until a person acts.
    package var adoptionBlockers: [BlockedAction] {
        self.blocked.filter { $0.action == DecisionBuilder.takeOver && !$0.goesOnByItself }
    }
}

extension MembershipRules {
    func incompatibility(with wanted: AdoptSpec, _ seen: AdoptedObservation) -> (reason: String, until: String)? {
        self.v2Incompatibility(with: wanted) ?? self.cipherIncompatibility(seen) ?? self.peerIncompatibility(seen)
            ?? self.tokenIncompatibility(with: wanted, seen) ?? self.settingsObstacle ?? self.rejoinObstacle
    }

    /// Members with JWTs and members with simple tokens reject each other's tokens. Worse, a login with a JWT is logged with an
    /// empty simple token, which etcd's other members then accept from anyone who guesses the entry's index.
    private func tokenIncompatibility(with wanted: AdoptSpec, _ seen: AdoptedObservation) -> (reason: String, until: String)? {
        let wantsJWTs = self.wantedTuning.flags.contains { $0.hasPrefix("--auth-token=jwt") }
        guard !wanted.inPlace, let issuesJWTs = seen.issuesJWTs, issuesJWTs != wantsJWTs else { return nil }
        guard issuesJWTs else {
            return ("its members issue simple tokens, but the new ones would issue JWTs", "the spec no longer enables JWTs")
        }
        return (
            "its members issue JWTs (--auth-token), which the new members would reject",
            self.runtime.usesSecrets
                ? "the spec has the old members' key: \(self.oldJWTField)"
                : "the cluster is adopted in place; or a spec file of quorate run has the old members' --auth-token=jwt,... in "
                    + "spec.options.extraArgs, and its key file is on every host"
        )
    }

    /// Only etcd up to 3.5 serves the v2 API, and only with `--enable-v2`. A member that is adopted in place keeps that flag.
    func v2Incompatibility(with wanted: AdoptSpec) -> (reason: String, until: String)? {
        let members = self.input.observed.adopted?.members ?? []
        let hasFlag = self.spec.options.extraArgs.contains { ["--enable-v2", "--enable-v2=true"].contains($0) }
        let isSupported = self.spec.engine.type == .etcd && EtcdLevel("3.6").map { self.spec.engine.level < $0 } == true
        if isSupported, hasFlag || wanted.inPlace { return nil }
        if let member = members.first(where: { $0.v2Store == .inUse }) {
            return (
                "\(member.entry.name) serves v2 keys, which would become unreachable",
                "the v2 keys are deleted, or the old members run without --enable-v2; or, to keep them, spec.engine is etcd "
                    + "3.5 or earlier with --enable-v2=true in spec.options.extraArgs"
                    + (self.cluster.isOperatedWithKubectl ? "" : " (quorate adopt --engine etcd)")
            )
        }
        return members.first { $0.v2Store == .unknown }.map {
            ("\($0.entry.name) could not be checked for v2 keys", "\($0.endpoint)/v2/keys responds")
        }
    }

    /// In TLS 1.2 a cipher suite names the type of the server's key, and issued certificates have ECDSA keys.
    private func cipherIncompatibility(_ seen: AdoptedObservation) -> (reason: String, until: String)? {
        guard let tls = self.spec.tls, tls.client == nil || tls.peer == nil else { return nil }
        let id = seen.membership.map { String($0.clusterID, radix: 16) }
        let lists =
            self.spec.options.extraArgs.filter { $0.hasPrefix("--cipher-suites=") }
            + self.input.observed.found.filter { $0.clusterID == id }.compactMap { $0.settings["cipher-suites"] }
        guard lists.contains(where: { $0.contains("_RSA_") && !$0.contains("_ECDSA_") }) else { return nil }
        return (
            "--cipher-suites allows only RSA certificates, but Quorate issues ECDSA certificates, so TLS 1.2 clients and "
                + "peers could not connect",
            "--cipher-suites includes a suite such as TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256, on the old members too; or "
                + self.ownCertificatesRemedy
        )
    }

    private func peerIncompatibility(_ seen: AdoptedObservation) -> (reason: String, until: String)? {
        guard let member = seen.members.first(where: { $0.acceptsNewPeers == false }) else { return nil }
        return (
            "\(member.entry.name) rejects the peer certificates that Quorate would issue (CN=\(MemberSecurity.peerName))",
            "the old members trust the given CA for peers, and run without --peer-cert-allowed-cn and "
                + "--peer-cert-allowed-hostname; or \(self.ownCertificatesRemedy)"
        )
    }

    private var ownCertificatesRemedy: String {
        "spec.tls names your own certificates"
            + (self.runtime.allowsUnmanagedMembers ? " (quorate adopt --in-place, without --authority-key)" : "")
    }
}
