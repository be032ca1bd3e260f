internal import TestSupport
internal import Testing

extension EndToEnd {
    /// Installs the chart with Helm into a real kube-apiserver. There is no kubelet, so the operator runs as a process, with
    /// the Deployment's flags and a token of its service account.
    @Suite("The chart on real Kubernetes")
    struct ChartInstallationTests {
        @Test(
            "The operator works with the chart's permissions, and has no others",
            .enabled(if: ProtectedKubernetes.isAvailable, "\(KubernetesPrograms.requirement)"),
            .enabled(if: Repository.tool("helm") != nil, "helm is not installed"))
        func installation() async throws {
            let helm = try #require(Repository.tool("helm"))
            let etcd = try await EtcdProcess.start(EtcdBinary.find(.v35))
            let controlPlane = try await KubernetesControlPlane(
                etcdURLs: [etcd.clientURL],
                environment: ["CHART=\(Repository.path("manifests/chart"))", "EXAMPLES=\(Repository.path("examples"))"])
            defer { withExtendedLifetime((etcd, controlPlane)) {} }
            try await controlPlane.run("ln -s '\(helm)' bin/helm")
            for script in [Self.install, Self.permissions, Self.examples] {
                try await controlPlane.run(Self.functions + script)
            }

            let flags = try await controlPlane.run(Self.prepareOperator).split(separator: "\n").map { String($0) }
            let path = controlPlane.directory.path
            let command = [
                "-i", "-C", path, "HOME=\(path)", "POD_NAME=operator", QuorateBinary.path, "run", "--kubernetes",
                "--kubeconfig=\(path)/operator.kubeconfig", "--data-dir=\(path)/data", "--listen=unix:\(path)/api",
                // The test's directory may be in /dev/shm, and tenants may not use /dev.
                "--allow-location=shop=\(path)/data/backups/shop.orders",
                "--allow-location=late=\(path)/data/backups/late.orders",
            ]
            let process = try ChildProcess("/usr/bin/env", command + flags, output: "\(path)/operator.log")
            defer { process.killAndWait() }
            do {
                for script in [Self.clusters, Self.conditions, Self.upgrade, Self.deleteNamespace, Self.uninstall] {
                    try await controlPlane.run(Self.functions + script)
                }
            } catch {
                Issue.record(error, "the operator's log output:\n\(controlPlane.directory.read("operator.log").suffix(4000))")
            }
        }

        private static let functions = #"""
            fail() { echo "$*" >&2; exit 1; }
            can() { [ "$(kubectl auth can-i --as "$@")" = yes ] || fail "forbidden: $*"; }
            cannot() { [ "$(kubectl auth can-i --as "$@")" = no ] || fail "allowed: $*"; }
            await() { kubectl wait --timeout=60s "$@"; }
            object() { printf -- '---\napiVersion: quorate.dev/v1alpha1\nkind: %s\nmetadata: {name: %s}\nspec: %s\n' "$@"; }
            operator=system:serviceaccount:quorate-system:quorate

