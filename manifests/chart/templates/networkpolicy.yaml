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
  - ports: [{port: 2379}, {port: 7303}]
  - ports: [{port: 2380}]
    from:
    - podSelector:
        matchLabels:
          app.kubernetes.io/managed-by: quorate
  - ports: [{port: 7302}]
    from:
    - namespaceSelector:
        matchLabels:
          kubernetes.io/metadata.name: {{ $.Release.Namespace }}
      podSelector:
        matchLabels:
          app.kubernetes.io/name: quorate
{{- end }}
{{- end }}
