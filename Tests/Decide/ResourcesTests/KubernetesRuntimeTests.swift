import Platform
import Resources
import Testing

@Suite struct KubernetesRuntimeTests {
    /// With every field.
    static let whole: KubernetesRuntimeSpec = {
        guard let bytes = try? Repository.read("examples/kubernetes.yaml"),
            case .cluster(let cluster)? = Manifest.read(bytes, file: "kubernetes.yaml").resources.first?.resource
        else { return KubernetesRuntimeSpec() }
        return cluster.spec.runtime.kubernetes ?? KubernetesRuntimeSpec()
    }()

    private static func read(_ lines: String) -> (spec: KubernetesRuntimeSpec?, errors: [String], warnings: [String]) {
        let reading = Manifest.read(manifest("tls: {}\nruntime:\n  kubernetes:\n    \(lines)"))
        guard case .cluster(let cluster)? = reading.resources.first?.resource else {
            return (nil, reading.errors.map(\.description), reading.warnings.map(\.description))
        }
        return (cluster.spec.runtime.kubernetes, [], reading.warnings.map(\.description))
    }

    @Test func nothingMeansTheDefaults() {
        let reading = Manifest.read(manifest("tls: {}\nruntime: {kubernetes: {}}"))
        guard case .cluster(let cluster)? = reading.resources.first?.resource else {
            Issue.record("\(reading.errors)")
            return
        }
        #expect(reading.warnings == [] && cluster.spec.runtime.kubernetes == KubernetesRuntimeSpec())
        #expect(cluster.spec.runtime.kind == .pods && cluster.podSelector == "quorate.dev/cluster=orders")
        #expect(cluster.document["spec"]?["runtime"]?["process"] == nil)
    }

    @Test(arguments: [
        ("nodeName: a", "unknown field"), ("hostNetwork: true", "unknown field"),
        ("automountServiceAccountToken: true", "unknown field"),
        ("volumes: [{name: a, hostPath: {path: /srv}}]", "hostPath is not allowed"),
        ("volumes: [{name: a, projected: {sources: [{serviceAccountToken: {}}]}}]", "serviceAccountToken is not allowed"),
        ("volumes: [{name: a, persistentVolumeClaim: {claimName: data-orders-1}}]", "like a member's"),
        ("volumes: [{name: data, emptyDir: {}}]", "the operator uses"),
        ("initContainers: [{name: install-agent, image: a}]", "the operator uses"),
        ("initContainers: [{name: a, image: a}], containers: [{name: a, image: a}]", "used twice"),
        ("containers: [{image: a}]", "name is required"), ("containers: [{name: etcd, env: []}]", "use the name member"),
        ("containers: [{name: member, command: [a]}]", "command is not allowed"),
        ("containers: [{name: member, envFrom: []}]", "envFrom is not allowed"),
        ("containers: [{name: member, env: {A: b}}]", "must be a list"),
        ("containers: [{name: member, env: [{name: ETCD_DATA_DIR}]}]", "spec.options"),
        ("containers: [{name: member, env: [{name: TMPDIR}]}]", "depends on it"),
        ("volumes: [{name: a}], containers: [{name: member, volumeMounts: [{name: a, mountPath: //data/a}]}]", "overlaps"),
        ("volumes: [{name: a}], containers: [{name: member, volumeMounts: [{name: a, mountPath: /var}]}]", "overlaps"),
        ("containers: [{name: a, image: a, volumeMounts: [{name: data, mountPath: /a}]}]", "readOnly: true"),
        ("containers: [{name: a, image: a, volumeMounts: [{name: identity, readOnly: true}]}]", "a volume of the template"),
        ("containers: [{name: a, image: a, ports: [{containerPort: 2379}]}]", "the member's port client"),
        ("containers: [{name: a, image: a, ports: [{containerPort: 80, hostPort: 80}]}]", "hostPort is not allowed"),
        ("containers: [{name: a, image: a, livenessProbe: {tcpSocket: {host: a.invalid}}}]", "must not set host"),
        ("containers: [{name: a, image: a, securityContext: {privileged: true}}]", "must be false"),
        ("containers: [{name: a, image: a, securityContext: {capabilities: {add: [CHOWN]}}}]", "only NET_BIND_SERVICE"),
    ])
    func templatesAreRestricted(spec: String, message: String) {
        let errors = Self.read("podTemplate: {spec: {\(spec)}}").errors
        #expect(errors.count == 1 && errors[0].contains(message), "\(errors)")
    }

