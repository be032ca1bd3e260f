package import ClusterState
package import EtcdWire
internal import Network
package import Platform
package import Resources
internal import Runtimes
internal import StateStore
internal import Synchronization
internal import Workers

/// Makes certificate authorities for clusters, keeps them in the controller's store, and issues certificates by them.
package final class ClusterAuthorities: CertificateAuthorities {
    private struct Issued: Sendable {
        var credentials: ClientCredentials
        var renewAt: Timestamp
    }

    /// With etcd's auth, who may do everything.
    private static let controllerName = "root"
    private static let controllerLifetime = Duration.seconds(86_400)

    private let objects: ObjectStore
    private let keyFile: String
    private let disk: any Disk
    let clock: any WallClock
    /// Nil outside of Kubernetes.
    let readSecret: SecretReader?
    private let keysSecret: (any KeysBackup)?
    /// The revision of each cluster's record that matched its Secret, and until when that counts; by the cluster's uid.
    private let synchronized = Mutex<[String: (revision: Int64, until: Duration)]>([:])
    /// Secrets with certificates, so that they are read once a minute and not in every turn; by their path.
    private let mounted = Mutex<[String: (secret: NamedSecret, until: Duration)]>([:])
    private let box = Mutex<SecretBox?>(nil)
    private let issued = Mutex<[String: Issued]>([:])

    /// - Parameter keyFile: What the authorities' keys are encrypted with. It is made when it is first needed, and every
    ///   controller of the same store needs the same one.
    package init(
        store: any StoreClient, keyFile: String, disk: any Disk, clock: any WallClock, readSecret: SecretReader? = nil,
        keysSecret: (any KeysBackup)? = nil
    ) {
        self.keysSecret = keysSecret
        self.objects = ObjectStore(store)
        self.keyFile = keyFile
        self.disk = disk
        self.clock = clock
        self.readSecret = readSecret
    }

    // MARK: Passwords

    /// The passwords that root had, newest first, as far as the key file opens them.
    func keptPasswords(of cluster: EtcdCluster) async throws(ActionError) -> [String] {
        let record = try await self.record(of: cluster)
        guard !record.passwords.isEmpty, let box = try? self.secrets(isMade: false) else { return [] }
        return record.passwords.compactMap {
            (try? box.open($0, for: record.cluster)).map { String(decoding: $0, as: UTF8.self) }
        }
    }

    func keep(_ passwords: [String], of cluster: EtcdCluster) async throws(ActionError) {
        try await self.update(cluster) { (record) throws(CertificateError) in
            let box = try self.secrets(isMade: true)
            record.passwords = passwords.map { box.seal(Array($0.utf8), for: record.cluster) }
        }
    }

    // MARK: Authorities

    func list(of cluster: EtcdCluster) async throws(ActionError) -> [AuthorityStatus] {
        try await self.record(of: cluster).authorities.map { entry throws(ActionError) in
            let facts = try self.make { () throws(CertificateError) in try Self.facts(entry) }
            var status = AuthorityStatus(
                id: facts.id, ends: facts.ends, signsSince: entry.signsSince.map { Timestamp(seconds: $0) },
                neededUntil: entry.neededUntil.map { Timestamp(seconds: $0) })
            status.isAdopted = entry.isAdopted == true
            return status
        }
    }

    func stored(of cluster: EtcdCluster) async throws(ActionError) -> String {
        let record = try await self.record(of: cluster)
        return record.modRevision == 0 ? "" : String(decoding: record.storedBytes(), as: UTF8.self)
    }

    package func make(for cluster: EtcdCluster, ends: Timestamp, signs: Bool) async throws(ActionError) {
        let now = self.clock.now()
        // Members of an adopted cluster believe its authority alone. One that ended since is followed by one of ours.
        var adopted: Authority?
        if signs, let source = ClusterPaths(cluster).adopted, source.namesAuthority,
            try await self.record(of: cluster).authorities.isEmpty
        {
            adopted = try await self.authority(of: source, for: cluster)
        }
        try await self.update(cluster) { (record) throws(CertificateError) in
            // What has ended proves nothing any more.
            if signs { try Self.keep(&record) { $0.ends > now } }
            // Another look at the cluster asked for the same.
            guard record.authorities.allSatisfy({ $0.signsSince != nil }), !signs || record.authorities.isEmpty else { return }
            // A name of its own keeps two authorities of a cluster apart.
            let authority: Authority
            if let adopted {
                authority = adopted
            } else {
                authority = try Authority(name: "\(record.cluster) \(now)", now: now, ends: ends)
            }
            let key = try self.secrets(isMade: true).seal(authority.privateKey, for: record.cluster)
            record.authorities.append(
                .init(
                    certificate: authority.certificate, key: key, signsSince: signs ? now.seconds : nil,
                    // What others issued by it is not known, and may last as long as it does.
                    neededUntil: adopted?.facts.ends.seconds, isAdopted: adopted == nil ? nil : true))
        }
    }

    func change(to id: String, for cluster: EtcdCluster) async throws(ActionError) {
        let now = self.clock.now()
        try await self.update(cluster) { (record) throws(CertificateError) in
            for index in record.authorities.indices where record.authorities[index].signsSince == nil {
                if try Self.facts(record.authorities[index]).id == id { record.authorities[index].signsSince = now.seconds }
            }
        }
    }

    func remove(_ id: String, of cluster: EtcdCluster) async throws(ActionError) {
        try await self.update(cluster) { (record) throws(CertificateError) in
            try Self.keep(&record) { $0.id != id }
        }
    }

    func removeAll(of cluster: EtcdCluster) async throws(ActionError) {
        try await self.keysSecret?.delete(of: cluster)
        let record = try await self.record(of: cluster)
        guard record.modRevision > 0 else { return }
        do { _ = try await self.objects.delete(record) } catch { throw Self.unreadable(error) }
    }

    // MARK: The copy in the cluster's namespace

    func synchronize(_ cluster: EtcdCluster) async throws(ActionError) {
        guard let keysSecret else { return }
        let (record, now) = (try await self.record(of: cluster), self.clock.uptime())
        let known = self.synchronized.withLock { $0[cluster.metadata.uid] }
        if let known, known.revision == record.modRevision, known.until > now { return }
        var pause = Duration.seconds(600)
        // Somebody may be about to restore it.
        if record.modRevision == 0, cluster.status.tls?.authorities.isEmpty == false { pause = .seconds(5) }
        do throws(ActionError) { try await self.reconcile(record, of: cluster, with: keysSecret) } catch {
            guard record.modRevision > 0 else { throw error }
            pause = .seconds(60)
        }
        self.synchronized.withLock { all in
            all = all.filter { $0.value.until > now }
            all[cluster.metadata.uid] = (record.modRevision, now + pause)
        }
    }

    /// The Secret is written first, so it is never the older of the two, and wins.
    private func reconcile(
        _ record: AuthorityRecord, of cluster: EtcdCluster, with secret: any KeysBackup
    ) async throws(ActionError) {
        let own = record.modRevision == 0 ? nil : try? self.decrypted(record)
        guard let copy = try await secret.read(of: cluster) else {
            if let own { try await secret.write(own, of: cluster) }
            return
        }
        guard copy.storedBytes() != own?.storedBytes() else { return }
        var restored = try self.make { () throws(CertificateError) in
            let box = try self.secrets(isMade: true)
            return try copy.mappingSecrets { box.seal($0, for: record.cluster) }
        }
        restored.modRevision = record.modRevision
        do throws(ObjectStoreError) { try await self.store(restored) } catch { throw Self.unreadable(error) }
    }

    private func decrypted(_ record: AuthorityRecord) throws(ActionError) -> AuthorityRecord {
        try self.make { () throws(CertificateError) in
            let box = try self.secrets(isMade: false)
            return try record.mappingSecrets { (sealed) throws(CertificateError) in try box.open(sealed, for: record.cluster) }
        }
    }

    private func store(_ record: AuthorityRecord) async throws(ObjectStoreError) {
        _ = try await record.modRevision == 0 ? self.objects.create(record) : self.objects.update(record)
    }

    // MARK: Certificates

    func issue(
        to member: String, hosts: [String], of cluster: EtcdCluster, ends: Timestamp
    ) async throws(ActionError) -> MemberCertificates {
        let record = try await self.record(of: cluster)
        let now = self.clock.now()
        if record.isKeyLost { return try self.make { () throws(CertificateError) in try Self.trust(of: record) } }
        return try self.make { () throws(CertificateError) in
            let signer = try self.authority(nil, of: record)
            // Clients that know only an older authority are led from there to the new one.
            var links = ""
            for entry in record.authorities where !entry.key.isEmpty {
                let older = try self.open(entry, of: record)
                if older.facts.id == signer.facts.id { break }
                links += try signer.signed(by: older)
            }
            func certificate(_ name: String, _ hosts: [String]) throws(CertificateError) -> String {
                try signer.issue(.init(name: name, hosts: hosts, isServer: true, ends: ends), now: now) + links
            }
            let ids = try record.authorities.map { entry throws(CertificateError) in try Self.facts(entry).id.prefix(8) }
            let extraNames = cluster.spec.tls?.extraNames ?? []
            var issued = MemberCertificates(
                server: try certificate(member, hosts + extraNames.filter { !hosts.contains($0) }),
                peer: try certificate(MemberSecurity.peerName, hosts),
                authorities: record.authorities.map(\.certificate).joined(),
                mark: .init(
                    authority: signer.facts.id, trust: ids.joined(separator: "-"), ends: min(ends, signer.facts.ends)))
            issued.mark.extraNames = extraNames
            return issued
        }
    }

    /// What members that keep their certificates are to trust, since nothing can be issued by the authority of these.
    private static func trust(of record: AuthorityRecord) throws(CertificateError) -> MemberCertificates {
        let facts = try record.authorities.map { entry throws(CertificateError) in try Self.facts(entry) }
        guard let signer = record.authorities.lastIndex(where: { $0.signsSince != nil }) else {
            throw CertificateError("\(record.cluster) has no CA yet")
        }
        return MemberCertificates(
            server: "", peer: "", authorities: record.authorities.map(\.certificate).joined(),
            mark: .init(
                authority: facts[signer].id, trust: facts.map { String($0.id.prefix(8)) }.joined(separator: "-"),
                ends: facts[signer].ends))
    }

    /// A certificate for a person or program whose key stays with them.
    ///
    /// - Parameter publicKey: PEM.
    func certify(
        _ name: String, publicKey: String, for cluster: EtcdCluster
    ) async throws(ActionError) -> ClientCertificate {
        guard name != MemberSecurity.peerName else {
            throw ActionError(
                action: "Certify", reason: .refused, message: "\(name) is reserved for members: choose another name")
        }
        guard let tls = cluster.effective.spec.tls, tls.client == nil else {
            let why =
                cluster.spec.tls == nil
                ? "the cluster uses plaintext: add tls: {} to its spec"
                : "spec.tls.client names your own certificates: get this one from their issuer"
            throw ActionError(action: "Certify", reason: .refused, message: why)
        }
        let now = self.clock.now()
        var issued: ClientCertificate?
        // The authority is trusted for as long as this says, so it is stored before the certificate is given out.
        try await self.update(cluster, isForced: true) { (record) throws(CertificateError) in
            guard let index = record.issuerIndex else {
                throw CertificateError("\(record.cluster) has no CA yet")
            }
            let signer = try self.open(record.authorities[index], of: record)
            let ends = min(now + tls.certificateLifetime, signer.facts.ends)
            record.authorities[index].neededUntil = max(record.authorities[index].neededUntil ?? 0, ends.seconds)
            // From now on, `neededUntil` no longer stands for a client of its own.
            record.clients = record.clients ?? []
            issued = ClientCertificate(
                certificate: try signer.issue(.init(name: name, ends: ends), publicKey: publicKey, now: now),
                authorities: record.authorities.map(\.certificate).joined(), ends: Timestamp(seconds: ends.seconds))
        }
        guard let issued else { preconditionFailure("the CA that signs is in the record") }
        return issued
    }

    func credentials(
        for cluster: EtcdCluster, by authority: String?, isOnly: Bool
    ) async throws(ActionError) -> ClientCredentials {
        let record = try await self.record(of: cluster)
        let now = self.clock.now()
        let key = "\(record.storeKey) \(record.modRevision) \(authority ?? "") \(isOnly)"
        if let issued = self.issued.withLock({ $0[key] }), issued.renewAt > now { return issued.credentials }
        let issued = try self.make { () throws(CertificateError) in
            if authority == nil, record.isKeyLost, let identity = record.identity {
                let shown = String(decoding: try self.secrets(isMade: false).open(identity, for: record.cluster), as: UTF8.self)
                let trusted = record.authorities.map(\.certificate).joined()
                let credentials = ClientCredentials(certificate: shown, key: shown, authorities: trusted)
                return Issued(credentials: credentials, renewAt: now + Self.controllerLifetime)
            }
            let signer = try self.authority(authority, of: record)
            let ends = min(now + Self.controllerLifetime, signer.facts.ends)
            let certificate = try signer.issue(.init(name: Self.controllerName, ends: ends), now: now)
            let trusted = isOnly ? signer.certificate : record.authorities.map(\.certificate).joined()
            let credentials = ClientCredentials(certificate: certificate, key: certificate, authorities: trusted)
            return Issued(credentials: credentials, renewAt: now + (ends - now) / 2)
        }
        self.remember(issued, as: key, at: now)
        return issued.credentials
    }

    private func remember(_ issued: Issued, as key: String, at now: Timestamp) {
        self.issued.withLock { all in
            all = all.filter { $0.value.renewAt > now }
            all[key] = issued
        }
    }

    func credentials(from files: CertificateFiles) async throws(ActionError) -> ClientCredentials {
        var authorities: String?
        if let path = files.caFile { authorities = try await self.pem(path) }
        return ClientCredentials(
            certificate: try await self.pem(files.certFile), key: try await self.pem(files.keyFile), authorities: authorities)
    }

    func adoptedCredentials(of cluster: EtcdCluster) async throws(ActionError) -> ClientCredentials {
        var shown = ClientCredentials(certificate: nil, key: nil, authorities: nil)
        guard let adopted = ClusterPaths(cluster).adopted else { return shown }
        if let files = adopted.client {
            shown = try await self.credentials(from: files)
        } else if let place = adopted.clientSecret {
            shown = try await self.permittedSecret(place.name, of: cluster, insteadOf: "spec.bootstrap.adopt.client")
                .credentials(namesAuthorities: !adopted.namesAuthority)
        } else if let authority = try await self.authority(of: adopted, for: cluster) {
            shown = try self.credentials(by: authority, name: Self.controllerName)
        }
        if shown.authorities == nil {
            if let files = adopted.authority {
                shown.authorities = try self.text(files.certFile)
            } else if let place = adopted.authoritySecret {
                let secret = try await self.permittedSecret(
                    place.name, of: cluster, insteadOf: "spec.bootstrap.adopt.authority")
                shown.authorities = try secret.text("tls.crt")
            }
        }
        if let path = adopted.passwordFile {
            shown.user = UserLogin(name: "root", password: try RootPasswords.read(self.bytes(of: path), from: path))
        } else if let place = adopted.passwordSecret {
            let secret = try await self.permittedSecret(place.name, of: cluster, insteadOf: "spec.bootstrap.adopt.passwordFile")
            let password = try RootPasswords.read(secret.bytes(place.key), from: "the key \(place.key) of \(secret.place)")
            shown.user = UserLogin(name: "root", password: password)
        }
        return shown
    }

    /// The authority of an adopted cluster, from its files or its Secret; nil where the spec names none.
    func authority(of adopted: AdoptSpec, for cluster: EtcdCluster) async throws(ActionError) -> Authority? {
        let (certificate, key, paths): (String, String, (String, String))
        if let files = adopted.authority {
            (certificate, key) = (try self.text(files.certFile), try self.text(files.keyFile))
            paths = (files.certFile, files.keyFile)
        } else if let place = adopted.authoritySecret {
            let secret = try await self.permittedSecret(place.name, of: cluster, insteadOf: "spec.bootstrap.adopt.authority")
            (certificate, key) = (try secret.text("tls.crt"), try secret.text("tls.key"))
            paths = ("tls.crt of \(secret.place)", "tls.key of \(secret.place)")
        } else {
            return nil
        }
        return try self.make { () throws(CertificateError) in
            try Authority(certificate: certificate, key: key, from: paths, now: self.clock.now())
        }
    }

    /// What the controller shows members that know this authority alone. Kept: each new certificate takes new connections.
    func credentials(by authority: Authority, name: String, hosts: [String] = []) throws(ActionError) -> ClientCredentials {
        let now = self.clock.now()
        let key = "adopted \(authority.facts.id) \(name) \(hosts)"
        if let issued = self.issued.withLock({ $0[key] }), issued.renewAt > now { return issued.credentials }
        let ends = min(now + Self.controllerLifetime, authority.facts.ends)
        let certificate = try self.make { () throws(CertificateError) in
            try authority.issue(.init(name: name, hosts: hosts, ends: ends), now: now)
        }
        let credentials = ClientCredentials(certificate: certificate, key: certificate, authorities: authority.certificate)
        self.remember(Issued(credentials: credentials, renewAt: now + (ends - now) / 2), as: key, at: now)
        return credentials
    }

    func expiry(of file: String) async throws(ActionError) -> Timestamp {
        let text = try await self.pem(file)
        return try self.make { () throws(CertificateError) in
            try CertificateFacts.read(text, from: file).map(\.ends).min() ?? Timestamp(seconds: 0)
        }
    }

    // MARK: Reading

    private static func keep(
        _ record: inout AuthorityRecord, _ isKept: (CertificateFacts) -> Bool
    ) throws(CertificateError) {
        var kept: [AuthorityRecord.Entry] = []
        for entry in record.authorities where isKept(try self.facts(entry)) { kept.append(entry) }
        record.authorities = kept
    }

    private static func facts(_ entry: AuthorityRecord.Entry) throws(CertificateError) -> CertificateFacts {
        guard let facts = try CertificateFacts.read(entry.certificate, from: "the CA's certificate").first else {
            throw CertificateError("the CA has no certificate")
        }
        return facts
    }

    private func open(_ entry: AuthorityRecord.Entry, of record: AuthorityRecord) throws(CertificateError) -> Authority {
        try Authority(
            certificate: entry.certificate, privateKey: try self.secrets(isMade: false).open(entry.key, for: record.cluster))
    }

    /// - Parameter id: Nil for the one that signs.
    private func authority(_ id: String?, of record: AuthorityRecord) throws(CertificateError) -> Authority {
        for entry in record.authorities.reversed() {
            let isWanted =
                try id.map { id throws(CertificateError) in try Self.facts(entry).id == id } ?? (entry.signsSince != nil)
            if isWanted { return try self.open(entry, of: record) }
        }
        throw CertificateError("\(record.cluster) has no CA yet")
    }

    /// - Parameter isMade: Whether to make the key file where it is missing: only to keep something new.
    private func secrets(isMade: Bool) throws(CertificateError) -> SecretBox {
        try self.box.withLock { box throws(CertificateError) in
            if let box { return box }
            let made = try SecretBox(file: self.keyFile, disk: self.disk, isMade: isMade)
            box = made
            return made
        }
    }

    /// Reads a file, or the key of a Secret that members have at this path.
    private func pem(_ path: String) async throws(ActionError) -> String {
        guard let file = SecretFile(path: path), let readSecret else { return try self.text(path) }
        let (key, now) = ("\(file.namespace)/\(file.name)", self.clock.uptime())
        let known = self.mounted.withLock { $0[key] }
        if let known, known.until > now { return try known.secret.text(file.key) }
        // While the API server is away, members are reached with what was read last.
        guard let secret = (try? await readSecret(file.namespace, file.name)) ?? known?.secret else {
            throw NamedSecret.unreadable("the Secret \(key) does not exist, or cannot be read")
        }
        self.mounted.withLock { all in
            // No cluster has asked for the others in an hour.
            all = all.filter { $0.value.until + .seconds(3600) > now }
            all[key] = (secret, now + .seconds(60))
        }
        return try secret.text(file.key)
    }

    func text(_ path: String) throws(ActionError) -> String {
        String(decoding: try self.bytes(of: path), as: UTF8.self)
    }

    func bytes(of path: String) throws(ActionError) -> [UInt8] {
        do throws(DiskError) {
            let file = try self.disk.open(path, .read)
            defer { try? file.close() }
            return try file.read(at: 0, count: 1 << 20)
        } catch {
            throw ActionError(action: "Certificates", reason: .unreadable, message: error.description)
        }
    }

    func record(of cluster: EtcdCluster) async throws(ActionError) -> AuthorityRecord {
        let fresh = AuthorityRecord(cluster: "\(cluster.metadata.namespace)/\(cluster.metadata.name)")
        do {
            return try await self.objects.get(AuthorityRecord.self, key: fresh.storeKey) ?? fresh
        } catch {
            throw Self.unreadable(error)
        }
    }

    /// Changes the record, unless somebody else changed it meanwhile: then the next look at the cluster decides anew.
    /// - Parameter isForced: Whether the change holds for any record. Then it is made to the newer one.
    func update(
        _ cluster: EtcdCluster, isForced: Bool = false, _ change: (inout AuthorityRecord) throws(CertificateError) -> Void
    ) async throws(ActionError) {
        while true {
            if let keysSecret { try await self.reconcile(try await self.record(of: cluster), of: cluster, with: keysSecret) }
            var record = try await self.record(of: cluster)
            try self.make { () throws(CertificateError) in try change(&record) }
            try await self.keysSecret?.write(try self.decrypted(record), of: cluster)
            do throws(ObjectStoreError) {
                return try await self.store(record)
            } catch {
                guard isForced, error.code == .conflict else { throw Self.unreadable(error) }
            }
        }
    }

    private static func unreadable(_ error: ObjectStoreError) -> ActionError {
        ActionError(action: "Certificates", reason: .storeFailed, message: "the CAs: \(error)")
    }

    private func make<Value>(_ body: () throws(CertificateError) -> Value) throws(ActionError) -> Value {
        do throws(CertificateError) { return try body() } catch {
            throw ActionError(action: "Certificates", reason: .certificatesFailed, message: error.message)
        }
    }
}
