import Platform
import TestSupport
import Testing

@testable import KubernetesOperator

@Suite("The Helm chart's values", .enabled(if: Repository.tool("helm") != nil, "helm is not installed"))
struct ChartTests {
    private static let policy = ["networkPolicy.enabled=true", "networkPolicy.memberNamespaces={shop}"]
    private static let client = "networkPolicy.clients[0].podSelector.matchLabels.app=web"

    private func helm(_ values: [String], in namespace: String = "a") async throws -> Command.Output {
        let settings = (["crds.install=false"] + values).flatMap { ["--set", $0] }
        return try await Command.run(
            try #require(Repository.tool("helm")),
            ["template", "q", Repository.path("manifests/chart"), "-n", namespace] + settings)
    }

    private func render(_ values: [String], in namespace: String = "a") async throws -> [Node] {
        let output = try await self.helm(values, in: namespace)
        try #require(output.status == 0, "\(output.text)")
        return Node.read(yaml: Array(output.text.utf8)).compactMap(\.root).filter { $0["kind"] != nil }
    }

    @Test func valuesReachThePod() async throws {
        let objects = try await self.render([
            "serviceAccount.annotations.role=r", "podAnnotations.a=b", "podLabels.c=d", "extraArgs={--image=q}",
            "extraEnv[0].name=x", "extraEnvFrom[0].secretRef.name=x", "extraVolumes[0].name=x",
            "extraVolumeMounts[0].name=x,extraVolumeMounts[0].mountPath=/x",
        ])
        #expect(objects.first { $0["kind"] == "ServiceAccount" }?["metadata"]?["annotations"]?["role"] == "r")
        let pod = try #require(objects.first { $0["kind"] == "Deployment" }?["spec"]?["template"])
        let container = try #require(pod["spec"]?["containers"]?[0])
        #expect(pod["metadata"]?["annotations"]?["a"] == "b")
        #expect(pod["metadata"]?["labels"]?["c"] == "d")
        #expect(container["args"]?.sequence?.last == "--image=q")
        #expect(container["envFrom"]?.sequence?.count == 1)
        for list in [container["env"], container["volumeMounts"], pod["spec"]?["volumes"]] {
            #expect(list?.sequence?.dropFirst().last?["name"] == "x")
        }
    }

    @Test("The client port admits the named clients, or else the cluster's own namespace", arguments: [true, false])
    func clientPort(hasClients: Bool) async throws {
        let objects = try await self.render(Self.policy + (hasClients ? [Self.client] : []))
        let rules = objects.filter { $0["metadata"]?["name"] != "quorate-earlier-clusters" }
            .flatMap { $0["spec"]?["ingress"]?.sequence ?? [] }
            .filter { rule in (rule["ports"]?.sequence ?? []).contains { $0["port"]?.int == 2379 } }
        #expect(rules.count == 3, "clients, members and the operator")
        #expect(rules.allSatisfy { $0["from"]?.sequence?.count == 1 })
        let clients = try #require(rules.first?["from"]?[0])
        #expect(clients.mapping?.entries.map(\.key) == ["podSelector"])
        #expect(clients["podSelector"]?.mapping?.entries.isEmpty == !hasClients)
    }

    @Test("Pods without the label of a new cluster admit every client, until clients are named", arguments: [true, false])
    func earlierClusters(hasClients: Bool) async throws {
        let objects = try await self.render(Self.policy + (hasClients ? [Self.client] : []))
        let policy = try #require(objects.first { $0["metadata"]?["name"] == "quorate-earlier-clusters" }?["spec"])
        let expression = try #require(policy["podSelector"]?["matchExpressions"]?[0])
        #expect(expression["key"]?.string == PodLabels.clients && expression["operator"] == "DoesNotExist")
        let rules = try #require(policy["ingress"]?.sequence)
        #expect(rules.map { $0["ports"]?.sequence?.map { $0["port"]?.int } } == [[2379]])
        #expect((rules.first?["from"] != nil) == hasClients)
    }

