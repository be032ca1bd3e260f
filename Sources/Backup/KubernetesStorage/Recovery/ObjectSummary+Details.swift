internal import Platform

/// Reads the facts of the kinds that can conflict with the cluster, or that Kubernetes derives from others.
extension ObjectSummary {
    /// Facts that only one kind has.
    enum Details: Sendable, Hashable {
        case externalNameService
        /// A Service of any other type.
        case service(ports: [Int128])
        case claim(volume: String, wasBound: Bool)
        case volume(Volume)
        case definition(Definition)
        case namespace(hasFinalizers: Bool)
        /// Endpoints or an EndpointSlice. `isManaged` is true for a slice that a built-in controller maintains.
        case endpoints(service: String?, isReady: Bool, isManaged: Bool)
        case job(isFinished: Bool, hasTTL: Bool)
        /// A webhook configuration that rejects requests if a URL does not respond.
        case webhookWithURL
        /// An APIService that kube-apiserver registers for a built-in group or a CRD.
        case automaticAPIService
        /// A record of a Helm release that `helm uninstall` has marked.
        case uninstalledRelease
    }

    /// A port of a Service that kube-apiserver calls.
    struct Backend: Sendable, Hashable {
        var service: StorageKey
        var port: Int128
        /// Whether it is an admission webhook whose rules match no built-in resource.
        var isForCustomResources = false
    }

    /// The binding and the reclaim policy of a PersistentVolume.
    struct Volume: Sendable, Hashable {
        var claim: StorageKey?
        /// Nil unless the volume is or was bound. With only ``claim``, it is reserved for any claim of that name.
        var claimUID: String?
        /// Whether the reclaim policy is `Delete` or `Recycle`.
        var isDeletedOnRelease: Bool
        /// Whether the phase is `Released` or `Failed`.
        var isReleased: Bool

        func refers(to claim: ObjectSummary) -> Bool {
            guard let uid = self.claimUID, let metadata = claim.metadata else { return self.claim == claim.key }
            return uid == metadata.uid
        }
    }

    /// What a CRD requires of its resources.
    struct Definition: Sendable, Hashable {
        var versions: [String]
        var storedVersions: [String]
        var isNamespaced: Bool?
        var kind: String?
    }

    /// Decodes the value only if its kind has such facts.
    mutating func readDetails(_ value: [UInt8]) {
        if self.key.helmRecord != nil, ObjectContent(value).isUninstalled { self.details = .uninstalledRelease }
        if ["Job", "Pod"].contains(self.key.resource.kind), self.owners.isEmpty {
            let object = (try? DecodedObject(value, revision: nil))?.node
            self.isUninstallHook =
                object?[path: ["metadata", "annotations", "helm.sh/hook"]]?.string?.contains("-delete") == true
            self.hasFinished = ["Succeeded", "Failed"].contains(object?["status"]?["phase"]?.string)
        }
        guard self.metadata != nil, let read = Self.readers[self.key.resource.kind ?? ""] else { return }
        // Of a protobuf version that is not in the schema, only these members are decoded.
        let header = ["apiVersion", "kind", "metadata"]
        guard let object = try? DecodedObject(value, revision: nil),
            object.unknown.isEmpty || object.node.entries.contains(where: { !header.contains($0.key) })
        else {
            self.lacksDetails = true
            return
        }
        read(&self, object.node)
    }

    /// Whether a check of this kind needs more than the key, and so cannot be made for an encrypted value.
    package var hasCheckedContent: Bool { Self.readers[self.key.resource.kind ?? ""] != nil }

