internal import ClusterState
internal import EtcdWire
internal import Platform
internal import Resources
internal import Runtimes

// How members come to speak TLS, and never stop understanding each other meanwhile.
//
// A member that has certificates can call peers over TLS, though it is itself reached in clear text. So a running cluster
// first gets certificates, one member at a time, and a member is reached over TLS only once all others can call it so. The way
// back is the same. Everything follows from how the members run now.
//
// Peer certificates of another CA take no plaintext: see `securityKeepingTLS`. Only without a `caFile` on either side, there is
// nothing to trust in between, and the way leads through plaintext.
//
// Issued certificates change without a restart. Authorities do not, since etcd reads them when it starts: members first learn
// to trust the new authority beside the old one, then get certificates by it, and the old one goes when nothing that it
// issued can still be in use.
//
// Each of these steps takes a quorum. Without one, members start as they last ran: so they understood each other.

extension RuleContext {
    /// Whether the spec leaves certificates to the controller.
    fileprivate var mayIssue: Bool { self.spec.tls.map { $0.client == nil || $0.peer == nil } ?? false }

    /// Whether members take certificates that the controller issues: for as long as they run with some, also against the spec.
    var issuesCertificates: Bool {
        self.mayIssue || self.places.contains { $0.process?.security?.usesIssuedFiles == true }
    }

    /// When the first certificate expires that members or the controller present; nil if none is observed.
    fileprivate var memberCertificateExpiry: Timestamp? {
        let issued = self.issuesCertificates ? self.places.compactMap { $0.process?.certificates?.ends } : []
        return (issued + self.input.observed.certificateFiles.values).min()
    }
}

extension SecurityRules {
    // MARK: Issued certificates

    /// Gives members the certificates that they need, before anything is started with them. Files alone change, so that this is
    /// safe whatever the state of the cluster, and brings back one whose certificates all ended.
    mutating func issueCertificates() -> RuleResult? {
        guard self.issuesCertificates, !self.mayKeepPlaintext else { return nil }
        let tls = self.spec.tls ?? TLSSpec()
        guard let authorities = self.input.observed.authorities else {
            let failure = self.input.observed.authorityFailure ?? "the CAs could not be read"
            self.block("IssueCertificates", failure, until: "they can be read")
            // A new member cannot do without.
            return self.places.contains { $0.process?.certificates == nil } || self.places.isEmpty
                ? self.wait("The members need certificates: \(failure).", for: .seconds(1)) : nil
        }
        if let lost = self.lostAuthority {
            self.block(
                "IssueCertificates", "the operator has lost the CA \(lost.id), which members and clients trust",
                until: "the Secret \(self.name)\(keysSecretSuffix) is restored; or, for a new CA and new certificates for all "
                    + "clients: \(self.cluster.howTo(.rotateCA))")
            // Members that have certificates are still restarted with them.
            return self.places.contains { $0.process?.certificates == nil } ? self.wait("The cluster's CA is lost.") : nil
        }
        guard let signer = authorities.last(where: { $0.signsSince != nil && $0.ends > self.now }) else {
            let why =
                authorities.isEmpty
                ? "The cluster needs a CA." : "The cluster's CA has expired."
            return self.act(.makeAuthority(ends: self.now + tls.authorityLifetime, signs: true), why: why)
        }
        let misnamed = self.membersNeedingOtherNames(signer: signer)
        let outdated = self.places.filter { member in
            guard member.process?.data != .lost, !member.isUnreachable else { return false }
            guard self.mayIssue || member.process?.security?.usesIssuedFiles == true else { return false }
            guard let mark = member.process?.certificates else { return true }
            let isOld = mark.ends - self.now < tls.certificateLifetime / 3 && mark.ends < signer.ends
            return mark.authority != signer.id || mark.trust != self.trust || isOld || misnamed.contains(member.name)
        }
        guard !outdated.isEmpty else { return nil }
        let names = outdated.map(\.name)
        let areNew = outdated.allSatisfy { $0.process?.certificates == nil }
        return self.act(
            .issueCertificates(members: names, ends: self.now + tls.certificateLifetime),
            why: areNew
                ? "\(names.joined(separator: ", ")) \(names.count == 1 ? "needs" : "need") certificates."
                : misnamed.isEmpty
                    ? "Certificates are renewed before they expire." : "spec.tls.dnsNames or ipAddresses has changed.",
            yielding: !areNew)
    }

