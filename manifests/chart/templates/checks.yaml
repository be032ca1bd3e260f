{{- /* Refuses a second operator for the same clusters. `lookup` finds nothing under `helm template`. */}}
{{- $watched := .Values.watchNamespaces | default list }}
{{- /* Whoever installs nothing cluster-wide may have no right to list other namespaces. */}}
{{- $isConfined := and (eq (join "," $watched) .Release.Namespace) (not .Values.crds.install) }}
{{- range (lookup "apps/v1" "Deployment" (ternary .Release.Namespace "" $isConfined) "").items }}
  {{- if and (eq .metadata.name "quorate") (eq (dig "labels" "app.kubernetes.io/name" "" .metadata) "quorate") }}
    {{- $namespace := .metadata.namespace }}
    {{- if eq $namespace $.Release.Namespace }}
      {{- $owner := include "quorate.owner" . }}
      {{- if and $owner (ne $owner (printf "%s/%s" $namespace $.Release.Name)) }}
        {{- fail (printf "The release %s keeps its state in this namespace. Upgrade it, or use another namespace." $owner) }}
      {{- end }}
    {{- else if .spec.replicas }}
      {{- $arguments := join " " (first .spec.template.spec.containers).args | replace "=" " " }}
      {{- $others := list }}
      {{- range regexFindAll "--(watch-)?namespace [^ ]+" $arguments -1 }}
        {{- $others = splitList " " . | last | replace "$(POD_NAMESPACE)" $namespace | append $others }}
      {{- end }}
      {{- $overlaps := or (empty $watched) (empty $others) }}
      {{- range $others }}{{ $overlaps = or $overlaps (has . $watched) }}{{ end }}
      {{- if $overlaps }}
        {{- $managed := join ", " $others | default "all namespaces" }}
        {{- fail (printf "The operator in %s already manages %s. Give each release its own watchNamespaces." $namespace $managed) }}
      {{- end }}
    {{- end }}
  {{- end }}
{{- end }}
