# Generated from the resource types by `UPDATE=1 swift test --filter ManifestFileTests`.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    argocd.argoproj.io/compare-options: IgnoreExtraneous
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    kustomize.toolkit.fluxcd.io/prune: disabled
  name: etcdsnapshots.quorate.dev
spec:
  group: quorate.dev
  names:
    kind: EtcdSnapshot
    listKind: EtcdSnapshotList
    plural: etcdsnapshots
    singular: etcdsnapshot
    shortNames:
    - es
  scope: Namespaced
  versions:
  - name: v1alpha1
    served: true
    storage: true
    subresources:
      status: {}
    additionalPrinterColumns:
    - name: Cluster
      type: string
      jsonPath: .spec.clusterRef
    - name: Phase
      type: string
      jsonPath: .status.phase
    - name: Revision
      type: integer
      jsonPath: .status.artifact.revision
    - name: Size
      type: integer
      jsonPath: .status.artifact.sizeBytes
    - name: Taken
      type: date
      jsonPath: .status.artifact.takenAt
    - name: Age
      type: date
      jsonPath: .metadata.creationTimestamp
    - name: Reason
      type: string
      jsonPath: ".status.conditions[?(@.type==\"Ready\")].reason"
    schema:
      openAPIV3Schema:
        description: One snapshot of a cluster, scheduled or on request.
        type: object
        required:
        - spec
        properties:
          apiVersion:
            type: string
          kind:
            type: string
          metadata:
            type: object
          spec:
            type: object
            required:
            - clusterRef
            properties:
              clusterRef:
                type: string
                pattern: "^[a-z0-9]([-a-z0-9]*[a-z0-9])?$"
                maxLength: 63
                description: The name of the cluster, in the same namespace.
              expires:
                type: string
                format: date-time
                description: The request fails if it has not started by this time. The default is ten minutes after its creation.
            description: "The object's desired state."
          status:
            type: object
            properties:
              phase:
                type: string
                description: Pending, InProgress, Succeeded or Failed.
              artifact:
                type: object
                required:
                - uri
                - takenAt
                properties:
                  revision:
                    type: integer
                    format: int64
                    description: The revision that it holds.
                  uri:
                    type: string
                    description: "The URI of the snapshot's file."
                  sizeBytes:
                    type: integer
                    format: int64
                    description: The size of its file, in bytes.
                  sha256:
                    type: string
                    description: The SHA-256 of the database image, in hexadecimal.
                  takenAt:
                    type: string
                    format: date-time
                    description: When the snapshot was taken.
                  raftIndex:
                    type: integer
                    format: int64
                    minimum: 0
                    description: The index of the last Raft entry that it holds.
                  raftTerm:
                    type: integer
                    format: int64
                    minimum: 0
                    description: The Raft term of that entry.
                  clusterID:
                    type: string
                    description: The ID of the cluster that it belongs to, in hexadecimal.
                  member:
                    type: string
                    description: The member it was read from.
                description: The snapshot, once it is complete.
              reason:
                type: string
                description: Why it failed, in CamelCase, such as Paused, Expired, Withdrawn or Outdated.
              message:
                type: string
                description: A description of the state, and what to do about it.
              completedAt:
                type: string
                format: date-time
                description: When the request succeeded or failed.
              observedGeneration:
                type: integer
                format: int64
                description: The generation that the conditions describe.
              conditions:
                type: array
                items:
                  type: object
                  required:
                  - type
                  - status
                  properties:
                    type:
                      type: string
                      description: Ready, Reconciling or Stalled.
                    status:
                      type: string
                      description: True, False or Unknown.
                    reason:
                      type: string
                      description: The phase, or a more specific reason, in CamelCase.
                    message:
                      type: string
                      description: A description of the state, and what to do about it.
                    observedGeneration:
                      type: integer
                      format: int64
                      description: The generation that the condition is based on.
                    lastTransitionTime:
                      type: string
                      format: date-time
                      description: When the state began, if that is recorded, and otherwise when the object was created.
                description: Ready, and while that is False, Reconciling if waiting may help or Stalled if you must act.
                x-kubernetes-list-type: map
                x-kubernetes-list-map-keys:
                - type
            description: The observed state. Only the controller writes it.
            x-kubernetes-preserve-unknown-fields: true
            default:
              observedGeneration: 0
        x-kubernetes-validations:
        - rule: self.spec.clusterRef == oldSelf.spec.clusterRef
          message: spec.clusterRef cannot be changed
