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
{{- $isArgoCD := include "quorate.isArgoCD" . }}
{{- range uniq .Values.networkPolicy.memberNamespaces }}
{{- if and $isArgoCD (not $.Values.networkPolicy.clients) }}
---
# Argo CD neither applies nor prunes this one. So an existing policy that admits every client stays until `clients` is set.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: quorate-members
  namespace: {{ quote . }}
  annotations:
    argocd.argoproj.io/hook: Skip
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/managed-by: quorate
  policyTypes: [Ingress]
{{- end }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: quorate-members{{ if $isArgoCD }}-ingress{{ end }}
  namespace: {{ quote . }}
  # Members outlive the operator. Without this policy, a default-deny policy would cut them off from each other.
  annotations:
    helm.sh/resource-policy: keep
    argocd.argoproj.io/compare-options: IgnoreExtraneous
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    kustomize.toolkit.fluxcd.io/prune: disabled
    # Before the policy that it replaces is pruned.
    argocd.argoproj.io/sync-wave: "-1"
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/managed-by: quorate
  policyTypes: [Ingress]
  ingress:
  - ports: [{port: 2379}]
    {{- if $.Values.networkPolicy.clients }}
    from: {{ toJson $.Values.networkPolicy.clients }}
    {{- else if not (include "quorate.admitsEveryClient" .) }}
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