    /// Members whose server certificates must be reissued to match `dnsNames` and `ipAddresses`.
    ///
    /// A CA without its key issues nothing. It leaves a mark without names that ends with the CA, which is only reported, so
    /// that it does not cause a reissue in every reconciliation.
    private mutating func membersNeedingOtherNames(signer: AuthorityStatus) -> [String] {
        guard let tls = self.spec.tls, tls.client == nil else { return [] }
        var names: [String] = []
        for member in self.places where !member.isUnreachable {
            guard let mark = member.process?.certificates, mark.extraNames ?? [] != tls.extraNames else { continue }
            guard mark.extraNames == nil, mark.ends >= signer.ends else {
                names.append(member.name)
                continue
            }
            self.block(
                "IssueCertificates for \(member.name)", "its certificate is not known to have the names in spec.tls",
                until: "the CA is rotated: \(self.cluster.howTo(.rotateCA))")
        }
        return names
    }

    /// The CA that the status knows and the operator does not, unless a person has approved a new one. An operator's state
    /// can be lost while the cluster's object stays; a new CA would then lock all clients out.
    private var lostAuthority: AuthorityStatus? {
        guard self.runtime.usesSecrets, self.input.observed.authorities?.isEmpty == true,
            let signer = self.status.tls?.authorities.last(where: { $0.signsSince != nil && $0.ends > self.now }),
            self.cluster.metadata.annotations[rotateAuthorityAnnotation] != signer.id
        else { return nil }
        return signer
    }

    /// Restarts members that trust no authority any more that there is: they believe nobody, and nobody them. Their data stays.
    mutating func restoreTrust() -> RuleResult? {
        let known = (self.input.observed.authorities ?? []).filter { $0.ends > self.now }.map { String($0.id.prefix(8)) }
        guard self.issuesCertificates, self.versionRefusal == nil, !known.isEmpty else { return self.waitForAccess() }
        for member in self.places where member.isRunning && !member.isHealthy && !member.isUnreachable {
            let files = [member.process?.security?.peerFiles, member.process?.security?.clientFiles]
            let isStranded = files.contains { files in
                guard case .issued(let trust) = files else { return false }
                return !trust.split(separator: "-").contains { known.contains(String($0)) }
            }
            guard isStranded, self.mayStart(member.name) else { continue }
            let start = self.memberStart(member.name, self.joinOptions(for: member))
            self.event(
                "CertificatesReplaced",
                "\(member.name) is restarted with certificates from a new CA. Clients need new certificates.",
                .warning)
            return self.act(
                .restart(member: start, changes: "with certificates from a new CA", grace: .seconds(5)),
                why: "The CA certificates that \(member.name) trusts have expired.")
        }
        return self.waitForAccess()
    }

