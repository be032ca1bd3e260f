import KubernetesStorage
import ObjectRecovery
import Platform
import Testing

@Suite("Checks of recovered Kubernetes objects")
struct ObjectCheckTests {
    /// An object that is deleted, and a change to the cluster after which it must not come back.
    struct Conflict: Sendable, CustomTestStringConvertible {
        var check: String
        var path: String
        /// Writes the object, and whatever lets it pass the checks.
        var before: @Sendable (ObjectCluster, String) async throws -> Void
        var after: @Sendable (ObjectCluster) async throws -> Void

        var testDescription: String { "\(self.check): \(self.path)" }

        init(
            _ check: String, _ path: String, before: @escaping @Sendable (ObjectCluster, String) async throws -> Void,
            after: @escaping @Sendable (ObjectCluster) async throws -> Void
        ) {
            self.check = check
            self.path = path
            self.before = before
            self.after = after
        }

        /// Another object takes what the deleted one had.
        static func taken(_ check: String, _ path: String, _ body: String, by other: String? = nil) -> Conflict {
            Conflict(check, path) { cluster, path in
                try await cluster.put(path, body)
            } after: { cluster in
                try await cluster.put(path + "-other", other ?? body)
            }
        }

        /// The deleted object has one value, and the only other object of its kind gets another.
        static func unreadable(_ check: String, _ name: String, _ value: String, among other: String) -> Conflict {
            Conflict(check, "secrets/shop/\(name)") { cluster, path in
                for path in [path, "secrets/other/a"] { try await cluster.put(path, value: Array(value.utf8)) }
            } after: { cluster in
                try await cluster.put("secrets/other/a", value: Array(other.utf8))
            }
        }

        /// The deleted object needs another, which changes.
        /// - Parameter changed: Nil to delete the other object.
        static func needing(
            _ check: String, _ path: String, _ body: String = "", other: String, _ original: String = "", changed: String?
        ) -> Conflict {
            Conflict(check, path) { cluster, path in
                try await cluster.put("services/specs/shop/hook")
                try await cluster.put("services/endpoints/shop/hook", "subsets: [{addresses: [{ip: 10.1.0.1}]}]")
                try await cluster.put(other, original)
                try await cluster.put(path, body)
            } after: { cluster in
                try await cluster.put(other, terminating: changed == nil, changed ?? original)
            }
        }
    }

    private static let definitions = "apiextensions.k8s.io/customresourcedefinitions"
    private static let zones = "\(Self.definitions)/zones.example.com"
    private static let service = "service: {namespace: shop, name: hook}"
    private static let webhook = "rules: [{resources: [pods]}], clientConfig: {\(Self.service)}"
    private static let plaintext = #"{"apiVersion":"v1","kind":"Secret","metadata":{"uid":"a"}}"#
    private static let twoVersions = "scope: Namespaced, versions: [{name: v1}, {name: v2}]"

    private static let lifecycle: [Conflict] = [
        .needing("container", "secrets/shop/db", other: "namespaces/shop", changed: nil),
        .needing("container", "example.com/zones/shop/a", other: Self.zones, "spec: {\(Self.twoVersions)}", changed: nil),
        Conflict("owner", "configmaps/shop/owned") { cluster, path in
            try await cluster.put("deployments/shop/web")
            try await cluster.put(path, owners: ["deployments/shop/web"])
        } after: { cluster in
            try await cluster.put("deployments/shop/web", uid: "new")
        },
    ]

    private static let formats: [Conflict] = [
        .unreadable("encryption", "plaintext", Self.plaintext, among: "k8s:enc:aescbc:v1:one:x"),
        .unreadable("encryption", "decrypted-since", "k8s:enc:aescbc:v1:one:x", among: Self.plaintext),
        .unreadable("encryption", "rotated", "k8s:enc:aescbc:v1:one:x", among: "k8s:enc:aescbc:v1:two:x"),
        .unreadable("encryption", "provider", "k8s:enc:aescbc:v1:one:x", among: "k8s:enc:secretbox:v1:one:x"),
        .unreadable(
            "encryption", "kms", "k8s:enc:kms:v2:p:\n\u{1}x\u{12}\u{1}1", among: "k8s:enc:kms:v2:p:\n\u{1}x\u{12}\u{1}2"),
        Conflict("encryption", "configmaps/shop/wildcard") { cluster, path in
            try await cluster.put(path)
        } after: { cluster in
            try await cluster.putEncrypted("namespaces/other")
        },
        Conflict("format", "deviceclasses/old") { cluster, path in
            try await cluster.put(path, version: "resource.k8s.io/v1alpha3")
        } after: { cluster in
            try await cluster.put("deviceclasses/new", version: "resource.k8s.io/v1")
        },
    ]