    @Test(
        "An upgrade stops every operator first only if a volume requires that",
        arguments: [
            ([], nil), (["backupVolume.enabled=false"], 0), (["backupVolume.enabled=false", "replicas=2"], 1),
            (["backupVolume.accessMode=ReadWriteMany"], 0),
            (["backupVolume.enabled=false", "extraVolumes[0].name=x,extraVolumes[0].persistentVolumeClaim.claimName=x"], nil),
        ] as [([String], Int?)])
    func strategy(values: [String], maxUnavailable: Int?) async throws {
        let strategy = try await self.render(values).first { $0["kind"] == "Deployment" }?["spec"]?["strategy"]
        #expect(strategy?["type"]?.string == (maxUnavailable == nil ? "Recreate" : "RollingUpdate"))
        #expect(strategy?["rollingUpdate"]?["maxUnavailable"]?.int.map { Int($0) } == maxUnavailable)
    }

    @Test func workersAndRequestRateBecomeFlags() async throws {
        let deployment = try await self.render(["workers=16", "kubeAPIQPS=80"]).first { $0["kind"] == "Deployment" }
        let arguments = try #require(deployment?["spec"]?["template"]?["spec"]?["containers"]?[0]?["args"]?.sequence)
        #expect(arguments.suffix(2).compactMap(\.string) == ["--workers=16", "--kube-api-qps=80"])
    }

    @Test func diskQuotaBecomesFlags() async throws {
        func flags(_ values: [String]) async throws -> [String] {
            let deployment = try await self.render(values).first { $0["kind"] == "Deployment" }
            let arguments = try #require(deployment?["spec"]?["template"]?["spec"]?["containers"]?[0]?["args"]?.sequence)
            return arguments.compactMap(\.string).filter { $0.hasPrefix("--disk-quota") }
        }
        let given = try await flags(["diskQuota.size=8Gi", "diskQuota.namespacePercent=25"])
        #expect(given == ["--disk-quota=8Gi", "--disk-quota-percent=25"])
        // The values of an older release, which `helm upgrade --reuse-values` keeps, lack it.
        #expect(try await flags(["diskQuota=null"]) == [])
    }

    @Test("Argo CD and Flux keep what Helm keeps")
    func pruning() async throws {
        var kept: [String?] = []
        for object in try await self.render(["crds.install=true"] + Self.policy) {
            let annotations = object["metadata"]?["annotations"]
            let isKept = annotations?["helm.sh/resource-policy"] == "keep"
            #expect((annotations?["argocd.argoproj.io/sync-options"] == "Prune=false,Delete=false") == isKept)
            #expect((annotations?["kustomize.toolkit.fluxcd.io/prune"] == "disabled") == isKept)
            if isKept { kept.append(object["kind"]?.string) }
        }
        #expect(kept.count { $0 == "CustomResourceDefinition" } == 4 && kept.contains("PersistentVolumeClaim"))
        #expect(kept.count { $0 == "NetworkPolicy" } == 2, "the members', and not the operator's")
    }

    @Test func eachWatchedNamespaceHasOneBinding() async throws {
        let bindings = try await self.render(["watchNamespaces={shop,no,shop}"]).filter { $0["kind"] == "RoleBinding" }
        let namespaces = bindings.compactMap { $0["metadata"]?["namespace"]?.string }
        #expect(namespaces.sorted() == ["a", "no", "shop"])
    }

    @Test func releasesShareNoObject() async throws {
        var names: [[String?]] = []
        for namespace in ["quorate-system", "view"] {
            let values = ["watchNamespaces={\(namespace)-apps}", "crds.install=\(names.isEmpty)"]
            for object in try await self.render(values, in: namespace) {
                names.append(
                    [object["kind"], object["metadata"]?["namespace"], object["metadata"]?["name"]].map { $0?.string })
            }
        }
        #expect(Set(names).count == names.count)
    }

    /// Kubernetes would drop the field of the second, and the empty selector would admit every pod.
    @Test(arguments: ["networkPolicy.enable=true", "networkPolicy.clients[0].podSelector.app=web", "workers=0"])
    func mistakesAreRefused(value: String) async throws {
        let output = try await self.helm([value])
        #expect(output.status != 0 && output.text.contains("schema"))
    }
}
