internal import Platform
internal import TestSupport
internal import Testing

/// The steps of `RealKubernetesTests`. Each starts in an empty namespace.
struct ObjectRecoveryStory {
    let cluster: ProtectedKubernetes

    private static let container = ".spec.template.spec.containers[0]"
    private static let database = """
        apiVersion: example.com/v1
        kind: Database
        metadata: {name: shop}
        spec: {connections: 100, users: [{name: app, role: writer}]}
        """
    private static let statefulSet = """
        apiVersion: apps/v1
        kind: StatefulSet
        metadata: {name: queue}
        spec:
          podManagementPolicy: Parallel
          persistentVolumeClaimRetentionPolicy: {whenScaled: Delete, whenDeleted: Delete}
          selector: {matchLabels: {app: queue}}
          template: {metadata: {labels: {app: queue}}, spec: {containers: [{name: queue, image: good}]}}
          volumeClaimTemplates:
          - {metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}
        """

    private static func deployment(image: String = "good", variables: [String] = ["DATABASE", "MODE"]) -> String {
        let env = variables.map { "{name: \($0), value: set}" }.joined(separator: ", ")
        return """
            apiVersion: apps/v1
            kind: Deployment
            metadata: {name: web}
            spec:
              selector: {matchLabels: {app: web}}
              template: {metadata: {labels: {app: web}}, spec: {containers: [{name: web, image: \(image), env: [\(env)]}]}}
            """
    }

    // MARK: Edits

    /// Scaling this StatefulSet back down would make Kubernetes delete two PersistentVolumeClaims.
    func keepLaterScaling() async throws {
        try await self.cluster.kubectl("create -f -", input: Self.statefulSet)
        try await self.cluster.wait("pvc", ".items[*].metadata.name", is: "data-queue-0")
        let period = try await self.cluster.period { try await self.cluster.kubectl("set image sts/queue queue=bad") }
        try await self.autoscale("sts/queue", to: 3)
        try await self.cluster.wait("pvc", ".items[*].metadata.name", is: "data-queue-0 data-queue-1 data-queue-2")
        // The autoscaler would otherwise hide a scale-down.
        try await self.cluster.kubectl("delete hpa/queue")
        let claims = try await self.cluster.get("pvc", ".items[*].metadata.uid")

        try await self.cluster.undo(period)
        try await self.waitForController(of: "sts/queue")
        try await self.expect("sts/queue", "\(Self.container).image", is: "good")
        try await self.expect("sts/queue", ".spec.replicas", is: "3")
        try await self.expect("pvc", ".items[*].metadata.uid", is: claims)
    }

    /// Removing a field adds no managedFields entry, so the autoscaler is the only visible writer in this period.
    func restoreRemovedField() async throws {
        try await self.cluster.kubectl("create -f -", input: Self.deployment())
        let period = try await self.cluster.period {
            try await self.cluster.kubectl("set env deploy/web DATABASE-")
            try await self.autoscale("deploy/web", to: 2)
        }
        try await self.cluster.undo("deployments \(period)")
        try await self.expect("deploy/web", "\(Self.container).env[*].name", is: "DATABASE MODE")
        try await self.expect("deploy/web", ".spec.replicas", is: "2")
        try await self.waitForController(of: "deploy/web")
    }

    /// Many operators act only while the generation differs from the one in their status.
    func raiseGeneration() async throws {
        func reconcile(_ generation: Int) async throws {
            try await self.patch("database/shop --subresource status", "status: {observedGeneration: \(generation)}")
        }
        let state = ".spec.connections} {.metadata.generation} {.status.observedGeneration"
        try await self.cluster.kubectl("create -f -", input: Self.database)
        try await reconcile(1)
        let period = try await self.cluster.period {
            try await self.patch("database/shop", "spec: {connections: 0}")
            try await reconcile(2)
        }
        let edited = try await self.cluster.revision()
        try await self.cluster.undo(period)
        try await self.expect("database/shop", state, is: "100 3 2")

        try await reconcile(3)
        try await self.cluster.objects(
            "revert databases/shop -n \(self.cluster.namespace) --to-revision \(edited) --approve --settle 1s")
        try await self.expect("database/shop", state, is: "0 4 3")
    }