    private static let customResources: [Conflict] =
        [
            "spec: {scope: Namespaced, versions: [{name: v2}]}", "spec: {\(Self.twoVersions)}, status: {storedVersions: [v2]}",
            "spec: {\(Self.twoVersions), names: {kind: Area}}",
        ].map {
            .needing("crd-version", "example.com/zones/shop/a", other: Self.zones, "spec: {\(Self.twoVersions)}", changed: $0)
        } + [
            Conflict("crd-stored-versions", Self.zones) { cluster, path in
                try await cluster.put(path, "spec: {versions: [{name: v1}]}")
            } after: { cluster in
                try await cluster.put("example.com/zones/shop/a", version: "example.com/v2")
            },
            Conflict("crd-names", Self.zones) { cluster, path in
                try await cluster.put(path, "spec: {versions: []}, status: {acceptedNames: {kind: Zone}}")
            } after: { cluster in
                try await cluster.put(
                    "\(Self.definitions)/areas.example.com", "spec: {versions: []}, status: {acceptedNames: {kind: Zone}}")
            },
            .needing(
                "conversion-webhook", Self.zones,
                "spec: {\(Self.twoVersions), conversion: {webhook: {clientConfig: {\(Self.service)}}}}",
                other: "services/specs/shop/hook", changed: nil),
            .needing(
                "conversion-webhook", "\(Self.definitions)/ports.example.com",
                "spec: {\(Self.twoVersions), conversion: {webhook: {clientConfig: {\(Self.service)}}}}",
                other: "services/specs/shop/hook", "spec: {ports: [{port: 443}]}", changed: "spec: {ports: [{port: 8443}]}"),
            Conflict("crd-names", "\(Self.definitions)/shorts.example.com") { cluster, path in
                try await cluster.put(path, "spec: {versions: []}, status: {acceptedNames: {shortNames: [area]}}")
            } after: { cluster in
                try await cluster.put(
                    "\(Self.definitions)/areas.example.com", "spec: {versions: []}, status: {acceptedNames: {singular: area}}")
            },
        ]

    private static let allocations: [Conflict] = [
        .needing(
            "volume-binding", "persistentvolumeclaims/shop/data", "spec: {volumeName: v}", other: "persistentvolumes/v",
            "spec: {claimRef: {namespace: shop, name: data}}",
            changed: "spec: {claimRef: {namespace: shop, name: data, uid: x}}"),
        .needing(
            "volume-binding", "persistentvolumeclaims/shop/bound",
            "metadata: {annotations: {pv.kubernetes.io/bind-completed: 'yes'}}, spec: {volumeName: v}",
            other: "persistentvolumes/v", "spec: {}", changed: "spec: {claimRef: {namespace: shop, name: bound}}"),
        .needing(
            "service-cidr", "services/specs/shop/broadcast", "spec: {clusterIPs: [10.0.0.255]}", other: "servicecidrs/a",
            "spec: {cidrs: [10.0.0.0/16]}", changed: "spec: {cidrs: [10.0.0.0/24]}"),
        .taken("volume-handle", "persistentvolumes/v", "spec: {csi: {driver: d, volumeHandle: h}}"),
        .taken("service-allocation", "services/specs/shop/ip", "spec: {clusterIPs: [10.0.0.7]}"),
        .taken("service-allocation", "services/specs/shop/port", "spec: {ports: [{nodePort: 30080}]}"),
        .needing(
            "service-cidr", "services/specs/shop/web", "spec: {clusterIPs: [10.0.1.7]}", other: "servicecidrs/a",
            "spec: {cidrs: [10.0.0.0/16]}", changed: "spec: {cidrs: [10.0.0.0/24]}"),
        .taken("pod-cidr", "minions/v4", "spec: {podCIDR: 10.244.1.0/24}", by: "spec: {podCIDRs: [10.244.0.0/23]}"),
        .taken("pod-cidr", "minions/v6", "spec: {podCIDRs: ['fd00:0:0:1::/64']}", by: "spec: {podCIDRs: ['fd00::/63']}"),
        .taken("provider-id", "minions/a", "spec: {providerID: i-1}"),
        .taken(
            "device-allocation", "resourceclaims/shop/gpu",
            "status: {allocation: {devices: {results: [{driver: d, pool: p, device: gpu-0}]}}}"),
        .taken("default-priority", "priorityclasses/normal", "globalDefault: true"),
    ]

