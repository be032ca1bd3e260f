extension Installation {
    /// The generated files of the Helm chart. With the default values it renders the objects of `setup.yaml` and
    /// `install.yaml`, except the namespace.
    static func chartFiles(version: String) -> [CustomResourceDefinitions.File] {
        let description = """
            apiVersion: v2
            name: quorate
            description: An operator for etcd clusters, with backups, point-in-time restore and drills
            type: application
            version: \(version)
            appVersion: "\(version)"

            """
        let files = [
            ("Chart.yaml", description), ("templates/crds.yaml", self.chartDefinitions),
            ("templates/operator.yaml", self.chartOperator),
        ]
        return files.map { CustomResourceDefinitions.File(name: "chart/\($0)", text: self.origin + $1) }
    }

    private static let releaseNamespace = "{{ .Release.Namespace }}"
    /// Whether the operator manages its own namespace alone, and needs no rights elsewhere.
    private static let isNamespaced = "eq (join \",\" .Values.watchNamespaces) .Release.Namespace"

    /// One operator keeps running until a new one is ready. With a second replica, no extra node is needed for that.
    private static let rollingUpdate = """
            type: RollingUpdate
            rollingUpdate:
              maxSurge: 1
              maxUnavailable: {{ if gt (int .Values.replicas) 1 }}1{{ else }}0{{ end }}

        """

    private static func when(_ condition: String, _ lines: String, otherwise: String = "") -> String {
        "{{- if \(condition) }}\n\(lines)\(otherwise.isEmpty ? "" : "{{- else }}\n\(otherwise)"){{- end }}\n"
    }

    /// A field that is there if its value is not empty.
    private static func optional(_ field: String, from value: String, indent: Int) -> String {
        "{{- with .Values.\(value) }}\n\(String(repeating: " ", count: indent))\(field): {{ toJson . }}\n{{- end }}\n"
    }

    /// Appends a value's entries to the list or mapping that precedes it.
    private static func appending(_ value: String, indent: Int) -> String {
        "{{- with .Values.\(value) }}\n{{- toYaml . | nindent \(indent) }}\n{{- end }}\n"
    }

    private static func each(_ value: String, flag: String) -> String {
        "{{- range .Values.\(value) }}\n        - {{ printf \"\(flag)=%s\" . | quote }}\n{{- end }}\n"
    }

    /// A flag that is given if its value is set.
    private static func argument(_ value: String, flag: String) -> String {
        "{{- with .Values.\(value) }}\n        - \(flag)={{ int . }}\n{{- end }}\n"
    }

    /// `helm uninstall` must delete neither the clusters nor their backups.
    /// - Parameter document: An object that is protected from pruning.
    private static func kept(_ document: String) -> String {
        let annotations = "\nmetadata:\n  annotations:\n"
        return document.replacing(annotations, with: "\(annotations)    helm.sh/resource-policy: keep\n", maxReplacements: 1)
    }

    /// A flag that is given if a field of `diskQuota` is set. The values of an older release have no `diskQuota`.
    private static func quotaArgument(_ field: String, flag: String, as function: String) -> String {
        "{{- with (.Values.diskQuota | default dict).\(field) }}\n        - \(flag)={{ \(function) . }}\n{{- end }}\n"
    }

    private static func joined(_ documents: [String]) -> String { documents.map { "---\n\($0)" }.joined() }

    private static var chartDefinitions: String {
        let definitions = (CustomResourceDefinitions.ofKubernetes.map(\.document) + self.tenantRoles).map(self.kept)
        return self.when("include \"quorate.ownsCRDs\" .", self.joined(definitions))
    }

    private static var chartRights: String {
        let own = self.releaseNamespace
        let name = "{{ include \"quorate.clusterRole\" $ }}"
        let roles = self.watchedRights(own, name: name, namespaces: "{{ toJson .Values.watchNamespaces }}")
        let binding = self.watchedBinding("{{ $.Release.Namespace }}", name: name, in: "{{ quote . }}")
        let bindings = "{{- range include \"quorate.boundNamespaces\" . | fromJsonArray }}\n---\n\(binding){{- end }}\n"
        let shared = self.when(
            "include \"quorate.usesRoleBindings\" .", self.joined(roles) + bindings,
            otherwise: self.joined(self.clusterRights(own, name: name)))
        return self.when(self.isNamespaced, self.joined(self.namespaceRights(own)), otherwise: shared)
    }

    private static var chartOperator: String {
        let own = self.releaseNamespace
        let image = "\"{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}\""
        var workload = Workload(namespace: own, image: image)
        workload.replicas = "{{ .Values.replicas }}"
        workload.strategy = self.when(
            "include \"quorate.hasExclusiveVolume\" .", Workload.recreate, otherwise: self.rollingUpdate)
        workload.arguments =
            self.when(
                self.isNamespaced, Workload.ownNamespaceOnly, otherwise: self.each("watchNamespaces", flag: "--watch-namespace")
            )
            + self.each("allowedLocations", flag: "--allow-location")
            + self.each("allowedHeartbeats", flag: "--allow-heartbeat")
        workload.arguments +=
            self.quotaArgument("size", flag: "--disk-quota", as: "toString")
            + self.quotaArgument("namespacePercent", flag: "--disk-quota-percent", as: "int")
        workload.arguments +=
            self.argument("workers", flag: "--workers") + self.argument("kubeAPIQPS", flag: "--kube-api-qps")
            + self.appending("extraArgs", indent: 8)
        // OpenShift assigns the user, and refuses any other.
        workload.user = self.when("not (.Capabilities.APIVersions.Has \"security.openshift.io/v1\")", Workload.user)
        workload.resources = "          {{- toYaml .Values.resources | nindent 10 }}\n"
        workload.backupVolume = self.when(
            ".Values.backupVolume.enabled", Workload.claimVolume, otherwise: "        emptyDir: {}\n")
        workload.claimAccess = "{{ .Values.backupVolume.accessMode }}"
        workload.claimSize = "{{ .Values.backupVolume.size }}"
        workload.claimFields = self.optional("storageClassName", from: "backupVolume.storageClass", indent: 2)
        workload.podFields = ["imagePullSecrets", "priorityClassName", "nodeSelector", "tolerations", "affinity"]
            .map { self.optional($0, from: $0, indent: 6) }.joined()
        workload.containerFields =
            self.optional("imagePullPolicy", from: "image.pullPolicy", indent: 8)
            + self.optional("envFrom", from: "extraEnvFrom", indent: 8)
        workload.podMetadata =
            self.appending("podLabels", indent: 8) + self.optional("annotations", from: "podAnnotations", indent: 6)
        workload.environment = self.appending("extraEnv", indent: 8)
        workload.volumes = self.appending("extraVolumes", indent: 6)
        workload.volumeMounts = self.appending("extraVolumeMounts", indent: 8)
        // The values of an older release, which `helm upgrade --reuse-values` keeps, have no `serviceAccount`.
        let annotations = self.when(
            ".Values.serviceAccount", self.optional("annotations", from: "serviceAccount.annotations", indent: 2))
        return self.joined([self.account(own) + annotations])
            + self.chartRights
            + self.when(".Values.backupVolume.enabled", self.joined([self.kept(workload.claim)]))
            + self.joined(workload.documents)
    }
}