    /// Replaces an authority long before it ends. Each step waits until a connection to every member has proven the last one.
    mutating func rotateAuthorities() -> RuleResult? {
        guard self.view.isQuorate, self.operation == nil, self.issuesCertificates, let tls = self.spec.tls,
            let authorities = self.input.observed.authorities, let newest = authorities.last,
            let signer = authorities.last(where: { $0.signsSince != nil }), self.outdated.isEmpty
        else { return nil }
        let isAsked = self.cluster.metadata.annotations[rotateAuthorityAnnotation] == signer.id
        let succession = min(tls.authorityLifetime / 5, signer.adoptedLifetime.map { $0 / 2 } ?? tls.authorityLifetime)
        if newest.id == signer.id, isAsked || signer.ends - self.now < succession {
            return self.act(
                .makeAuthority(ends: self.now + tls.authorityLifetime, signs: false),
                why: isAsked ? "A CA rotation was requested." : "The CA \(signer.id) expires at \(signer.ends)."
            )
        }
        guard let oldest = authorities.first, oldest.id != newest.id else { return nil }
        let unproven = self.view.listed.filter { member in
            self.input.observed.probes.first { $0.name == member.name }?.provenAuthority != newest.id
        }
        guard unproven.isEmpty else {
            self.block(
                "ChangeAuthority",
                "\(unproven.map(\.name).joined(separator: ", ")) have not been verified with \(newest.id) yet",
                until: "a connection to each member succeeds with it", isTransient: true)
            return nil
        }
        if newest.signsSince == nil {
            let changesAt = self.changesAt(from: signer, to: newest, tls)
            if !isAsked, changesAt > self.now {
                let source = self.cluster.isOperatedWithKubectl ? "their Secret" : "quorate certificates client \(self.name)"
                self.block(
                    "ChangeAuthority", "clients with older files do not trust the CA \(newest.id) yet",
                    until: "they have new files from \(source), and you \(self.cluster.howTo(.rotateCA, "run ")); "
                        + "or \(changesAt) at the latest")
                return nil
            }
            return self.act(.changeAuthority(to: newest.id), why: "Every member trusts the CA \(newest.id).")
        }
        if let end = oldest.neededUntil, min(end, oldest.ends) > self.now { return nil }
        self.event(
            "AuthorityRemoved", "The CA \(oldest.id) is no longer trusted: every certificate that it issued has expired.")
        return self.act(.removeAuthority(id: oldest.id), why: "No certificate that the CA \(oldest.id) issued is still in use.")
    }

    /// When members' certificates come by the next authority at the latest: by then clients are to have files that know it.
    private func changesAt(from signer: AuthorityStatus, to next: AuthorityStatus, _ tls: TLSSpec) -> Timestamp {
        if let loss = LostAuthority(self.cluster), loss.id == signer.id { return loss.changesAt }
        // Clients of an adopted cluster got their files from somebody else, who does not hear of this by himself.
        if let lifetime = signer.adoptedLifetime { return signer.ends - lifetime / 4 }
        // The files of clients last as long as certificates do, and each renewal brings them the next authority.
        let made = next.ends - tls.authorityLifetime
        return min(made + tls.certificateLifetime, signer.ends - tls.authorityLifetime / 20)
    }

    // MARK: Status

    /// Reports the authorities, and when the first certificate ends.
    mutating func reportCertificates() {
        guard self.spec.tls != nil || !self.input.observed.certificateFiles.isEmpty else { return self.state.tls = nil }
        var status = self.status.tls ?? TLSStatus()
        if let authorities = self.input.observed.authorities, self.lostAuthority == nil { status.authorities = authorities }
        if let end = self.memberCertificateExpiry {
            status.certificateExpiry = min(end, self.clientCertificates?.first?.ends ?? end)
        }
        self.state.tls = status
        guard self.mayIssue, let signer = status.authorities.last(where: { $0.signsSince != nil }) else { return }
        // A status that names a new CA must not suggest that the members already use it.
        let behind = self.places.filter { $0.process?.certificates.map { $0.authority != signer.id } == true }.map(\.name)
        guard !behind.isEmpty else { return }
        self.block(
            ActionID.Kind.changeAuthority.rawValue,
            "the certificates of \(behind.joined(separator: ", ")) are not from the CA \(signer.id) yet",
            until: "they are reissued", isTransient: true)
    }
}

extension RuleContext {
    var places: [MemberView] { self.view.members.filter { $0.process != nil } }

    /// All authorities, oldest first, as the name of the file that holds them.
    var trust: String {
        (self.input.observed.authorities ?? []).map { String($0.id.prefix(8)) }.joined(separator: "-")
    }

    /// How the spec wants members to be in the end.
    /// - Parameter trust: The authorities whose file the member has.
    private func finalSecurity(trust: String) -> MemberSecurity? {
        guard let tls = self.spec.tls else { return nil }
        let places = self.input.paths
        var security = MemberSecurity(
            clients: tls.allowClearText ? .either : .tls, servesPeers: true,
            clientFiles: tls.client.map { places.files($0) } ?? .issued(trust: trust),
            peerFiles: tls.peer.map { places.files($0) } ?? .issued(trust: trust))
        let adopted = (self.input.observed.authorities ?? []).filter(\.isAdopted).map { $0.id.prefix(8) }
        if tls.peer == nil, trust.split(separator: "-").contains(where: adopted.contains) { security.takesAnyPeerName = true }
        return security
    }