    private static let backends: [Conflict] = [
        .needing(
            "backend", "validatingwebhookconfigurations/a", "webhooks: [{\(Self.webhook)}]",
            other: "services/specs/shop/hook", changed: nil),
        .needing(
            "backend", "mutatingwebhookconfigurations/a", "webhooks: [{failurePolicy: Fail, \(Self.webhook)}]",
            other: "services/endpoints/shop/hook", "subsets: [{addresses: [{ip: 10.1.0.1}]}]", changed: "subsets: []"),
        .needing(
            "backend", "apiregistration.k8s.io/apiservices/v2.example.com",
            "spec: {service: {namespace: shop, name: hook, port: 8443}}", other: "services/specs/shop/hook",
            "spec: {ports: [{port: 8443}]}", changed: "spec: {ports: [{port: 443}]}"),
        Conflict("backend", "apiregistration.k8s.io/apiservices/v1.example.com") { cluster, path in
            try await cluster.put("services/specs/shop/hook")
            try await cluster.put(
                "endpointslices/shop/hook-1", "metadata: {labels: {kubernetes.io/service-name: hook}}, endpoints: [{}]")
            try await cluster.put(path, "spec: {\(Self.service)}")
        } after: { cluster in
            try await cluster.put("endpointslices/shop/hook-1", "endpoints: [{}]")
        },
    ]

    static let conflicts = Self.lifecycle + Self.formats + Self.customResources + Self.allocations + Self.backends

    private static func request(_ verb: ObjectRequest.Verb, _ path: String, at revision: Int64) throws -> ObjectRequest {
        let key = try #require(StorageKey(ObjectCluster.key(path)))
        return ObjectRequest(verb, "\(key.resource)/\(key.name)") { $0.revision = revision }
    }

    @Test("A conflict holds the object back from an undelete and from a restore by prefix", arguments: Self.conflicts)
    func conflict(_ conflict: Conflict) async throws {
        try await ObjectCluster.run { cluster in
            try await conflict.before(cluster, conflict.path)
            let revision = cluster.revision
            var request = try Self.request(.undelete, conflict.path, at: revision)
            try await cluster.delete(conflict.path)
            request.isApproved = false
            #expect(try await cluster.recover(request).plan.writeCount == 1)
            #expect(try await cluster.restoreByPrefix(to: revision).heldBack.isEmpty)

            try await conflict.after(cluster)
            let before = try await cluster.contents()
            request.isApproved = true
            let reason = try await cluster.recover(request).plan.objects.first { $0.action == .blocked }?.reason
            #expect(reason?.hasSuffix("(check: \(conflict.check))") == true, "\(reason ?? "not held back")")
            #expect(try await cluster.contents() == before)
            let prefix = try await cluster.restoreByPrefix(to: revision)
            #expect(prefix.heldBack[conflict.path] == reason && prefix.values[conflict.path] == nil)

            #expect(try await cluster.restoreByPrefix(to: revision, skipping: [conflict.check]).values[conflict.path] != nil)
            request.skippedChecks = [conflict.check]
            let forced = try await cluster.recover(request)
            #expect(forced.result?.lost == [])
            #expect(forced.plan.warnings.contains { $0.hasSuffix("(skipped check: \(conflict.check)).") })
        }
    }

    @Test("What resembles a conflict passes")
    func harmless() async throws {
        try await ObjectCluster.run { cluster in
            let shared = "spec: {accessModes: [ReadWriteMany], csi: {driver: d, volumeHandle: h}}"
            let objects = [
                "validatingwebhookconfigurations/a": "webhooks: [{failurePolicy: Ignore, \(Self.webhook)}]",
                "validatingwebhookconfigurations/no-rules": "webhooks: [{clientConfig: {\(Self.service)}}]",
                "apiregistration.k8s.io/apiservices/v1.apps": "spec: {}", "persistentvolumes/a": shared,
                "minions/a": "spec: {podCIDRs: [10.244.1.0/24, 'fd00:0:0:1::/64']}", "secrets/shop/a": "",
            ]
            for (path, body) in objects { try await cluster.put(path, body) }
            let revision = cluster.revision
            for path in objects.keys { try await cluster.delete(path) }
            try await cluster.put("persistentvolumes/b", shared)
            try await cluster.put("minions/b", "spec: {podCIDRs: [10.244.2.0/24, 'fd00::/64']}")
            // The plaintext Secret shows that the identity provider is still configured.
            try await cluster.putEncrypted("secrets/other/a")
            try await cluster.put("secrets/other/b")
            #expect(try await Set(cluster.restoreByPrefix(to: revision).values.keys) == Set(objects.keys))
        }
    }