    private static let readers: [String: @Sendable (inout ObjectSummary, Node) -> Void] = [
        "Service": { $0.readService($1) },
        "ServiceCIDR": { $0.addresses = Self.strings($1["spec"]?["cidrs"]).compactMap(IPRange.init) },
        "Node": { $0.readNode($1) },
        "Endpoints": { $0.readEndpoints($1) },
        "EndpointSlice": { $0.readEndpointSlice($1) },
        "PersistentVolume": { $0.readVolume($1) },
        "PersistentVolumeClaim": { $0.readClaim($1) },
        "CustomResourceDefinition": { $0.readDefinition($1) },
        "Namespace": { $0.details = .namespace(hasFinalizers: $1["spec"]?["finalizers"]?[0] != nil) },
        "Job": { $0.readJob($1) },
        "PriorityClass": { $0.allocations = $1["globalDefault"]?.bool == true ? ["role as the global default"] : [] },
        "ResourceClaim": { $0.readResourceClaim($1) },
        "MutatingWebhookConfiguration": { $0.readWebhooks($1) },
        "ValidatingWebhookConfiguration": { $0.readWebhooks($1) },
        "APIService": { $0.readAPIService($1) },
    ]

    private static func strings(_ list: Node?) -> [String] { (list?.sequence ?? []).compactMap(\.string) }

    /// The key that a reference with `namespace` and `name` means.
    private func target(of reference: Node?, _ resource: APIResource) -> StorageKey? {
        guard let namespace = reference?["namespace"]?.string, let name = reference?["name"]?.string else { return nil }
        return StorageKey(root: self.key.root, resource: resource, namespace: namespace, name: name)
    }

    private mutating func addBackend(_ reference: Node?, isForCustomResources: Bool = false) {
        guard let service = self.target(of: reference, .services) else { return }
        self.backends.append(
            Backend(service: service, port: reference?["port"]?.int ?? 443, isForCustomResources: isForCustomResources))
    }

    private mutating func readAPIService(_ object: Node) {
        self.addBackend(object["spec"]?["service"])
        if object[path: ["metadata", "labels", "kube-aggregator.kubernetes.io/automanaged"]] != nil {
            self.details = .automaticAPIService
        }
    }

    private mutating func readService(_ object: Node) {
        guard let spec = object["spec"] else { return }
        let addresses = (spec["clusterIPs"]?.sequence ?? [spec["clusterIP"] ?? .null]).compactMap(\.string)
        let ports = (spec["ports"]?.sequence ?? []).map { $0["nodePort"] } + [spec["healthCheckNodePort"]]
        self.addresses = addresses.compactMap(IPRange.init)
        self.allocations = self.addresses.map { "cluster IP \($0.text)" }
        self.allocations += ports.compactMap { $0?.int }.filter { $0 != 0 }.map { "node port \($0)" }
        self.hasManualEndpoints = spec["selector"]?.entries.isEmpty != false
        let servicePorts = (spec["ports"]?.sequence ?? []).compactMap { $0["port"]?.int }
        self.details = spec["type"]?.string == "ExternalName" ? .externalNameService : .service(ports: servicePorts)
    }

    private mutating func readNode(_ object: Node) {
        guard let spec = object["spec"] else { return }
        let ranges = spec["podCIDRs"]?.sequence ?? [spec["podCIDR"] ?? .null]
        self.addresses = ranges.compactMap(\.string).compactMap(IPRange.init)
        if let id = spec["providerID"]?.string, !id.isEmpty { self.allocations = ["provider ID \(id)"] }
    }

    private mutating func readEndpoints(_ object: Node) {
        let isReady = (object["subsets"]?.sequence ?? []).contains { $0["addresses"]?[0] != nil }
        self.details = .endpoints(service: self.key.name, isReady: isReady, isManaged: false)
    }

    private mutating func readEndpointSlice(_ object: Node) {
        let labels = object["metadata"]?["labels"]
        self.details = .endpoints(
            service: labels?["kubernetes.io/service-name"]?.string,
            isReady: (object["endpoints"]?.sequence ?? []).contains { $0["conditions"]?["ready"]?.bool != false },
            isManaged: labels?["endpointslice.kubernetes.io/managed-by"]?.string?.hasSuffix("-controller.k8s.io") == true)
    }

