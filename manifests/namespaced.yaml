# Quorate for the clusters of one namespace, in which it runs too. It has no rights elsewhere.
# An administrator adds the resource types, and who may use them, once for all namespaces:
#   kubectl apply -f manifests/etcdclusters.yaml -f manifests/etcdsnapshots.yaml -f manifests/etcdrestores.yaml -f manifests/etcddrills.yaml -f manifests/roles.yaml
# and then the operator to each namespace that is to have one. It gives rights, so that takes an administrator too:
#   kubectl create namespace NAMESPACE
#   kubectl apply -n NAMESPACE -f manifests/namespaced.yaml
# Commands have to know where it is:
#   kubectl quorate get ec -n NAMESPACE --operator-namespace NAMESPACE
# Not together with install.yaml: that operator looks after the clusters of all namespaces, these too.
# Made by `UPDATE=1 swift test --filter ManifestFileTests`.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: quorate
  labels:
    app.kubernetes.io/name: quorate
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: quorate
  labels:
    app.kubernetes.io/name: quorate
rules:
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
# One controller acts at a time.
- apiGroups: [coordination.k8s.io]
  resources: [leases]
  verbs: [get, create, update]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: quorate
  labels:
    app.kubernetes.io/name: quorate
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: quorate
subjects:
- kind: ServiceAccount
  name: quorate
---
# For backup stores that are directories below ./backups, as the default store is.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: quorate-backups
  labels:
    app.kubernetes.io/name: quorate
spec:
  accessModes: [ReadWriteOnce]
  resources:
    requests:
      storage: 10Gi
---
# The commands of quorate --kubernetes go through the API server to the console; Prometheus reads the metrics.
apiVersion: v1
kind: Service
metadata:
  name: quorate
  labels:
    app.kubernetes.io/name: quorate
spec:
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
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: quorate
  labels:
    app.kubernetes.io/name: quorate
spec:
  replicas: 1
  # The next one waits until this one has given up the lease. Members go on meanwhile.
  strategy:
    type: Recreate
  selector:
    matchLabels:
      app.kubernetes.io/name: quorate
  template:
    metadata:
      labels:
        app.kubernetes.io/name: quorate
    spec:
      serviceAccountName: quorate
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        seccompProfile:
          type: RuntimeDefault
      containers:
      - name: quorate
        image: quorate:0.1.0
        command: [quorate, run]
        args:
        - --kubernetes
        - --data-dir
        - /data/controller
        - --metrics-listen
        - 0.0.0.0:7303
        - --namespace
        - $(POD_NAMESPACE)
        resources:
          requests:
            cpu: 50m
            memory: 128Mi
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
      volumes:
      # All state is in Kubernetes' API.
      - name: data
        emptyDir: {}
      # A volume of its own: a directory that is created for the mount below it would not be writable.
      - name: controller
        emptyDir: {}
      - name: backups
        persistentVolumeClaim:
          claimName: quorate-backups
      # Keys of backup stores: its file credentials is read by default, others by spec.backup.store.s3.credentialsFile.
      - name: aws
        secret:
          secretName: quorate-aws
          optional: true