            """#

        /// Upgrades from cluster-wide permissions. `late` is created afterwards, and `absent` never.
        private static let install = #"""
            for namespace in shop other; do kubectl create namespace $namespace; done
            for role in view edit admin; do kubectl -n shop create rolebinding $role --clusterrole $role --user $role; done
            helm install first "$CHART" -n quorate-system --create-namespace \
                --set 'watchNamespaces={absent,late,shop},clusterWideRBAC=true,workers=4,kubeAPIQPS=100'
            await --for=condition=Established crd/etcd{clusters,snapshots,restores,drills}.quorate.dev
            can $operator get secrets -n kube-system
            helm upgrade first "$CHART" -n quorate-system --reuse-values --set clusterWideRBAC=false >notes
            grep 'namespace late does not exist' notes
            kubectl create namespace late
            if helm install second "$CHART" -n second --set 'watchNamespaces={shop}' 2>refusal; then fail "releases overlap"; fi
            grep 'already manages' refusal
            helm install second "$CHART" -n second --create-namespace --set 'watchNamespaces={other}'
            """#

        private static let permissions = #"""
            cannot $operator get secrets -n other
            cannot $operator create pods -n other
            cannot $operator delete etcdclusters -n other
            cannot $operator patch etcdclusters --subresource status -n other
            cannot $operator create pods -n quorate-system
            cannot $operator list secrets -n shop
            can system:serviceaccount:second:quorate create pods -n other
            cannot system:serviceaccount:second:quorate get secrets -n shop
            can view watch etcdsnapshots -n shop
            cannot view create etcdrestores -n shop
            can edit patch etcdclusters --subresource scale -n shop
            can admin create etcddrills -n shop
            cannot admin patch etcdclusters --subresource status -n shop
            """#

        /// The API server accepts every example, except the one that sets a field for process members.
        private static let examples = #"""
            kubectl create namespace etcd-backup
            for file in "$EXAMPLES"/*.yaml; do
                case ${file##*/} in fullest.yaml) expected=refused ;; *) expected=accepted ;; esac
                if kubectl apply --dry-run=server -f "$file" >&2; then result=accepted; else result=refused; fi
                [ $result = $expected ] || fail "$file is $result"
            done
            """#

        /// Prints the flags that the chart's values added.
        private static let prepareOperator = #"""
            kubectl -n quorate-system run operator --image quorate:test >&2
            sed "s/token: \"[^\"]*\"/token: $(kubectl -n quorate-system create token quorate)/" kubeconfig >operator.kubeconfig
            kubectl -n quorate-system get deployment quorate \
                -o jsonpath='{range .spec.template.spec.containers[0].args[*]}{@}{"\n"}{end}' | grep =
            """#

        private static let clusters = #"""
            object EtcdCluster orders '{replicas: 1, tls: {}}' >cluster.yaml
            kubectl --as edit -n shop apply -f cluster.yaml
            for namespace in late other; do kubectl -n $namespace apply -f cluster.yaml; done
            if object EtcdCluster wrong '{replicas: -1}' | kubectl -n shop apply -f - 2>refusal; then fail "no validation"; fi
            grep spec.replicas refusal
            await -n quorate-system pod/operator --for=jsonpath='{.metadata.labels.quorate\.dev/leader}'=true
            await -n shop pod/orders-1 --for=create
            await --as view -n shop ec/orders --for=condition=Ready=False
            await -n shop ec/orders --for=jsonpath='{.status.observedGeneration}'=1
            """#

        /// A request that cannot succeed is not ready, for `kubectl wait` or for Helm.
        private static let conditions = #"""
            mkdir -p gate/templates
            echo '{apiVersion: v2, name: gate, version: 1.0.0}' >gate/Chart.yaml
            object EtcdSnapshot gate '{clusterRef: missing}' >gate/templates/snapshot.yaml
            if helm install gate ./gate -n shop --wait --timeout 2s; then fail "Helm took the snapshot for ready"; fi
            {
                object EtcdRestore gate '{clusterRef: missing}'
                object EtcdDrill gate '{clusterRef: missing, steps: [scale-up]}'
            } | kubectl --as edit -n shop apply -f -
            await -n shop etcd{snapshot,restore,drill}/gate --for=jsonpath='{.status.observedGeneration}'=1
            await -n shop etcd{snapshot,restore,drill}/gate --for=condition=Ready=False
            await -n shop es/gate --for=jsonpath='{.status.conditions[?(@.type=="Ready")].reason}'=ClusterNotFound
            """#

        /// The running operator starts to manage a namespace when it gets its RoleBinding.
        private static let upgrade = #"""
            grep 'namespace late is not managed' operator.log
            helm upgrade first "$CHART" -n quorate-system --reuse-values
            await -n late ec/orders --for=jsonpath='{.status.observedGeneration}'=1
            [ -z "$(kubectl -n other get pods,pvc -o name)" ] || fail "the operator manages another release's namespace"
            if grep 'forbidden: User' operator.log | grep -vwE 'late|absent' >&2; then fail "a permission is missing"; fi
            """#

        /// Deletes in the order of the namespace controller: the RoleBinding before the cluster.
        private static let deleteNamespace = #"""
            kubectl -n late patch ec orders --type merge -p '{"spec":{"deletionPolicy":"Delete"}}'
            await -n late ec/orders --for=jsonpath='{.metadata.finalizers[0]}'=quorate.dev/members
            kubectl -n late delete rolebindings --all
            kubectl delete namespace late --wait=false
            kubectl -n late delete ec orders --ignore-not-found --timeout=60s
            """#

        /// The other release's tenants still need the CRDs and the roles.
        private static let uninstall = #"""
            helm uninstall first -n quorate-system
            kubectl get clusterrole quorate-view quorate-edit
            kubectl --as view -n shop get ec orders
            cannot $operator get secrets -n shop
            """#
    }
}