    func applyPatches() async throws {
        try await self.cluster.kubectl("create -f -", input: "\(Self.deployment())\n---\n\(Self.database)")
        try await self.cluster.kubectl("create configmap settings --from-literal \"motd=it's \\$5\"")
        try await self.cluster.kubectl("create secret generic db --from-literal password=good")
        let password = try await self.cluster.get("secret/db", ".data.password")
        let before = try await self.cluster.revision()
        let period = try await self.cluster.period {
            try await self.cluster.kubectl("replace -f -", input: Self.deployment(image: "bad", variables: ["MODE", "DEBUG"]))
            try await self.patch("database/shop", "spec: {connections: null, users: [{name: app, role: admin}]}")
            try await self.patch("configmap/settings", "{metadata: {labels: {example.com/tier: test}}, data: null}")
            try await self.patch("secret/db", "stringData: {password: bad}")
        }
        try await self.cluster.kubectl("set env deploy/web LATER=set")
        try await self.waitForController(of: "deploy/web")

        let script = try await self.cluster.objects("undo \(period) -o patch --show-secrets")
        try await self.expect("deploy/web", "\(Self.container).image", is: "bad")
        try await self.cluster.controlPlane.run(script)
        try await self.expect("deploy/web", "\(Self.container).image", is: "good")
        try await self.expect("deploy/web", "\(Self.container).env[*].name", is: "DATABASE MODE LATER")
        try await self.expect("database/shop", ".spec.connections} {.spec.users[*].role", is: "100 writer")
        try await self.expect("configmap/settings", ".metadata.labels}{.data.motd", is: "it's $5")
        try await self.expect("secret/db", ".data.password", is: password)

        try await self.waitForController(of: "deploy/web")
        let revert = "revert deploy/web -n \(self.cluster.namespace) --to-revision \(before) -o patch"
        try await self.cluster.controlPlane.run(try await self.cluster.objects(revert))
        try await self.expect("deploy/web", "\(Self.container).env[*].name", is: "DATABASE MODE")
    }

    /// The API server silently drops managedFields that it cannot decode, and a deployment from Git depends on them.
    func applyAfterUndo() async throws {
        let apply = "apply --server-side --field-manager git -f -"
        try await self.cluster.kubectl(apply, input: Self.deployment())
        let period = try await self.cluster.period {
            try await self.cluster.kubectl(apply, input: Self.deployment(image: "bad", variables: ["MODE", "DEBUG"]))
        }
        try await self.cluster.undo(period)
        try await self.expect("deploy/web", "\(Self.container).env[*].name", is: "DATABASE MODE")

        // The reverted commit applies without a conflict, and causes no rollout.
        let generation = try await self.cluster.get("deploy/web", ".metadata.generation")
        try await self.cluster.kubectl(apply, input: Self.deployment())
        try await self.expect("deploy/web", ".metadata.generation", is: generation)
        let managers = try await self.cluster.get("deploy/web", ".metadata.managedFields[*].manager")
        #expect(!managers.contains("before-first-apply"), "\(managers)")

        // The next commit changes one undone field and removes the other.
        try await self.cluster.kubectl(apply, input: Self.deployment(image: "next", variables: ["MODE"]))
        try await self.expect("deploy/web", "\(Self.container).image} {\(Self.container).env[*].name", is: "next MODE")
    }

    func removeCreatedAndUndoTheUndo() async throws {
        let policy = """
            apiVersion: networking.k8s.io/v1
            kind: NetworkPolicy
            metadata: {name: deny-all}
            spec: {podSelector: {}, policyTypes: [Ingress]}
            """
        try await self.cluster.kubectl("apply -f -", input: "\(Self.deployment())\n---\n\(Self.database)")
        try await self.cluster.wait("deploy/web", ".status.replicas", is: "1")
        let period = try await self.cluster.period {
            try await self.cluster.kubectl("apply -f -", input: "\(Self.deployment(image: "bad"))\n---\n\(policy)")
            try await self.cluster.kubectl("delete database/shop")
        }
        let result = try await self.cluster.undo("\(period) --remove-created").result
        try await self.expect("networkpolicies,databases", ".items[*].metadata.name", is: "shop")
        try await self.expect("deploy/web", "\(Self.container).image", is: "good")

        try await self.cluster.kubectl("label deploy/web later=kept")
        let record = try #require(result["record"]?.string, "\(result.yaml())")
        try await self.cluster.undo("--record \(record)")
        try await self.expect("networkpolicies,databases", ".items[*].metadata.name", is: "deny-all")
        try await self.expect("deploy/web", "\(Self.container).image} {.metadata.labels.later", is: "bad kept")
    }

    // MARK: Deletions

    func restoreLastVersion() async throws {
        try await self.cluster.kubectl("create secret generic db --from-literal password=leaked")
        try await self.cluster.kubectl("label secret/db team=payments")
        var rotated = ""
        let period = try await self.cluster.period {
            try await self.patch("secret/db", "stringData: {password: rotated}")
            rotated = try await self.cluster.get("secret/db", ".data.password")
            try await self.cluster.kubectl("delete secret -l team=payments")
        }
        try await self.cluster.undo("--deleted -l team=payments \(period)")
        try await self.expect("secret/db", ".data.password", is: rotated)
    }