    /// How a member is to run now, given how the others do.
    func wantedSecurity(of name: String) -> MemberSecurity? {
        if self.view.isPlaintext, self.spec.tls == nil { return nil }
        let process = self.view[name]?.process
        let own = process?.security
        var others = self.places.filter { $0.name != name }.map { $0.process?.security }
        // Members of an adopted cluster that speak clear text reach nobody over TLS.
        let callsInClear = self.view.listed.contains { member in
            member.isAdopted && !(member.entry?.peerURLs.allSatisfy { $0.hasPrefix("https://") } ?? true)
        }
        if callsInClear { others.append(nil) }
        let isCalledSo = (others + [own]).contains { $0?.servesPeers == true }
        guard var wanted = self.finalSecurity(trust: process?.certificates?.trust ?? self.trust) else {
            // Some members are still called over TLS, which takes certificates.
            guard isCalledSo, var kept = own ?? others.compactMap(\.self).first else { return nil }
            kept.clients = .clearText
            kept.servesPeers = false
            return kept
        }
        if others.allSatisfy({ $0?.peerFiles.isCompatible(with: wanted.peerFiles) == true }) { return wanted }
        if !callsInClear, let next = self.securityKeepingTLS(of: name, towards: wanted) { return next }
        wanted.servesPeers = false
        if isCalledSo { wanted.otherPeerFiles = own?.otherPeerFiles }
        // While members are called over TLS, certificates that the others do not believe would cut them off.
        if isCalledSo, let own, !own.peerFiles.isCompatible(with: wanted.peerFiles) { wanted.peerFiles = own.peerFiles }
        return wanted
    }

    /// A member's next step to peer certificates of another CA. It trusts whatever the others present, and presents the new
    /// certificate once they all trust that. From CA `A` to `B`, with the other trusted CA in brackets:
    /// `A A A`, `A(B) A(B) A`, `A(B) A(B) B(A)`, `B(A) A(B) B(A)`, `B(A) B B(A)`, `B B B`.
    /// - Returns: Nil unless all members have mutual TLS for peers, before and after.
    private func securityKeepingTLS(of name: String, towards wanted: MemberSecurity) -> MemberSecurity? {
        let process = self.view[name]?.process
        // A replaced member on a lost host would never take its steps.
        let peers = self.places.filter { $0.name != name && ($0.entry != nil || !$0.isUnreachable) }.compactMap(\.process)
        let all = peers + [process].compactMap(\.self)
        guard wanted.peerFiles.namesAuthorities,
            all.allSatisfy({ $0.security?.servesPeers == true && $0.security?.peerFiles.namesAuthorities == true })
        else { return nil }
        let others = peers.compactMap(\.security)
        // A new member starts as another one runs. The members of an adopted CA accept it without their files.
        let model = process?.security ?? (wanted.takesAnyPeerName == true ? nil : others.first) ?? wanted
        let current = model.trusting(process?.certificates?.trust ?? self.trust)
        var next = wanted
        if let process, process.combinesPeerCAs != true {
            (next.peerFiles, next.otherPeerFiles) = (current.peerFiles, current.otherPeerFiles)
            return next
        }
        let isTrusted = others.allSatisfy { $0.trustsPeer(with: wanted.peerFiles) }
        if !isTrusted, !current.peerFiles.isCompatible(with: wanted.peerFiles) { next.peerFiles = current.peerFiles }
        // Members that were adopted in place may each have the same CA under another path.
        let knowsAll = others.allSatisfy { current.trustsPeer(with: $0.peerFiles) }
        let needed = current.trustedPeerFiles.filter { files in
            !knowsAll || others.contains { $0.peerFiles.isCompatible(with: files) }
        }
        for files in [wanted.peerFiles] + needed where !next.trustsPeer(with: files) {
            next.otherPeerFiles = (next.otherPeerFiles ?? []) + [files]
        }
        return next
    }

