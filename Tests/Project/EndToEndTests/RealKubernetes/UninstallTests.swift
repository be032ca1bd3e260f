internal import TestSupport
internal import Testing

extension EndToEnd {
    /// Uninstalls and reinstalls the operator's objects in a real kube-apiserver. No operator runs.
    @Suite("Uninstalling the operator")
    struct UninstallTests {
        @Test(
            "No way to uninstall deletes a cluster, a backup, a key or the members' NetworkPolicy",
            .enabled(if: ProtectedKubernetes.isAvailable, "\(KubernetesPrograms.requirement)"),
            .enabled(if: Repository.tool("helm") != nil, "helm is not installed"))
        func uninstall() async throws {
            let helm = try #require(Repository.tool("helm"))
            let etcd = try await EtcdProcess.start(EtcdBinary.find(.v35))
            // Without controllers, whatever is deleted is either gone or has a deletionTimestamp.
            let controlPlane = try await KubernetesControlPlane(
                etcdURLs: [etcd.clientURL], environment: ["MANIFESTS=\(Repository.path("manifests"))"], runsControllers: false)
            defer { withExtendedLifetime((etcd, controlPlane)) {} }
            try await controlPlane.run("ln -s '\(helm)' bin/helm; cp -r \"$MANIFESTS\" manifests")
            for script in [Self.manifests, Self.overlay, Self.chart] { try await controlPlane.run(Self.functions + script) }
        }

        private static let functions = #"""
            fail() { echo "$*" >&2; exit 1; }
            kept() {
                deleted=$(kubectl get "$@" -o 'jsonpath={.metadata.deletionTimestamp}') && [ -z "$deleted" ] || fail "deleted: $*"
            }
            all_kept() {
                kept crd etcdclusters.quorate.dev; kept -n shop ec orders; kept clusterrole quorate-edit
                kept namespace "$1"; kept -n "$1" pvc quorate-backups
                [ -z "$(kubectl -n "$1" get deployments -o name)" ] || fail "the operator is still installed"
            }

            """#

        private static let manifests = #"""
            kubectl apply -f manifests/setup/setup.yaml -f manifests/install.yaml
            kubectl wait --for=condition=Established crd/etcdclusters.quorate.dev
            kubectl create namespace shop
            echo '{apiVersion: quorate.dev/v1alpha1, kind: EtcdCluster, metadata: {name: orders}, spec: {}}' >cluster.yaml
            (echo ---; cat cluster.yaml) | kubectl -n shop apply -f -
            kubectl delete -f manifests/install.yaml
            all_kept quorate-system
            kubectl apply -k manifests
            kubectl delete -k manifests
            all_kept quorate-system
            kubectl -n shop apply -f manifests/setup/volume.yaml -f manifests/namespaced.yaml
            kubectl -n shop delete -f manifests/namespaced.yaml
            all_kept shop
            """#

        /// The operator keeps the volume that an overlay has renamed, with one base or both.
        private static let overlay = #"""
            mkdir overlay
            for bases in ../manifests '../manifests, ../manifests/setup'; do
                printf 'namePrefix: my-\nnamespace: mine\nresources: [%s]\n' "$bases" >overlay/kustomization.yaml
                kubectl kustomize overlay >rendered
                grep -q 'claimName: my-quorate-backups' rendered || fail "another volume with $bases"
            done
            [ "$(grep -c '^kind: PersistentVolumeClaim' rendered)" = 1 ] || fail "the reference is in the output"
            """#

        private static let chart = #"""
            values='crds.install=false,networkPolicy.enabled=true,networkPolicy.memberNamespaces={shop}'
            release() { helm upgrade --install q manifests/chart -n chart --create-namespace --set "$values" "$@" >notes; }
            admits() {
                from=$(kubectl -n shop get networkpolicy "$1" -o 'jsonpath={.spec.ingress[0].from}')
                [ "$from" = "$2" ] || fail "$1 admits $from, and not $2"
            }
            release
            grep 'admit every source' notes
            helm uninstall q -n chart
            all_kept chart
            kept -n shop networkpolicy quorate-earlier-clusters
            admits quorate-earlier-clusters ''
            admits quorate-members '[{"podSelector":{}}]'
            release --set 'networkPolicy.clients[0].podSelector.matchLabels.app=web'
            admits quorate-earlier-clusters '[{"podSelector":{"matchLabels":{"app":"web"}}}]'
            admits quorate-members '[{"podSelector":{"matchLabels":{"app":"web"}}}]'
            """#
    }
}
