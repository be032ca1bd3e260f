# Made from the resource types; `UPDATE=1 swift test --filter ManifestFileTests` makes it again.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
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
                description: "A snapshot, or a whole backup store with its WAL archive: a path, or a URI with file:/// or s3://. When left out, the cluster's own backup store."
              target:
                type: object
                properties:
                  latest:
                    type: boolean
                    description: All of the snapshot; of a lost cluster, all that is left.
                  revision:
                    type: integer
                    format: int64
                    minimum: 1
                    description: Everything up to and including this revision.
                  time:
                    type: string
                    format: date-time
                    description: The last transaction proven to be at this time or before, never one after.
                  beforeDelete:
                    type: string
                    description: "Everything before this key was deleted last; bytes that are not printable as \\xNN."
                description: "The moment to bring back: one of its fields; latest when left out."
              allowDamagedLog:
                type: boolean
                description: Restore up to damage in a WAL or a gap in the WAL archive, and lose what follows. Otherwise that is refused.
                default: false
              undo:
                type: boolean
                description: Bring back what the last restore moved aside; without from and target.
                default: false
              approved:
                type: boolean
                description: Nothing is done before a person has said so.
                default: false
              expires:
                type: string
                format: date-time
                description: An order that has not begun by then fails; ten minutes after it was given when left out.
            description: What the owner wants.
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
                description: How far the restore has come.
              reason:
                type: string
                description: "Why it failed, one word in CamelCase: Paused, Expired, Withdrawn, Outdated and so on."
              message:
                type: string
                description: What a person should know or do.
              expires:
                type: string
                format: date-time
                description: When the plan expires unless it has begun; spec.expires takes precedence.
              basis:
                type: object
                properties:
                  clusterID:
                    type: string
                    description: The cluster that would be replaced.
                  quorate:
                    type: boolean
                    description: Whether the cluster had its quorum.
                  survivors:
                    type: array
                    items:
                      type: string
                    description: The members whose data was there, where the cluster had no quorum.
                description: How the cluster stood when the plan was shown.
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
                        description: The store revision it holds.
                      uri:
                        type: string
                        description: "The URI of the snapshot's file."
                      sizeBytes:
                        type: integer
                        format: int64
                        description: The size of its file, in bytes.
                      sha256:
                        type: string
                        description: The SHA-256 of the database image, hexadecimal.
                      takenAt:
                        type: string
                        format: date-time
                        description: When the snapshot was taken.
                      raftIndex:
                        type: integer
                        format: int64
                        minimum: 0
                        description: The last entry of the log that it holds.
                      raftTerm:
                        type: integer
                        format: int64
                        minimum: 0
                        description: The raft term of that entry.
                      clusterID:
                        type: string
                        description: The id of the cluster that it belongs to, hexadecimal.
                      member:
                        type: string
                        description: The member it was read from.
                    description: The snapshot that it begins with, if there is one.
                  target:
                    type: object
                    properties:
                      latest:
                        type: boolean
                        description: All of the snapshot; of a lost cluster, all that is left.
                      revision:
                        type: integer
                        format: int64
                        minimum: 1
                        description: Everything up to and including this revision.
                      time:
                        type: string
                        format: date-time
                        description: The last transaction proven to be at this time or before, never one after.
                      beforeDelete:
                        type: string
                        description: "Everything before this key was deleted last; bytes that are not printable as \\xNN."
                    description: The moment that was asked for.
                  resolved:
                    type: string
                    description: What the target means, in words.
                  revision:
                    type: integer
                    format: int64
                    description: The revision that is brought back; 0 until it is known.
                  writtenBy:
                    type: string
                    format: date-time
                    description: "The recovery point: that revision was written at or before it."
                  timing:
                    type: array
                    items:
                      type: string
                    description: When that revision was, and what proves it.
                  lastSeenRevision:
                    type: integer
                    format: int64
                    description: The highest revision seen before the loss.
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
                    description: What is brought back and what may be lost, in words.
                  movedAside:
                    type: array
                    items:
                      type: string
                    description: Where the replaced data was moved to.
                  sources:
                    type: array
                    items:
                      type: string
                    description: What came from where, and what is lost.
                  startRevision:
                    type: integer
                    format: int64
                    description: The revision that the new cluster goes on from.
                description: What came back, and what could not.
              startedAt:
                type: string
                format: date-time
                description: When the restore began.
              completedAt:
                type: string
                format: date-time
                description: When the order succeeded or failed.
            description: What the controller last saw. It alone writes here.
            x-kubernetes-preserve-unknown-fields: true
        x-kubernetes-validations:
        - rule: self.spec.clusterRef == oldSelf.spec.clusterRef
          message: spec.clusterRef cannot be changed