    private mutating func readClaim(_ object: Node) {
        let wasBound = object[path: ["metadata", "annotations", "pv.kubernetes.io/bind-completed"]] != nil
        self.details = object["spec"]?["volumeName"]?.string.map { .claim(volume: $0, wasBound: wasBound) }
    }

    private mutating func readVolume(_ object: Node) {
        guard let spec = object["spec"] else { return }
        let uid = spec["claimRef"]?["uid"]?.string
        self.details = .volume(
            Volume(
                claim: self.target(of: spec["claimRef"], .claims), claimUID: uid == "" ? nil : uid,
                isDeletedOnRelease: ["Delete", "Recycle"].contains(spec["persistentVolumeReclaimPolicy"]?.string),
                isReleased: ["Released", "Failed"].contains(object["status"]?["phase"]?.string)))
        // Shared file systems have several volumes for one handle on purpose.
        let isShared = Self.strings(spec["accessModes"]).contains { $0.hasSuffix("Many") }
        guard !isShared, let driver = spec["csi"]?["driver"]?.string, let handle = spec["csi"]?["volumeHandle"]?.string else {
            return
        }
        self.allocations = ["disk \(handle) of \(driver)"]
    }

    private mutating func readDefinition(_ object: Node) {
        guard let spec = object["spec"], let versions = spec["versions"]?.sequence else { return }
        self.details = .definition(
            Definition(
                versions: versions.compactMap { $0["name"]?.string },
                storedVersions: Self.strings(object["status"]?["storedVersions"]),
                isNamespaced: spec["scope"]?.string.map { $0 == "Namespaced" }, kind: spec["names"]?["kind"]?.string))
        let group = self.key.definedResource?.group ?? ""
        for (field, noun) in [("kind", "kind"), ("listKind", "kind"), ("plural", "name"), ("singular", "name")] {
            guard let name = object["status"]?["acceptedNames"]?[field]?.string, !name.isEmpty else { continue }
            self.allocations.append("\(noun) \(name).\(group)")
        }
        self.allocations += Self.strings(object["status"]?["acceptedNames"]?["shortNames"]).map { "name \($0).\(group)" }
        // With one version there is nothing to convert.
        if versions.count > 1 { self.addBackend(spec[path: ["conversion", "webhook", "clientConfig", "service"]]) }
    }

    private mutating func readJob(_ object: Node) {
        let isFinished = object["status"]?["conditions"]?.sequence?.contains {
            ["Complete", "Failed"].contains($0["type"]?.string) && $0["status"]?.string == "True"
        }
        self.hasFinished = isFinished == true
        self.details = .job(isFinished: isFinished == true, hasTTL: object["spec"]?["ttlSecondsAfterFinished"] != nil)
    }

    private mutating func readResourceClaim(_ object: Node) {
        for result in object[path: ["status", "allocation", "devices", "results"]]?.sequence ?? [] {
            guard result["adminAccess"]?.bool != true, result["shareID"] == nil else { continue }
            let parts = ["driver", "pool", "device"].compactMap { result[$0]?.string }
            self.allocations.append("device \(parts.joined(separator: "/"))")
        }
    }

    private mutating func readWebhooks(_ object: Node) {
        for webhook in object["webhooks"]?.sequence ?? [] where webhook["failurePolicy"]?.string != "Ignore" {
            // A webhook without rules is never called. Some controllers add the rules once they run.
            guard webhook["rules"]?[0] != nil else { continue }
            let groups = (webhook["rules"]?.sequence ?? []).flatMap { Self.strings($0["apiGroups"]) }
            let isCustom = groups.allSatisfy { $0.contains(".") && !$0.hasSuffix(".k8s.io") && !$0.hasSuffix(".openshift.io") }
            self.addBackend(webhook["clientConfig"]?["service"], isForCustomResources: isCustom && !groups.isEmpty)
            if webhook["clientConfig"]?["url"]?.string != nil { self.details = .webhookWithURL }
        }
    }
}
