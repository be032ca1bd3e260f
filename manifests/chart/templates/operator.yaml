# Made by `UPDATE=1 swift test --filter ManifestFileTests`.
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: quorate
  namespace: {{ .Release.Namespace }}
  labels:
    app.kubernetes.io/name: quorate
{{- if eq (join "," .Values.watchNamespaces) .Release.Namespace }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: quorate
  namespace: {{ .Release.Namespace }}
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
  namespace: {{ .Release.Namespace }}
  labels:
    app.kubernetes.io/name: quorate
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: quorate
subjects:
- kind: ServiceAccount
  name: quorate
  namespace: {{ .Release.Namespace }}
{{- else }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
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
# Cordons and lost nodes, to act sooner.
- apiGroups: [""]
  resources: [nodes]
  verbs: [list, watch]
# What storage classes do with volumes, to say it in time.
- apiGroups: [storage.k8s.io]
  resources: [storageclasses]
  verbs: [list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: quorate
  labels:
    app.kubernetes.io/name: quorate
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: quorate
subjects:
- kind: ServiceAccount
  name: quorate
  namespace: {{ .Release.Namespace }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: quorate-own
  namespace: {{ .Release.Namespace }}
  labels:
    app.kubernetes.io/name: quorate
rules:
# One controller acts at a time.
- apiGroups: [coordination.k8s.io]
  resources: [leases]
  verbs: [get, create, update]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: quorate-own
  namespace: {{ .Release.Namespace }}
  labels:
    app.kubernetes.io/name: quorate
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: quorate-own
subjects:
- kind: ServiceAccount
  name: quorate
  namespace: {{ .Release.Namespace }}
{{- end }}
{{- if .Values.backupVolume.enabled }}
---
# For backup stores that are directories below ./backups, as the default store is.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: quorate-backups
  namespace: {{ .Release.Namespace }}
  labels:
    app.kubernetes.io/name: quorate
  annotations:
    helm.sh/resource-policy: keep
spec:
  accessModes: [{{ .Values.backupVolume.accessMode }}]
  resources:
    requests:
      storage: {{ .Values.backupVolume.size }}
{{- with .Values.backupVolume.storageClass }}
  storageClassName: {{ toJson . }}
{{- end }}
{{- end }}
---
# The commands of quorate --kubernetes go through the API server to the console; Prometheus reads the metrics.
apiVersion: v1
kind: Service
metadata:
  name: quorate
  namespace: {{ .Release.Namespace }}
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
  namespace: {{ .Release.Namespace }}
  labels:
    app.kubernetes.io/name: quorate
spec:
  replicas: {{ .Values.replicas }}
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
{{- if not (.Capabilities.APIVersions.Has "security.openshift.io/v1") }}
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
{{- end }}
        seccompProfile:
          type: RuntimeDefault
{{- with .Values.imagePullSecrets }}
      imagePullSecrets: {{ toJson . }}
{{- end }}
{{- with .Values.priorityClassName }}
      priorityClassName: {{ toJson . }}
{{- end }}
{{- with .Values.nodeSelector }}
      nodeSelector: {{ toJson . }}
{{- end }}
{{- with .Values.tolerations }}
      tolerations: {{ toJson . }}
{{- end }}
{{- with .Values.affinity }}
      affinity: {{ toJson . }}
{{- end }}
      containers:
      - name: quorate
        image: "{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}"
        command: [quorate, run]
        args:
        - --kubernetes
        - --data-dir
        - /data/controller
        - --metrics-listen
        - 0.0.0.0:7303
{{- if eq (join "," .Values.watchNamespaces) .Release.Namespace }}
        - --namespace
        - $(POD_NAMESPACE)
{{- else }}
{{- range .Values.watchNamespaces }}
        - {{ printf "--watch-namespace=%s" . | quote }}
{{- end }}
{{- end }}
{{- range .Values.allowedLocations }}
        - {{ printf "--allow-location=%s" . | quote }}
{{- end }}
{{- with .Values.image.pullPolicy }}
        imagePullPolicy: {{ toJson . }}
{{- end }}
        resources:
          {{- toYaml .Values.resources | nindent 10 }}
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
{{- if .Values.backupVolume.enabled }}
        persistentVolumeClaim:
          claimName: quorate-backups
{{- else }}
        emptyDir: {}
{{- end }}
      # Keys of backup stores: its file credentials is read by default, others by spec.backup.store.s3.credentialsFile.
      - name: aws
        secret:
          secretName: quorate-aws
          optional: true