    @Test("A restore by prefix holds back dependents, and does not trust the endpoints that it restores itself")
    func prefix() async throws {
        try await ObjectCluster.run { cluster in
            try await cluster.put("namespaces/shop")
            try await cluster.put("services/specs/shop/hook")
            try await cluster.put("services/endpoints/shop/hook", "subsets: [{addresses: [{ip: 10.1.0.1}]}]")
            try await cluster.put("validatingwebhookconfigurations/a", "webhooks: [{\(Self.webhook)}]")
            try await cluster.put("configmaps/shop/owned", owners: ["validatingwebhookconfigurations/a"])
            try await cluster.put("configmaps/shop/going", terminating: true)
            try await cluster.put("volumeattachments/a")
            try await cluster.putEncrypted("persistentvolumes/a")
            let revision = cluster.revision
            for path in try await cluster.contents().keys { try await cluster.delete(path) }
            let (heldBack, values) = try await cluster.restoreByPrefix(to: revision)
            #expect(values.keys.sorted() == ["namespaces/shop", "services/endpoints/shop/hook", "services/specs/shop/hook"])
            #expect(heldBack["volumeattachments/a"]?.hasSuffix("(check: volume-attachment)") == true)
            #expect(heldBack["persistentvolumes/a"]?.hasSuffix("(check: encrypted-volume)") == true)
        }
    }

    @Test("Endpoints and a volume are not written without their Service and their claim")
    func companions() async throws {
        try await ObjectCluster.run { cluster in
            let (service, endpoints) = ("services/specs/shop/web", "services/endpoints/shop/web")
            let (claim, volume) = ("persistentvolumeclaims/shop/data", "persistentvolumes/disk")
            try await cluster.put(service, "spec: {clusterIPs: [10.0.0.7]}")
            try await cluster.put(endpoints)
            try await cluster.put(volume, "spec: {claimRef: {namespace: shop, name: data, uid: \(claim)}}")
            try await cluster.put(claim, "spec: {volumeName: disk}")
            try await cluster.delete(service, endpoints, claim, volume)
            try await cluster.put("services/specs/other/web", "spec: {clusterIPs: [10.0.0.7]}")
            try await cluster.put(claim, uid: "new")
            for name in ["svc/web", "pvc/data"] {
                let plan = try await cluster.recover(ObjectRequest(.undelete, name)).plan
                let own = plan.objects.filter { $0.reason?.contains("objects undo") != true }
                #expect(own.count == 2 && plan.writeCount == 0)
            }
        }
    }

    /// The check, the object, its earlier version and its current one.
    static let reverts: [[String]] = [
        [
            "crd-stored-versions", Self.zones, "spec: {versions: [{name: v1}]}, status: {storedVersions: [v1]}",
            "spec: {\(Self.twoVersions)}, status: {storedVersions: [v1, v2]}",
        ],
        [
            "volume-reclaim", "persistentvolumes/v",
            "spec: {persistentVolumeReclaimPolicy: Delete, claimRef: {namespace: shop, name: gone, uid: a}}",
            "spec: {persistentVolumeReclaimPolicy: Retain, claimRef: {namespace: shop, name: gone, uid: a}}",
        ],
        [
            "scale-down", "statefulsets/shop/a",
            "spec: {replicas: 1, persistentVolumeClaimRetentionPolicy: {whenScaled: Delete}}",
            "spec: {replicas: 3, persistentVolumeClaimRetentionPolicy: {whenScaled: Delete}}",
        ],
        ["immutable-field", "minions/a", "spec: {}", "spec: {podCIDR: 10.244.1.0/24}"],
        ["immutable-field", "pods/shop/a", "spec: {}", "spec: {nodeName: a}"],
        ["immutable-field", "pods/shop/debugged", "spec: {}", "spec: {ephemeralContainers: [{name: a}]}"],
        ["immutable-field", "leases/shop/a", "spec: {holderIdentity: a}", "spec: {holderIdentity: b}"],
        ["immutable-field", "servicecidrs/a", "spec: {cidrs: [10.0.0.0/16]}", "spec: {cidrs: [10.0.0.0/16, 'fd00::/112']}"],
        ["immutable-field", "persistentvolumes/pinned", "spec: {}", "spec: {nodeAffinity: {required: {}}}"],
        ["immutable-field", "persistentvolumes/tuned", "spec: {}", "spec: {volumeAttributesClassName: fast}"],
        ["immutable-field", "persistentvolumeclaims/shop/defaulted", "spec: {}", "spec: {storageClassName: fast}"],
        ["service-allocation", "services/specs/shop/a", "spec: {ports: [{nodePort: 30080}]}", "spec: {ports: [{port: 80}]}"],
        ["immutable-field", "configmaps/shop/a", "data: {a: old}", "data: {a: new}, immutable: true"],
        [
            "immutable-field", "persistentvolumeclaims/shop/a", "spec: {resources: {requests: {storage: 1Gi}}}",
            "spec: {resources: {requests: {storage: 2Gi}}}",
        ],
    ]

