extension Installation {
    /// The operator's claim, Service and Deployment. Its properties are pieces of YAML, so that the chart can put template
    /// actions in their places; those that are whole lines end in a newline.
    struct Workload {
        static let ownNamespaceOnly = "        - --namespace\n        - $(POD_NAMESPACE)\n"
        static let user = "        runAsUser: 65532\n        runAsGroup: 65532\n        fsGroup: 65532\n"
        static let recreate = "    # The backup volume can be mounted on only one node at a time.\n    type: Recreate\n"
        static let claimVolume = "        persistentVolumeClaim:\n          claimName: quorate-backups\n"

        var namespace: String?
        var image: String
        var arguments = ""
        var replicas = "1"
        var strategy = Self.recreate
        var user = Self.user
        var resources = "          requests:\n            cpu: 50m\n            memory: 256Mi\n"
        var backupVolume = Self.claimVolume
        var claimAccess = "ReadWriteOnce"
        var claimSize = "10Gi"
        /// Further fields of the claim's spec, of the pod's spec, and of the container.
        var claimFields = ""
        var podFields = ""
        var containerFields = ""
        /// Follows the pod's labels.
        var podMetadata = ""
        /// Further items of these lists.
        var environment = ""
        var volumes = ""
        var volumeMounts = ""

        /// Without the claim, which outlives them.
        var documents: [String] { [self.service, self.deployment] }

        var claim: String { Installation.protectedFromPruning(self.plainClaim) }

        private var plainClaim: String {
            """
            # For backup stores that are directories below ./backups, as the default store is, and for standbys' replicas.
            apiVersion: v1
            kind: PersistentVolumeClaim
            \(Installation.metadata("quorate-backups", self.namespace))spec:
              accessModes: [\(self.claimAccess)]
              resources:
                requests:
                  storage: \(self.claimSize)
            \(self.claimFields)
            """
        }

        var service: String {
            """
            # The commands of quorate --kubernetes go through the API server to the console; Prometheus reads the metrics.
            apiVersion: v1
            kind: Service
            \(Installation.metadata("quorate", self.namespace))spec:
              selector:
                app.kubernetes.io/name: quorate
                # The operator that holds the lease labels its pod.
                quorate.dev/leader: "true"
              ports:
              - name: console
                port: 7300
                targetPort: console
              - name: metrics
                port: 7303
                targetPort: metrics

            """
        }

        var deployment: String {
            """
            apiVersion: apps/v1
            kind: Deployment
            \(Installation.metadata("quorate", self.namespace))spec:
              replicas: \(self.replicas)
              strategy:
            \(self.strategy)\
              selector:
                matchLabels:
                  app.kubernetes.io/name: quorate
              template:
                metadata:
                  labels:
                    app.kubernetes.io/name: quorate
            \(self.podMetadata)\
                spec:
                  serviceAccountName: quorate
                  securityContext:
                    runAsNonRoot: true
            \(self.user)\
                    seccompProfile:
                      type: RuntimeDefault
            \(self.podFields)\(self.container)\
                  volumes:
                  # All state is in Kubernetes' API.
                  - name: data
                    emptyDir: {}
                  # A volume of its own: a directory that is created for the mount below it would not be writable.
                  - name: controller
                    emptyDir: {}
                  - name: backups
            \(self.backupVolume)\
                  # Keys of backup stores: its file credentials is read by default, others by spec.backup.store.s3.credentialsFile.
                  - name: aws
                    secret:
                      secretName: quorate-aws
                      optional: true
            \(self.volumes)
            """
        }

        private var container: String {
            let all = ["--kubernetes", "--data-dir", "/data/controller", "--metrics-listen", "0.0.0.0:7303"]
            return """
                      containers:
                      - name: quorate
                        image: \(self.image)
                        command: [quorate, run]
                        args:
                \(all.map { "        - \($0)\n" }.joined())\(self.arguments)\(self.containerFields)\
                        resources:
                \(self.resources)\(Self.fixedEnvironment)\(self.environment)\(Self.fixedFields)\(self.volumeMounts)
                """
        }

        private static let fixedEnvironment = """
                    env:
                    - name: HOME
                      value: /data
                    - name: TMPDIR
                      value: /data
                    - name: POD_NAME
                      valueFrom:
                        fieldRef:
                          fieldPath: metadata.name
                    - name: POD_NAMESPACE
                      valueFrom:
                        fieldRef:
                          fieldPath: metadata.namespace

            """

        private static let fixedFields = """
                    ports:
                    - name: console
                      containerPort: 7300
                    - name: metrics
                      containerPort: 7303
                    livenessProbe:
                      httpGet:
                        path: /livez
                        port: metrics
                      initialDelaySeconds: 10
                      periodSeconds: 10
                      timeoutSeconds: 5
                      failureThreshold: 6
                    readinessProbe:
                      httpGet:
                        path: /readyz
                        port: metrics
                      periodSeconds: 5
                      timeoutSeconds: 5
                    securityContext:
                      allowPrivilegeEscalation: false
                      readOnlyRootFilesystem: true
                      capabilities:
                        drop: [ALL]
                    volumeMounts:
                    - name: data
                      mountPath: /data
                    - name: controller
                      mountPath: /data/controller
                    - name: backups
                      mountPath: /data/controller/backups
                    - name: aws
                      mountPath: /data/.aws
                      readOnly: true

            """
    }
}
