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
{{- range .Values.networkPolicy.memberNamespaces }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: quorate-members
  namespace: {{ . }}
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/managed-by: quorate
  policyTypes: [Ingress]
  ingress:
  - ports: [{port: 2379}]
    {{- with $.Values.networkPolicy.clients }}
    from: {{ toJson . }}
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
