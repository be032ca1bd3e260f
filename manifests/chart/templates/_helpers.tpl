{{/* The operator's ClusterRole and its binding. A namespace has at most one release, so its name makes this one unique. */}}
{{- define "quorate.clusterRole" -}}
quorate{{ if ne .Release.Namespace "quorate-system" }}-operator-{{ .Release.Namespace }}{{ end }}
{{- end }}

{{/* The release that owns an object, as NAMESPACE/NAME. Empty if there is no object, or Helm did not create it. */}}
{{- define "quorate.owner" -}}
{{- $annotations := dig "metadata" "annotations" dict . }}
{{- with get $annotations "meta.helm.sh/release-name" }}{{ get $annotations "meta.helm.sh/release-namespace" }}/{{ . }}{{ end }}
{{- end }}

{{/* The other release that owns the CRDs which this one was asked to install; otherwise empty. */}}
{{- define "quorate.otherCRDOwner" -}}
{{- if .Values.crds.install }}
{{- $owner := include "quorate.owner" (lookup "apiextensions.k8s.io/v1" "CustomResourceDefinition" "" "etcdclusters.quorate.dev") }}
{{- if ne $owner (printf "%s/%s" .Release.Namespace .Release.Name) }}{{ $owner }}{{ end }}
{{- end }}
{{- end }}

{{/* Not empty if this release installs the CRDs and their roles. */}}
{{- define "quorate.ownsCRDs" -}}
{{- if and .Values.crds.install (not (include "quorate.otherCRDOwner" .)) }}true{{ end }}
{{- end }}

{{- /* Not empty if the operator has a volume that a second pod may be unable to mount. */}}
{{- define "quorate.hasExclusiveVolume" -}}
{{- if and .Values.backupVolume.enabled (ne .Values.backupVolume.accessMode "ReadWriteMany") }}true{{ end }}
{{- range .Values.extraVolumes }}{{ if .persistentVolumeClaim }}true{{ end }}{{ end }}
{{- end }}

{{/* Not empty if the operator gets its permissions from a RoleBinding in each watched namespace. */}}
{{- define "quorate.usesRoleBindings" -}}
{{- $isConfined := eq (join "," .Values.watchNamespaces) .Release.Namespace }}
{{- if and .Values.watchNamespaces (not $isConfined) (not .Values.clusterWideRBAC) }}true{{ end }}
{{- end }}

{{/*
The watched namespaces that can hold a RoleBinding, as a JSON list, so that one deleted namespace does not block upgrades.
Under `helm template`, `lookup` finds nothing, and all are included.
*/}}
{{- define "quorate.boundNamespaces" -}}
{{- $phases := dict }}
{{- range (lookup "v1" "Namespace" "" "").items }}{{ $_ := set $phases .metadata.name .status.phase }}{{ end }}
{{- $bound := list }}
{{- range uniq .Values.watchNamespaces }}
{{- if or (empty $phases) (eq . $.Release.Namespace) (eq (get $phases .) "Active") }}{{ $bound = append $bound . }}{{ end }}
{{- end }}
{{- toJson $bound }}
{{- end }}

{{/* Annotations that keep a policy of the members. They outlive the operator, and a default-deny policy would cut them off. */}}
{{- define "quorate.keptPolicy" -}}
helm.sh/resource-policy: keep
argocd.argoproj.io/compare-options: IgnoreExtraneous
argocd.argoproj.io/sync-options: Prune=false,Delete=false
kustomize.toolkit.fluxcd.io/prune: disabled
{{- end }}
