internal import ClusterState
internal import Platform
internal import Resources
internal import Runtimes

// Checks of the pods of an adopted cluster. The operator does not edit a spec, so it names what the spec lacks, and waits.

extension RuleContext {
    /// What a user must know while old pods from Bitnami's chart exist; empty otherwise. It begins with a space.
    var helmWarning: String {
        guard self.input.observed.found.contains(where: { $0.pod?.managesMembership == true }) else { return "" }
        return " Do not run helm upgrade on the old release: its pre-upgrade hook removes the new members."
    }
}

extension MembershipRules {
    private var oldPods: [FoundProcess] { self.input.observed.found.filter { $0.pod != nil } }

    /// Why a removed member would add itself again. The last old member cannot, because it has no other one to ask.
    var rejoinObstacle: (reason: String, until: String)? {
        guard self.input.observed.adopted?.members.count ?? 0 > 1 else { return nil }
        let pods = self.oldPods.filter { $0.pod?.managesMembership == true }
        let controllers = Set(pods.compactMap(\.pod?.controller)).sorted()
        let unmarked = pods.filter { $0.pod?.mayBeDeleted == false }.map(\.name).sorted()
        let kubectl = "kubectl -n \(self.cluster.metadata.namespace)"
        var commands = controllers.map { "\(kubectl) delete statefulset \($0) --cascade=orphan" }
        if !unmarked.isEmpty {
            commands.append("\(kubectl) annotate pod \(unmarked.joined(separator: " ")) quorate.dev/adopted-by=\(self.name)")
        }
        guard !commands.isEmpty else { return nil }
        return (
            "the old pods add themselves to the cluster again after a removal",
            "the operator may delete each of them once its member is removed: \(commands.joined(separator: "; "))"
        )
    }

    /// The settings of the old pods for which the spec has only its default.
    var settingsObstacle: (reason: String, until: String)? {
        let missing = self.missingSettings
        guard !missing.isEmpty else { return nil }
        return (
            "the old pods have settings that the new members would lack",
            "the spec has these fields, with these values or your own: \(missing.joined(separator: "; "))"
        )
    }

    /// The image and the user of the old pods. The operator's image has no etcd.
    private var missingPodFields: [String] {
        guard let pods = self.spec.runtime.kubernetes else { return [] }
        let old = self.oldPods.compactMap(\.pod)
        var fields: [String] = []
        if self.spec.engine.kind == .etcd, pods.image == nil {
            let image = old.lazy.compactMap(\.image).first ?? "an image with etcd \(self.spec.engine.version) on its PATH"
            // The manifest needs the engine too: a cluster that is created from it later has no adoption to take it from.
            fields.append("engine.type: Etcd and runtime.kubernetes.image: \(image) (or engine.type: Native, to replace etcd)")
        }
        // Root is not carried over: the default has fewer privileges.
        if pods.securityContext == nil, let user = old.lazy.compactMap(\.runAsUser).first, user != 0 {
            fields.append("runtime.kubernetes.securityContext: {runAsUser: \(user), runAsGroup: \(user), fsGroup: \(user)}")
        }
        return fields
    }

    private var missingSettings: [String] {
        let settings = AdoptedSettings(self.oldPods.map(\.settings))
        let (old, new, defaults) = (settings.options, self.spec.options, EtcdOptions())
        var fields = self.missingPodFields
        func compare<Value: Equatable>(_ name: String, _ path: KeyPath<EtcdOptions, Value>, _ text: String?) {
            guard old[keyPath: path] != defaults[keyPath: path], new[keyPath: path] == defaults[keyPath: path] else { return }
            fields.append("options.\(name): \(text ?? "")")
        }
        switch self.spec.maintenance.compaction == nil ? settings.compaction : nil {
        case .periodic(let time)?: fields.append("maintenance.compaction: {mode: Periodic, retention: \(time.text)}")
        case .revision(let count)?: fields.append("maintenance.compaction: {mode: Revision, retention: \(count)}")
        case nil: break
        }
        let quota = self.oldPods.compactMap { $0.settings["quota-backend-bytes"].flatMap { Int64($0) } }.max() ?? 0
        if quota > self.spec.storage.quota, self.spec.storage.quota == StorageSpec().quota {
            fields.append("storage.quota: \(StorageSpec.text(quota))")
        }
        compare("heartbeatInterval", \.heartbeatInterval, old.heartbeatInterval.text)
        compare("electionTimeout", \.electionTimeout, old.electionTimeout.text)
        compare("snapshotCount", \.snapshotCount, "\(old.snapshotCount)")
        compare("maxRequestBytes", \.maxRequestBytes, old.maxRequestBytes.map(StorageSpec.text))
        compare("maxTxnOps", \.maxTxnOps, old.maxTxnOps.map { "\($0)" })
        compare("watchProgressNotifyInterval", \.watchProgressNotifyInterval, old.watchProgressNotifyInterval?.text)
        return fields
    }

    /// What does not stop the adoption, but is not carried over either; empty if there is nothing. It begins with a space.
    var settingsNote: String {
        let settings = AdoptedSettings(self.oldPods.map(\.settings))
        let given = self.spec.options.extraArgs.compactMap { ExtraArgument($0)?.name }
        let extra = settings.options.extraArgs.filter { $0 != "--log-level=info" }.compactMap { ExtraArgument($0)?.name }
        let lost = (extra + settings.dropped).filter { !given.contains($0) && $0 != "auth-token" }.sorted().map { "--\($0)" }
        let isPartial = self.oldPods.contains { $0.pod?.hasOtherSources == true }
        return (lost.isEmpty ? "" : " The new members do not get the old pods' \(lost.joined(separator: ", ")).")
            + (isPartial ? " Settings from envFrom, valueFrom or a configuration file were not compared with the spec." : "")
    }

    /// `auth.jwt` as the old pods have it, with placeholders for what is not known.
    var oldJWTField: String {
        let old = self.oldPods.first { $0.pod?.tokenSecretName != nil }
        let options = (old?.settings["auth-token"] ?? "").split(separator: ",").map { $0.split(separator: "=") }
        func option(_ name: Substring) -> String? { options.first { $0.first == name }?.last.map(String.init) }
        let ttl = option("ttl").flatMap { goDuration($0) }.map { ", ttl: \($0.text)" } ?? ""
        return
            "auth.jwt: {secretName: \(old?.pod?.tokenSecretName ?? "NAME"), secretKey: \(old?.pod?.tokenSecretKey ?? "KEY"), "
            + "signMethod: \(option("sign-method") ?? "METHOD")\(ttl)}"
    }
}