    /// The members whose agent is of an earlier version, and cannot take them to the spec's peer CA without plaintext.
    var membersKeepingPeerCA: [MemberView] {
        guard let files = self.finalSecurity(trust: self.trust)?.peerFiles else { return [] }
        return self.view.listed.filter { member in
            guard let process = member.process, !member.isUnreachable, process.combinesPeerCAs != true,
                let next = self.wantedSecurity(of: member.name)
            else { return false }
            return next.servesPeers && !next.peerFiles.isCompatible(with: files)
        }
    }

    /// How a member is started whose process ended: with a quorum, as etcd's list says that it is reached. Without one that
    /// list is not known, and no other member may understand what the spec says by now.
    func startSecurity(of member: MemberView?) -> MemberSecurity? {
        guard let member else { return nil }
        guard self.view.isQuorate else { return member.process?.security?.trusting(member.process?.certificates?.trust) }
        var wanted = self.wantedSecurity(of: member.name)
        if let url = member.entry?.peerURLs.first { wanted?.servesPeers = url.hasPrefix("https://") }
        return wanted
    }

    /// Where others are to reach a member, when that differs from what etcd's list says.
    func newPeerURL(of member: MemberView) -> String? {
        guard let entry = member.entry, let listed = entry.peerURLs.first, let place = member.process?.place else { return nil }
        let scheme = self.wantedSecurity(of: member.name)?.servesPeers == true ? "https://" : "http://"
        let own = URLParts.splitScheme(place.peerURL)
        guard !listed.hasPrefix(scheme), own.scheme != nil else { return nil }
        return scheme + own.rest
    }

    /// What is wrong with the certificates of members or the controller, or will be soon.
    var certificateProblem: (reason: ConditionReason, message: String)? {
        guard self.spec.tls != nil || !self.mode.runsMembers, let first = self.status.tls?.certificateExpiry else {
            return nil
        }
        let isOfClient = self.clientCertificates?.first?.ends == first
        guard let end = self.memberCertificateExpiry ?? (isOfClient ? nil : first) else { return nil }
        let file = self.input.observed.certificateFiles.min { $0.value < $1.value }
        let isGiven = file?.value == end
        let remedy =
            isGiven
            ? "Put a new one in \(file?.key ?? ""). \(self.spec.tls == nil ? "It is loaded" : "Members load it") without a restart."
            : self.input.observed.authorityFailure
                ?? "The controller issues new ones; status.blocked shows what prevents it."
        if end <= self.now { return (.expired, "A certificate expired at \(end). \(remedy)") }
        let margin = isGiven ? Duration.seconds(14 * 86_400) : (self.spec.tls?.certificateLifetime ?? .zero) / 6
        return end - self.now < margin ? ("ExpiresSoon", "A certificate expires at \(end). \(remedy)") : nil
    }
}

extension MemberSecurity {
    /// Whether it takes certificates that the controller issued.
    fileprivate var usesIssuedFiles: Bool {
        ((self.clients == .clearText ? [] : [self.clientFiles]) + self.trustedPeerFiles).contains { files in
            if case .issued = files { true } else { false }
        }
    }

    /// The same, with the authorities that the member has a file of by now.
    fileprivate func trusting(_ trust: String?) -> MemberSecurity {
        guard let trust else { return self }
        func renewed(_ files: Files) -> Files {
            if case .issued = files { .issued(trust: trust) } else { files }
        }
        var security = self
        security.clientFiles = renewed(self.clientFiles)
        security.peerFiles = renewed(self.peerFiles)
        security.otherPeerFiles = self.otherPeerFiles?.map(renewed)
        return security
    }
}

extension AuthorityStatus {
    /// How long it had to last when its cluster was adopted; nil for those that the controller made.
    fileprivate var adoptedLifetime: Duration? {
        guard self.isAdopted, let begin = self.signsSince else { return nil }
        return max(self.ends - begin, .zero)
    }
}

extension ClusterPaths {
    /// Files of the spec with absolute paths.
    func files(_ files: CertificateFiles) -> MemberSecurity.Files {
        let files = self.absolute(files)
        return .given(certificate: files.certFile, key: files.keyFile, authorities: files.caFile)
    }
}
