/// What `kubectl apply` needs to have the controller run on Kubernetes, and the Helm chart with the same objects.
public enum Installation {
    /// - Parameter version: Of the program: the image is `quorate:VERSION`.
    public static func files(version: String) -> [CustomResourceDefinitions.File] {
        [self.everywhere(version), self.oneNamespace(version), self.roles]
    }

    static let origin = "# Made by `UPDATE=1 swift test --filter ManifestFileTests`.\n"

    /// For all namespaces, from one of its own.
    private static func everywhere(_ version: String) -> CustomResourceDefinitions.File {
        let namespace = """
            apiVersion: v1
            kind: Namespace
            metadata:
              name: quorate-system
              labels:
                app.kubernetes.io/name: quorate
                pod-security.kubernetes.io/enforce: restricted

            """
        let definitions = CustomResourceDefinitions.ofKubernetes.map(\.document)
        let own = "quorate-system"
        let documents =
            [namespace] + definitions + [self.account(own)] + self.clusterRights(own) + [self.viewRole, self.editRole]
            + Workload(namespace: own, image: "quorate:\(version)").documents
        let header = """
            # Quorate for all namespaces of a Kubernetes cluster:
            #   kubectl apply -f manifests/install.yaml
            \(self.origin)
            """
        return CustomResourceDefinitions.File(name: "install.yaml", text: header + documents.joined(separator: "---\n"))
    }

    /// Without rights on anything outside of one namespace.
    private static func oneNamespace(_ version: String) -> CustomResourceDefinitions.File {
        let workload = Workload(namespace: nil, image: "quorate:\(version)", arguments: Workload.ownNamespaceOnly)
        let documents = [self.account(nil)] + self.namespaceRights(nil) + workload.documents
        let once = (CustomResourceDefinitions.ofKubernetes.map(\.name) + [self.roles.name]).map { " -f manifests/\($0)" }
        let header = """
            # Quorate for the clusters of one namespace, in which it runs too. It has no rights elsewhere.
            # An administrator adds the resource types, and who may use them, once for all namespaces:
            #   kubectl apply\(once.joined())
            # and then the operator to each namespace that is to have one. It gives rights, so that takes an administrator too:
            #   kubectl create namespace NAMESPACE
            #   kubectl apply -n NAMESPACE -f manifests/namespaced.yaml
            # Commands have to know where it is:
            #   kubectl quorate get ec -n NAMESPACE --operator-namespace NAMESPACE
            # Not together with install.yaml: that operator looks after the clusters of all namespaces, these too.
            \(self.origin)
            """
        return CustomResourceDefinitions.File(name: "namespaced.yaml", text: header + documents.joined(separator: "---\n"))
    }

    /// For people, where no `install.yaml` gives them the same.
    private static var roles: CustomResourceDefinitions.File {
        let header = """
            # Who may look at a namespace, or change it, may do so with its clusters. install.yaml has these roles too.
            \(self.origin)
            """
        return CustomResourceDefinitions.File(
            name: "roles.yaml", text: header + [self.viewRole, self.editRole].joined(separator: "---\n"))
    }

    // MARK: Rights

    static func clusterRights(_ own: String) -> [String] {
        [
            self.role("ClusterRole", "quorate", nil, self.workRules + self.lookRules),
            self.binding("ClusterRoleBinding", to: "ClusterRole", "quorate", nil, account: own),
            self.role("Role", "quorate-own", own, self.ownRules),
            self.binding("RoleBinding", to: "Role", "quorate-own", own, account: own),
        ]
    }

    static func namespaceRights(_ own: String?) -> [String] {
        [
            self.role("Role", "quorate", own, self.workRules + self.ownRules),
            self.binding("RoleBinding", to: "Role", "quorate", own, account: own),
        ]
    }