    /// Operators such as CloudNativePG do not start without their webhook configuration, so it cannot wait for their pods.
    func restoreWebhookWithItsOperator() async throws {
        // The rule matches no existing resource, so the API server never calls the webhook.
        let manifests = """
            \(Self.deployment())
            ---
            {apiVersion: v1, kind: Service, metadata: {name: web}, spec: {ports: [{port: 443}], selector: {app: web}}}
            ---
            apiVersion: admissionregistration.k8s.io/v1
            kind: MutatingWebhookConfiguration
            metadata: {name: operator}
            webhooks:
            - name: queues.example.com
              admissionReviewVersions: [v1]
              sideEffects: None
              clientConfig: {service: {name: web, namespace: \(self.cluster.namespace)}}
              rules: [{apiGroups: [example.com], apiVersions: [v1], operations: [CREATE], resources: [queues]}]
            """
        try await self.cluster.kubectl("create -f -", input: manifests)
        try await self.cluster.wait("deploy/web", ".status.replicas", is: "1")
        let period = try await self.cluster.period(inAllNamespaces: true) {
            try await self.cluster.kubectl("delete -f -", input: manifests)
            try await self.cluster.wait("pods", ".items[*].metadata.name", is: "")
        }
        try await self.cluster.undo("--deleted \(period)")
        try await self.expect("deploy,svc,mutatingwebhookconfigurations", ".items[*].metadata.name", is: "web web operator")
        try await self.cluster.wait("pods", ".items[*].status.phase", is: "Pending")
    }

    /// Applies the export of a namespace after the namespace was deleted.
    func applyExport() async throws {
        let volume = """
            apiVersion: v1
            kind: PersistentVolume
            metadata: {name: disk}
            spec:
              accessModes: [ReadWriteOnce]
              capacity: {storage: 1Gi}
              csi: {driver: example.com, volumeHandle: disk}
              claimRef: {namespace: \(self.cluster.namespace), name: data-queue-0}
            """
        let token = """
            apiVersion: v1
            kind: Secret
            type: kubernetes.io/service-account-token
            metadata: {name: deployer, annotations: {kubernetes.io/service-account.name: deployer}}
            """
        try await self.cluster.kubectl("create serviceaccount deployer")
        try await self.cluster.kubectl("create -f -", input: [volume, token, Self.statefulSet].joined(separator: "\n---\n"))
        try await self.completeJob("migration")
        try await self.cluster.wait("pvc/data-queue-0", ".status.phase", is: "Bound")
        let oldToken = try await self.issuedToken()
        let revision = try await self.cluster.revision()
        try await self.cluster.kubectl("delete namespace \(self.cluster.namespace)")

        let export = try await self.cluster.objects(
            "export -n \(self.cluster.namespace) --at-revision \(revision) --for-apply --show-secrets")
        let applied = try await self.cluster.kubectl("apply -f - -o name", input: export).split(separator: "\n")
        try await self.expect("jobs", ".items[*].metadata.name", is: "")
        try await self.expect("pvc/data-queue-0", ".spec.volumeName", is: "disk")
        // The token controller deletes a Secret whose ServiceAccount is missing or has another UID.
        try #require(applied.filter { $0.hasSuffix("/deployer") } == ["serviceaccount/deployer", "secret/deployer"])
        #expect(try await self.issuedToken() != oldToken)

        // The export's note asks for this.
        try await self.patch("pv/disk", "spec: {claimRef: {uid: null}}")
        try await self.cluster.wait("pvc/data-queue-0", ".status.phase", is: "Bound")
    }

    // MARK: Support

    private func expect(
        _ object: String, _ path: String, is expected: String, sourceLocation: SourceLocation = #_sourceLocation
    ) async throws {
        let actual = try await self.cluster.get(object, path)
        #expect(actual == expected, "\(object) in the step \(self.cluster.namespace)", sourceLocation: sourceLocation)
    }

    private func patch(_ object: String, _ yaml: String) async throws {
        try await self.cluster.kubectl("patch \(object) --type merge --patch-file /dev/stdin", input: "---\n\(yaml)")
    }

    /// Without metrics, a HorizontalPodAutoscaler still raises the replicas to its minimum.
    private func autoscale(_ object: String, to replicas: Int) async throws {
        try await self.cluster.kubectl("autoscale \(object) --min \(replicas) --max 5")
        try await self.cluster.wait(object, ".spec.replicas", is: "\(replicas)")
    }

    private func waitForController(of object: String) async throws {
        try await poll(every: .milliseconds(500), "the controller observes the generation of \(object)") {
            let values = try await self.cluster.get(object, ".metadata.generation} {.status.observedGeneration")
                .split(separator: " ")
            return values.count == 2 && values[0] == values[1] ? () : nil
        }
    }

    private func issuedToken() async throws -> String {
        try await poll(every: .milliseconds(500), "the token controller fills secret/deployer") {
            let token = try await self.cluster.get("secret/deployer", ".data.token")
            return token.isEmpty ? nil : token
        }
    }

    /// Creates a Job, and reports the success of its pod as a kubelet would.
    private func completeJob(_ name: String) async throws {
        try await self.cluster.kubectl("create job \(name) --image \(name)")
        try await self.cluster.wait("job/\(name)", ".status.active", is: "1")
        let pod = try await self.cluster.get("pods -l job-name=\(name)", ".items[0].metadata.name")
        try await self.patch("pod/\(pod) --subresource status", "status: {phase: Succeeded}")
        try await self.cluster.wait("job/\(name)", ".status.conditions[?(@.type==\"Complete\")].status", is: "True")
    }
}
