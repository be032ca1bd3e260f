internal import EtcdWire
internal import Planning
internal import Platform
internal import Resources
internal import Runtimes

/// The arguments of `quorate adopt`, and the spec that they produce.
struct AdoptionRequest: Sendable, Hashable {
    /// Where new members go.
    enum Place: Sendable, Hashable {
        /// Processes of the controller's machine, which others reach at this address.
        case address(String)
        /// Machines with agents; empty for all that joined.
        case machines([String])
    }

    var name: String
    var namespace = "default"
    /// Nil where the person did not say, and it does not follow from the old members either.
    var place: Place?
    /// Nil to keep etcd.
    var engine: EngineType?
    /// Absolute paths, of files that the controller reads.
    var client: CertificateFiles?
    var authority: CertificateFiles?
    var passwordFile: String?
    var isInPlace = false
    var keepsLastMember = false

    init(
        name: String, namespace: String = "default", place: Place? = nil, engine: EngineType? = nil,
        client: CertificateFiles? = nil, authority: CertificateFiles? = nil, passwordFile: String? = nil,
        isInPlace: Bool = false
    ) {
        self.name = name
        self.namespace = namespace
        self.place = place
        self.engine = engine
        self.client = client
        self.authority = authority
        self.passwordFile = passwordFile
        self.isInPlace = isInPlace
    }

    /// Where the members run, if nothing was said: on joined hosts if the old ones have several, else where those are
    /// reached on this machine.
    static func place(beside cluster: OldCluster) -> Place? {
        let hosts = Set(cluster.members.flatMap { $0.entry.peerURLs.map(URLParts.host(of:)) })
        if hosts.allSatisfy(meansThisMachine) { return .address("127.0.0.1") }
        if hosts.count > 1, cluster.voters.contains(where: { $0.process == nil }) { return .machines([]) }
        let here = cluster.members.filter { $0.process != nil }.flatMap { $0.entry.peerURLs.map(URLParts.host(of:)) }
        return here.sorted().first { !meansThisMachine($0) }.map { .address($0) }
    }

    /// The spec that matches a cluster.
    /// - Parameter isApproved: Whether it names the cluster's id, so that the controller may act.
    func cluster(for old: OldCluster, isApproved: Bool) -> EtcdCluster {
        var spec = EtcdClusterSpec()
        spec.replicas = min(max(old.voters.count, 1), 9)
        self.chooseEngine(&spec, old)
        switch self.place {
        case .address(let address): spec.runtime.process.host = address
        case .machines(let names):
            var hosts = HostsSpec()
            hosts.names = names
            spec.runtime.hosts = hosts
        case nil: break
        }
        spec.storage.quota = Self.quota(for: old, least: spec.storage.quota)
        let settings = AdoptedSettings(old.members.compactMap(\.process?.settings))
        spec.options = settings.options
        if old.hasV2Keys, spec.engine.type == .etcd { spec.options.extraArgs.append("--enable-v2=true") }
        spec.maintenance.compaction = settings.compaction
        // Members on several machines always have TLS.
        let isSecure = old.members.contains { ($0.entry.clientURLs + $0.entry.peerURLs).contains { $0.hasPrefix("https://") } }
        if isSecure || spec.runtime.hosts != nil {
            var tls = TLSSpec()
            tls.allowClearText = old.members.contains { $0.entry.clientURLs.contains { $0.hasPrefix("http://") } }
            if self.isInPlace, self.authority == nil {
                tls.client = Self.files("", of: old)
                tls.peer = Self.files("peer-", of: old)
            }
            spec.tls = tls
        }
        if old.hasUsers { spec.auth = self.passwordFile.map { AuthSpec(rootPasswordFile: $0) } }
        var adopt = AdoptSpec()
        // The member at the first endpoint is the one that is kept.
        let first = old.members.filter { $0.entry.id == old.firstMemberID }
        adopt.endpoints = (first + old.members.filter { !first.contains($0) }).compactMap(\.endpoint)
        adopt.keepLastMember = self.keepsLastMember
        adopt.clusterID = isApproved ? old.id : nil
        adopt.client = self.client
        adopt.authority = self.authority
        // Without users a password would be asked for to no end.
        adopt.passwordFile = old.hasUsers ? self.passwordFile : nil
        adopt.inPlace = self.isInPlace
        var bootstrap = BootstrapSpec()
        bootstrap.adopt = adopt
        spec.bootstrap = bootstrap
        var metadata = ObjectMeta(name: self.name)
        metadata.namespace = self.namespace
        return EtcdCluster(metadata: metadata, spec: spec)
    }

    private func chooseEngine(_ spec: inout EtcdClusterSpec, _ old: OldCluster) {
        let release = old.release
        spec.engine.version = release.description
        spec.engine.type = self.engine ?? .etcd
    }

    /// The certificates that members have, where a spec can name them: they stay where they are.
    /// - Parameter prefix: Of etcd's flags: empty for clients, `peer-` for members.
    /// - Returns: Nil where a member has others, or where none was seen.
    static func files(_ prefix: String, of old: OldCluster) -> CertificateFiles? {
        let all = Set(
            old.members.map { member -> CertificateFiles? in
                guard let settings = member.process?.settings, let certificate = settings[prefix + "cert-file"],
                    let key = settings[prefix + "key-file"]
                else { return nil }
                return CertificateFiles(certFile: certificate, keyFile: key, caFile: settings[prefix + "trusted-ca-file"])
            })
        return all.count == 1 ? all.first ?? nil : nil
    }

    /// A member with a smaller quota than the others have would raise the alarm NOSPACE for all of them.
    static func quota(for old: OldCluster, least: Int64) -> Int64 {
        let settings = old.members.compactMap { $0.process?.settings["quota-backend-bytes"].flatMap { Int64($0) } }
        let told = ([old.quota].compactMap(\.self) + settings).filter { (1 << 20...1 << 50).contains($0) }.max() ?? 0
        return max(least, told, StorageSpec.leastQuota(forDatabaseOf: old.size))
    }
}