    /// In each namespace with clusters.
    private static let workRules = """
        # What people ask for, and what came of it. Schedules and commands make such objects, and old ones are removed.
        - apiGroups: [quorate.dev]
          resources: [etcdclusters, etcdsnapshots, etcdrestores, etcddrills]
          verbs: [get, list, watch, create, patch, delete]
        - apiGroups: [quorate.dev]
          resources: [etcdclusters/status, etcdsnapshots/status, etcdrestores/status, etcddrills/status]
          verbs: [patch]
        # Members, their data, their names, and what holds back drains.
        - apiGroups: [""]
          resources: [pods, persistentvolumeclaims, services]
          verbs: [get, list, watch, create, patch, delete]
        - apiGroups: [policy]
          resources: [poddisruptionbudgets]
          verbs: [get, list, watch, create, patch, delete]
        # Certificates. Neither list nor watch: either would read every Secret. OpenShift asks for delete where a Secret has an
        # owner with which it goes.
        - apiGroups: [""]
          resources: [secrets]
          verbs: [get, create, patch, delete]
        - apiGroups: [""]
          resources: [events]
          verbs: [create, patch]

        """

    /// What no namespace has. Without it members run all the same.
    private static let lookRules = """
        # Cordons and lost nodes, to act sooner.
        - apiGroups: [""]
          resources: [nodes]
          verbs: [list, watch]
        # What storage classes do with volumes, to say it in time.
        - apiGroups: [storage.k8s.io]
          resources: [storageclasses]
          verbs: [list, watch]

        """

    /// Where the controller runs.
    private static let ownRules = """
        # One controller acts at a time.
        - apiGroups: [coordination.k8s.io]
          resources: [leases]
          verbs: [get, create, update]

        """

    private static func role(_ kind: String, _ name: String, _ namespace: String?, _ rules: String) -> String {
        """
        apiVersion: rbac.authorization.k8s.io/v1
        kind: \(kind)
        \(self.metadata(name, namespace))rules:
        \(rules)
        """
    }

    private static func binding(
        _ kind: String, to role: String, _ name: String, _ namespace: String?, account: String?
    ) -> String {
        """
        apiVersion: rbac.authorization.k8s.io/v1
        kind: \(kind)
        \(self.metadata(name, namespace))roleRef:
          apiGroup: rbac.authorization.k8s.io
          kind: \(role)
          name: \(name)
        subjects:
        - kind: ServiceAccount
          name: quorate\(account.map { "\n  namespace: \($0)" } ?? "")

        """
    }

    /// Kubernetes adds them to its own roles.
    static let viewRole = """
        # Who may look at a namespace may look at its clusters.
        apiVersion: rbac.authorization.k8s.io/v1
        kind: ClusterRole
        metadata:
          name: quorate-view
          labels:
            app.kubernetes.io/name: quorate
            rbac.authorization.k8s.io/aggregate-to-view: "true"
        rules:
        - apiGroups: [quorate.dev]
          resources: [etcdclusters, etcdsnapshots, etcdrestores, etcddrills]
          verbs: [get, list, watch]
        - apiGroups: [quorate.dev]
          resources: [etcdclusters/scale]
          verbs: [get]

        """

    static let editRole = """
        # Who may change a namespace may change its clusters, but not what the controller says of them.
        apiVersion: rbac.authorization.k8s.io/v1
        kind: ClusterRole
        metadata:
          name: quorate-edit
          labels:
            app.kubernetes.io/name: quorate
            rbac.authorization.k8s.io/aggregate-to-edit: "true"
        rules:
        - apiGroups: [quorate.dev]
          resources: [etcdclusters, etcdsnapshots, etcdrestores, etcddrills]
          verbs: [create, update, patch, delete, deletecollection]
        - apiGroups: [quorate.dev]
          resources: [etcdclusters/scale]
          verbs: [update, patch]

        """

    // MARK: Shared parts

    static func metadata(_ name: String, _ namespace: String?) -> String {
        """
        metadata:
          name: \(name)\(namespace.map { "\n  namespace: \($0)" } ?? "")
          labels:
            app.kubernetes.io/name: quorate

        """
    }

    static func account(_ namespace: String?) -> String {
        "apiVersion: v1\nkind: ServiceAccount\n" + self.metadata("quorate", namespace)
    }
}