    @Test func partsAreAsInPods() {
        #expect(Self.whole.resources?.json == #"{"limits":{"memory":"2Gi"},"requests":{"cpu":"500m","memory":"1Gi"}}"#)
        #expect(Self.whole.imagePullSecrets?.json == #"[{"name":"registry"}]"#)
        // Kubernetes sorts keys: that is no change.
        let first = Self.read("tolerations: [{key: a, effect: NoSchedule}]")
        let second = Self.read("tolerations: [{effect: NoSchedule, key: a}]")
        #expect(first.spec != nil && first.spec == second.spec)
        #expect(Self.read("resources: {requests: {cpu: 0.5}}").spec == Self.read("resources: {requests: {cpu: '0.5'}}").spec)
    }

    @Test(arguments: [
        ("resources: {requests: {cpu: 2}, limits: {cpu: 500m}}", "requests 2 of cpu, which is more than its limit, 500m"),
        ("resources: {requests: {memory: 1GB}}", "must be an amount such as 500m, 2 or 10Gi"),
        ("tolerations: [{operator: equal}]", "must be Equal or Exists; did you mean Equal?"),
        ("tolerations: [{efect: NoSchedule}]", "did you mean effect?"),
        ("topologySpreadConstraints: [{maxSkew: 1, whenUnsatisfiable: DoNotSchedule}]", "[0].topologyKey: required"),
        ("storage: {size: 10}", "must be 64Mi or more"),
        ("additionalMetadata: {labels: {quorate.dev/role: voter}}", "is reserved"),
        ("additionalMetadata: {annotations: {volume.kubernetes.io/selected-node: a}}", "is reserved"),
        ("imagePullSecrets: [registry]", "must be a mapping"),
        ("clientService: {type: loadbalancer}", "did you mean LoadBalancer?"),
        ("clientService: {nodePort: 32379}", "requires type: NodePort or LoadBalancer"),
        ("clientService: {type: NodePort, loadBalancerSourceRanges: [10.0.0.0/8]}", "requires type: LoadBalancer"),
        ("clientService: {type: LoadBalancer, loadBalancerSourceRanges: [10.0.0.0/33]}", "must be a CIDR range"),
    ])
    func errorsHelp(lines: String, message: String) {
        let errors = Self.read(lines).errors
        #expect(errors.count == 1 && errors[0].contains(message), "\(errors)")
    }

    @Test func whatCannotBeMeantIsTold() {
        let warnings = Self.read("resources: {limits: {memory: 512m}}").warnings
        #expect(warnings.count == 1 && warnings[0].contains("did you mean 512Mi?"), "\(warnings)")
        #expect(Self.read("storage: {size: 3Gi}").warnings.first?.contains("PVCs of 3Gi are too small") == true)
        #expect(Manifest.read(manifest("runtime: {kubernetes: {}}")).warnings.isEmpty)
        let kept = Manifest.read(manifest("tls: {}\nruntime: {kubernetes: {}}\nbackup: {}")).warnings
        #expect(kept.count == 1 && kept[0].description.contains("prefer a bucket"))
    }

    @Test func podsAreTheDefaultOnKubernetes() {
        var runtime = RuntimeSpec()
        runtime.complete(from: nil)
        #expect(runtime.kind == .processes)
        runtime.completeOnKubernetes()
        #expect(runtime.kubernetes == KubernetesRuntimeSpec())
        var (hosts, again) = (RuntimeSpec(), RuntimeSpec())
        hosts.hosts = HostsSpec()
        hosts.completeOnKubernetes()
        #expect(hosts.kind == .hosts)
        again.complete(from: runtime)
        #expect(again == runtime)
    }
}
