{{- if .Values.networkPolicy.enabled }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: quorate
  namespace: {{ .Release.Namespace }}
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: quorate
  policyTypes: [Ingress]
  ingress:
  - ports: [{port: 7303}]
    {{- with $.Values.networkPolicy.metricsClients }}
    from: {{ toJson . }}
    {{- end }}
  {{- with .Values.networkPolicy.apiServerCIDRs }}
  - ports: [{port: 7300}]
    from:
    {{- range . }}
    - ipBlock: {cidr: {{ quote . }}}
    {{- end }}
  {{- end }}
{{- range uniq .Values.networkPolicy.memberNamespaces }}
---
# The operator labels the pods of new clusters. Older and adopted ones, also when they are restored on another Kubernetes cluster,
# have clients that nobody has named, and admit every source until `clients` is set.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: quorate-earlier-clusters
  namespace: {{ quote . }}
  annotations:
    {{- include "quorate.keptPolicy" $ | nindent 4 }}
    # Before quorate-members stops admitting those clients.
    argocd.argoproj.io/sync-wave: "-1"
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/managed-by: quorate
    matchExpressions:
    - {key: quorate.dev/default-clients, operator: DoesNotExist}
  policyTypes: [Ingress]
  ingress:
  - ports: [{port: 2379}]
    {{- with $.Values.networkPolicy.clients }}
    from: {{ toJson . }}
    {{- end }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: quorate-members
  namespace: {{ quote . }}
  annotations:
    {{- include "quorate.keptPolicy" $ | nindent 4 }}
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/managed-by: quorate
  policyTypes: [Ingress]
  ingress:
  - ports: [{port: 2379}]
    {{- if $.Values.networkPolicy.clients }}
    from: {{ toJson $.Values.networkPolicy.clients }}
    {{- else }}
    from: [{podSelector: {}}]
    {{- end }}
  - ports: [{port: 7303}]
    {{- with $.Values.networkPolicy.metricsClients }}
    from: {{ toJson . }}
    {{- end }}
  - ports: [{port: 2379}, {port: 2380}]
    from:
    - podSelector:
        matchLabels:
          app.kubernetes.io/managed-by: quorate
  - ports: [{port: 2379}, {port: 7302}]
    from:
    - namespaceSelector:
        matchLabels:
          kubernetes.io/metadata.name: {{ quote $.Release.Namespace }}
      podSelector:
        matchLabels:
          app.kubernetes.io/name: quorate
{{- end }}
{{- end }}