    @Test("A conflict holds a revert back", arguments: Self.reverts)
    func revert(_ row: [String]) async throws {
        try await ObjectCluster.run { cluster in
            try await cluster.put(row[1], row[2])
            var request = try Self.request(.revert, row[1], at: cluster.revision)
            try await cluster.put(row[1], row[3])
            try await cluster.put("services/specs/other/a", "spec: {ports: [{nodePort: 30080}]}")
            let before = try await cluster.contents()
            #expect(try await cluster.recover(request).plan.objects[0].reason?.hasSuffix("(check: \(row[0]))") == true)
            #expect(try await cluster.contents() == before)
            request.skippedChecks = [row[0]]
            let plan = try await cluster.recover(request).plan
            #expect(plan.writeCount == (row[0] == "volume-reclaim" ? 0 : 1))
            #expect(plan.warnings.count { $0.hasSuffix("(skipped check: \(row[0])).") } == plan.writeCount)
        }
    }

    /// The object, its earlier version and its current one. Another object of its kind equals the current one.
    static let harmlessReverts: [[String]] = [
        ["persistentvolumes/a", "spec: {csi: {driver: d, volumeHandle: h}}", "spec: {csi: {driver: d, volumeHandle: h}}"],
        ["persistentvolumes/tuned", "spec: {volumeAttributesClassName: slow}", "spec: {volumeAttributesClassName: fast}"],
        ["services/specs/shop/a", "spec: {clusterIPs: [10.0.0.7]}", "spec: {clusterIPs: [10.0.0.7]}"],
        ["minions/a", "spec: {podCIDR: 10.244.1.0/24}", "spec: {podCIDR: 10.244.1.0/24}"],
        ["minions/detached", "status: {volumesAttached: [{name: a}]}", "status: {}"],
        ["minions/mounted", "status: {}", "status: {volumesInUse: [a]}"],
        ["pods/shop/ended", "status: {phase: Running}", "status: {phase: Failed}"],
        ["jobs/shop/failed", "status: {}", "status: {conditions: [{type: Failed, status: 'True'}]}"],
        ["jobs/shop/running", "status: {succeeded: 1}", "status: {succeeded: 2}"],
        ["resourceclaims/shop/a", "status: {reservedFor: [{uid: a}]}", "status: {reservedFor: [{uid: b}]}"],
        ["minions/reordered", "status: {volumesInUse: [a, b]}", "status: {volumesInUse: [b, a]}"],
        ["pods/shop/a", "status: {phase: Pending}", "status: {phase: Running}"],
        ["jobs/shop/a", "status: {}", "status: {conditions: [{type: Suspended, status: 'True'}]}"],
    ]

    @Test("A revert that adds no conflict passes", arguments: Self.harmlessReverts)
    func harmlessRevert(_ row: [String]) async throws {
        try await ObjectCluster.run { cluster in
            try await cluster.put("servicecidrs/a", terminating: true, "spec: {cidrs: [10.0.0.0/16]}")
            try await cluster.put(row[0], row[1])
            let request = try Self.request(.revert, row[0], at: cluster.revision)
            try await cluster.put(row[0], "metadata: {labels: {changed: 'yes'}}, \(row[2])")
            try await cluster.put(row[0] + "-other", row[2])
            #expect(try await cluster.recover(request).plan.writeCount == 1)
            let (reverted, other) = (try await cluster.object(row[0]), try await cluster.object(row[0] + "-other"))
            #expect(reverted["status"] == other["status"])
        }
    }

    @Test("Every check has a test")
    func coverage() {
        let tested = Self.conflicts.map(\.check) + Self.reverts.map { $0[0] } + ["volume-attachment", "encrypted-volume"]
        #expect(Set(tested) == Set(ObjectCheck.all.map(\.name)))
    }
}
