# Generated from the resource types by `UPDATE=1 swift test --filter ManifestFileTests`.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    argocd.argoproj.io/compare-options: IgnoreExtraneous
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    kustomize.toolkit.fluxcd.io/prune: disabled
  name: etcdrestores.quorate.dev
spec:
  group: quorate.dev
  names:
    kind: EtcdRestore
    listKind: EtcdRestoreList
    plural: etcdrestores
    singular: etcdrestore
    shortNames:
    - er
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
    - name: Approved
      type: boolean
      jsonPath: .spec.approved
    - name: Phase
      type: string
      jsonPath: .status.phase
    - name: Age
      type: date
      jsonPath: .metadata.creationTimestamp
    - name: Reason
      type: string
      jsonPath: ".status.conditions[?(@.type==\"Ready\")].reason"
    schema:
      openAPIV3Schema:
        description: One restore of a cluster from its backups.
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
              from:
                type: string
                minLength: 1
                description: "The name of an EtcdSnapshot in the same namespace; or a snapshot, or a backup store with its WAL archive, as a path or a file:// or s3:// URI. The default is the cluster's own backup store."
              target:
                type: object
                properties:
                  latest:
                    type: boolean
                    description: Everything that remains. A cluster that serves loses no write.
                  endOfArchive:
                    type: boolean
                    description: "The same as latest, for the cluster's own store."
                  revision:
                    type: integer
                    format: int64
                    minimum: 1
                    description: Everything up to and including this revision.
                  time:
                    type: string
                    format: date-time
                    description: The last transaction known to have been written at or before this time.
                  beforeDelete:
                    type: string
                    description: "Everything before the last deletion of this key. Write unprintable bytes as \\xNN."
                description: The point in time to restore. Set one of its fields.
              timeline:
                type: string
                pattern: "^[0-9a-f]{1,16}$"
                description: The ID of the timeline to restore from. Required if the backups have a rollback that was not accepted.
              allowDamagedLog:
                type: boolean
                description: Restore up to damage in a WAL or a gap in the WAL archive, and lose later writes. Otherwise such a restore is refused.
                default: false
              requestID:
                type: string
                description: Any text. Change it to run a restore that has already run.
              undo:
                type: boolean
                description: Restore the data that the last restore moved aside. Cannot be combined with from or target.
                default: false
              promote:
                type: boolean
                description: Promotes a standby. The request fails on any other cluster.
                default: false
              fenced:
                type: boolean
                description: "Confirms that no client can write to a standby's source, or to a majority of members that cannot be stopped."
                default: false
              approved:
                type: boolean
                description: Nothing is restored until this is true.
                default: false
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
                enum:
                - Pending
                - AwaitingApproval
                - Verifying
                - Stopping
                - MovingAside
                - Restoring
                - Starting
                - Growing
                - Succeeded
                - Failed
                description: The phase of the restore.
              reason:
                type: string
                description: Why it failed, in CamelCase, such as Paused, Expired, Withdrawn or Outdated.
              message:
                type: string
                description: A description of the state, and what to do about it.
              expires:
                type: string
                format: date-time
                description: When the plan expires, unless it has started. spec.expires takes precedence.
              basis:
                type: object
                properties:
                  clusterID:
                    type: string
                    description: The cluster that would be replaced.
                  quorate:
                    type: boolean
                    description: Whether the cluster had quorum.
                  survivors:
                    type: array
                    items:
                      type: string
                    description: The members whose data was available, if the cluster had no quorum.
                  sourceEnd:
                    type: string
                    description: "The cluster ID of a standby's source, and its last entry if hibernated."
                  specHash:
                    type: string
                    description: Identifies the source and target that the plan was computed from.
                  generation:
                    type: integer
                    format: int64
                    description: The metadata.generation that the plan was computed from.
                description: The spec and the cluster state that the plan was computed from.
              hadQuorum:
                type: boolean
                description: Whether the cluster had quorum when a request that was approved without a plan was accepted.
              report:
                type: object
                properties:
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
                    description: The snapshot that the restore starts from, if any.
                  target:
                    type: object
                    properties:
                      latest:
                        type: boolean
                        description: Everything that remains. A cluster that serves loses no write.
                      revision:
                        type: integer
                        format: int64
                        minimum: 1
                        description: Everything up to and including this revision.
                      time:
                        type: string
                        format: date-time
                        description: The last transaction known to have been written at or before this time.
                      beforeDelete:
                        type: string
                        description: "Everything before the last deletion of this key. Write unprintable bytes as \\xNN."
                    description: The target that was requested.
                  resolved:
                    type: string
                    description: A description of what the target resolved to.
                  revision:
                    type: integer
                    format: int64
                    description: The revision that is restored. 0 until it is known.
                  writtenBy:
                    type: string
                    format: date-time
                    description: "The recovery point: that revision was written at or before this time."
                  timing:
                    type: array
                    items:
                      type: string
                    description: When that revision was written, and the evidence for it.
                  usesReplica:
                    type: boolean
                    description: Whether the data comes from the warm replica instead of the snapshot.
                  keepsAllWrites:
                    type: boolean
                    description: Whether every write until the old members stop is restored.
                  lastSeenRevision:
                    type: integer
                    format: int64
                    description: The highest revision observed before the loss.
                  possiblyLost:
                    type: object
                    required:
                    - first
                    - last
                    properties:
                      first:
                        type: integer
                        format: int64
                        description: The first revision that may be lost.
                      last:
                        type: integer
                        format: int64
                        description: The last revision that may be lost.
                    description: The revisions that may be lost.
                  summary:
                    type: string
                    description: A description of what is restored and what may be lost.
                  movedAside:
                    type: array
                    items:
                      type: string
                    description: Where the replaced data was moved to.
                  sources:
                    type: array
                    items:
                      type: string
                    description: Which data came from which source, and what is lost.
                  startRevision:
                    type: integer
                    format: int64
                    description: The revision from which the new cluster continues.
                description: What was restored, and what could not be.
              startedAt:
                type: string
                format: date-time
                description: When the restore started.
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
        - rule: "!has(oldSelf.status) || !has(oldSelf.status.phase) || oldSelf.status.phase in ['Pending', 'AwaitingApproval'] || ((has(self.spec.from)) ? (has(oldSelf.spec.from)) && self.spec.from == oldSelf.spec.from : !(has(oldSelf.spec.from)))"
          message: "spec.from cannot be changed once the restore has started or finished: create one with another name"
        - rule: "!has(oldSelf.status) || !has(oldSelf.status.phase) || oldSelf.status.phase in ['Pending', 'AwaitingApproval'] || ((has(self.spec.timeline)) ? (has(oldSelf.spec.timeline)) && self.spec.timeline == oldSelf.spec.timeline : !(has(oldSelf.spec.timeline)))"
          message: "spec.timeline cannot be changed once the restore has started or finished: create one with another name"
        - rule: "!has(oldSelf.status) || !has(oldSelf.status.phase) || oldSelf.status.phase in ['Pending', 'AwaitingApproval'] || ((has(self.spec.allowDamagedLog)) ? (has(oldSelf.spec.allowDamagedLog)) && self.spec.allowDamagedLog == oldSelf.spec.allowDamagedLog : !(has(oldSelf.spec.allowDamagedLog)))"
          message: "spec.allowDamagedLog cannot be changed once the restore has started or finished: create one with another name"
        - rule: "!has(oldSelf.status) || !has(oldSelf.status.phase) || oldSelf.status.phase in ['Pending', 'AwaitingApproval'] || ((has(self.spec.requestID)) ? (has(oldSelf.spec.requestID)) && self.spec.requestID == oldSelf.spec.requestID : !(has(oldSelf.spec.requestID)))"
          message: "spec.requestID cannot be changed once the restore has started or finished: create one with another name"
        - rule: "!has(oldSelf.status) || !has(oldSelf.status.phase) || oldSelf.status.phase in ['Pending', 'AwaitingApproval'] || ((has(self.spec.undo)) ? (has(oldSelf.spec.undo)) && self.spec.undo == oldSelf.spec.undo : !(has(oldSelf.spec.undo)))"
          message: "spec.undo cannot be changed once the restore has started or finished: create one with another name"
        - rule: "!has(oldSelf.status) || !has(oldSelf.status.phase) || oldSelf.status.phase in ['Pending', 'AwaitingApproval'] || ((has(self.spec.target) && has(self.spec.target.endOfArchive)) ? (has(oldSelf.spec.target) && has(oldSelf.spec.target.endOfArchive)) && self.spec.target.endOfArchive == oldSelf.spec.target.endOfArchive : !(has(oldSelf.spec.target) && has(oldSelf.spec.target.endOfArchive)))"
          message: "spec.target.endOfArchive cannot be changed once the restore has started or finished: create one with another name"
        - rule: "!has(oldSelf.status) || !has(oldSelf.status.phase) || oldSelf.status.phase in ['Pending', 'AwaitingApproval'] || ((has(self.spec.target) && has(self.spec.target.revision)) ? (has(oldSelf.spec.target) && has(oldSelf.spec.target.revision)) && self.spec.target.revision == oldSelf.spec.target.revision : !(has(oldSelf.spec.target) && has(oldSelf.spec.target.revision)))"
          message: "spec.target.revision cannot be changed once the restore has started or finished: create one with another name"
        - rule: "!has(oldSelf.status) || !has(oldSelf.status.phase) || oldSelf.status.phase in ['Pending', 'AwaitingApproval'] || ((has(self.spec.target) && has(self.spec.target.time)) ? (has(oldSelf.spec.target) && has(oldSelf.spec.target.time)) && self.spec.target.time == oldSelf.spec.target.time : !(has(oldSelf.spec.target) && has(oldSelf.spec.target.time)))"
          message: "spec.target.time cannot be changed once the restore has started or finished: create one with another name"
        - rule: "!has(oldSelf.status) || !has(oldSelf.status.phase) || oldSelf.status.phase in ['Pending', 'AwaitingApproval'] || ((has(self.spec.target) && has(self.spec.target.beforeDelete)) ? (has(oldSelf.spec.target) && has(oldSelf.spec.target.beforeDelete)) && self.spec.target.beforeDelete == oldSelf.spec.target.beforeDelete : !(has(oldSelf.spec.target) && has(oldSelf.spec.target.beforeDelete)))"
          message: "spec.target.beforeDelete cannot be changed once the restore has started or finished: create one with another name"
