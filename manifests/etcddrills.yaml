# Generated from the resource types by `UPDATE=1 swift test --filter ManifestFileTests`.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    argocd.argoproj.io/compare-options: IgnoreExtraneous
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    kustomize.toolkit.fluxcd.io/prune: disabled
  name: etcddrills.quorate.dev
spec:
  group: quorate.dev
  names:
    kind: EtcdDrill
    listKind: EtcdDrillList
    plural: etcddrills
    singular: etcddrill
    shortNames:
    - ed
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
    - name: Last Run
      type: date
      jsonPath: .status.completedAt
    - name: Schedule
      type: string
      jsonPath: .spec.schedule
    - name: Age
      type: date
      jsonPath: .metadata.creationTimestamp
    - name: Reason
      type: string
      jsonPath: ".status.conditions[?(@.type==\"Ready\")].reason"
    schema:
      openAPIV3Schema:
        description: A failure drill on a copy of a cluster, run once or on a schedule.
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
            - steps
            properties:
              clusterRef:
                type: string
                pattern: "^[a-z0-9]([-a-z0-9]*[a-z0-9])?$"
                maxLength: 63
                description: The name of the cluster, in the same namespace.
              steps:
                type: array
                items:
                  type: string
                  enum:
                  - scale-up
                  - scale-down
                  - member-loss
                  - leader-loss
                  - disk-loss
                  - quorum-loss
                  - restore
                  - full-disk
                  - slow-disk
                  - upgrade
                  - defragment
                  - promotion
                description: The scenarios, in order. quorate drill --list explains them.
              schedule:
                type: string
                description: "The schedule, as five cron fields. Scheduled drills run on a copy of the cluster. If omitted, run it with quorate drill -f FILE, or the annotation requests.quorate.dev/run: Copy."
              timeZone:
                type: string
                minLength: 1
                description: The IANA time zone of the schedule. The default is UTC.
              suspend:
                type: boolean
                description: While true, no scheduled drills run.
                default: false
              runtime:
                type: string
                enum:
                - Local
                - Cluster
                description: "Where the copy runs: Cluster for the cluster's own runtime, or Local for processes on the drill's host. The default is Cluster for pods, and otherwise Local."
              load:
                type: object
                properties:
                  writes:
                    type: integer
                    format: int64
                    minimum: 1
                    maximum: 10000
                    description: Writes per second, across all clients.
                    default: 50
                  reads:
                    type: integer
                    format: int64
                    minimum: 1
                    maximum: 10000
                    description: Reads per second, across all clients.
                    default: 50
                  clients:
                    type: integer
                    format: int64
                    minimum: 1
                    maximum: 256
                    description: The number of clients.
                    default: 4
                description: The client load during the drill.
              objectives:
                type: object
                properties:
                  unavailable:
                    type: string
                    pattern: "^([0-9]+(d|h|m|s|ms|us|ns))+$"
                    description: "The longest time without a successful write or read. The default is 2s, or the recovery objective in member-loss, quorum-loss, restore and full-disk, which refuse writes until they recover."
                  recovery:
                    type: string
                    pattern: "^([0-9]+(d|h|m|s|ms|us|ns))+$"
                    description: The time from the fault until all members are ready and no operation is in progress.
                    default: 30s
                  lostWrites:
                    type: integer
                    format: int64
                    minimum: 0
                    description: The number of acknowledged writes that may be lost.
                    default: 0
                description: The objectives that each step must meet.
            description: "The object's desired state."
          status:
            type: object
            properties:
              phase:
                type: string
                description: Pending, Running, Passed or Failed.
              message:
                type: string
                description: A description of the state, and what to do about it.
              startedAt:
                type: string
                format: date-time
                description: When the latest run started.
              completedAt:
                type: string
                format: date-time
                description: When the latest run passed or failed.
              lastScheduledTime:
                type: string
                format: date-time
                description: The scheduled time of the latest run.
              nextScheduledTime:
                type: string
                format: date-time
                description: When the drill runs next.
              observedSchedule:
                type: string
                description: The schedule and time zone that nextScheduledTime is based on.
              results:
                type: array
                items:
                  type: object
                  required:
                  - scenario
                  properties:
                    scenario:
                      type: string
                      enum:
                      - scale-up
                      - scale-down
                      - member-loss
                      - leader-loss
                      - disk-loss
                      - quorum-loss
                      - restore
                      - full-disk
                      - slow-disk
                      - upgrade
                      - defragment
                      - promotion
                      description: The step of the drill, as in spec.steps.
                    summary:
                      type: string
                      description: What the step did to the cluster.
                    passed:
                      type: boolean
                      description: Whether it met the objectives.
                    unavailable:
                      type: string
                      pattern: "^([0-9]+(d|h|m|s|ms|us|ns))+$"
                      description: The longest time without a successful write or read.
                    recovery:
                      type: string
                      pattern: "^([0-9]+(d|h|m|s|ms|us|ns))+$"
                      description: The time until the cluster recovered. Absent if it did not.
                    lostWrites:
                      type: integer
                      format: int64
                      description: The number of acknowledged writes that were lost.
                description: The result of each step.
              report:
                type: string
                description: The path of the HTML report.
              specHash:
                type: string
                description: Identifies the cluster, steps, load and objectives of the latest run.
              violations:
                type: array
                items:
                  type: string
                description: "Up to ten violations of etcd's guarantees that clients observed."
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
