# Made from the resource types; `UPDATE=1 swift test --filter ManifestFileTests` makes it again.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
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
    schema:
      openAPIV3Schema:
        description: A bad day that is practised on a copy of a cluster, once or by a schedule.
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
                description: What happens, one after the other; quorate drill --list explains each.
              schedule:
                type: string
                description: "When the drill runs, on a copy of the cluster: cron, five fields. When left out: once, by quorate drill -f FILE."
              timeZone:
                type: string
                minLength: 1
                description: "The schedule's time zone, an IANA name; UTC when left out."
              suspend:
                type: boolean
                description: While true, no scheduled snapshots are taken.
                default: false
              load:
                type: object
                properties:
                  writes:
                    type: integer
                    format: int64
                    minimum: 1
                    maximum: 10000
                    description: Writes a second, over all clients.
                    default: 50
                  reads:
                    type: integer
                    format: int64
                    minimum: 1
                    maximum: 10000
                    description: Reads a second, over all clients.
                    default: 50
                  clients:
                    type: integer
                    format: int64
                    minimum: 1
                    maximum: 256
                    description: Clients that share the writes and reads.
                    default: 4
                description: What clients do meanwhile.
              objectives:
                type: object
                properties:
                  unavailable:
                    type: string
                    pattern: "^([0-9]+(h|m|s|ms|us|ns))+$"
                    description: "The longest time in which no write, or no read, is answered. When left out: 2s; but as long as recovery in member-loss, quorum-loss, restore and full-disk, which refuse writes until then."
                  recovery:
                    type: string
                    pattern: "^([0-9]+(h|m|s|ms|us|ns))+$"
                    description: From the fault until all members are ready and nothing is in flight.
                    default: 30s
                  lostWrites:
                    type: integer
                    format: int64
                    minimum: 0
                    description: Writes that were acknowledged and are not there afterwards.
                    default: 0
                description: What each step must keep to; else the drill fails.
            description: What the owner wants.
          status:
            type: object
            properties:
              phase:
                type: string
                description: Pending, Running, Passed or Failed.
              message:
                type: string
                description: What a person should know or do.
              startedAt:
                type: string
                format: date-time
                description: When the latest run began.
              completedAt:
                type: string
                format: date-time
                description: When the latest run passed or failed.
              lastScheduledTime:
                type: string
                format: date-time
                description: The latest scheduled time that was kept.
              nextScheduledTime:
                type: string
                format: date-time
                description: When the drill runs next.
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
                      description: The step of the drill, as in spec.steps.
                    passed:
                      type: boolean
                      description: Whether it kept to the objectives.
                    unavailable:
                      type: string
                      pattern: "^([0-9]+(h|m|s|ms|us|ns))+$"
                      description: The longest time in which no write, or no read, was answered.
                    recovery:
                      type: string
                      pattern: "^([0-9]+(h|m|s|ms|us|ns))+$"
                      description: The time until the cluster had recovered; left out when it had not.
                    lostWrites:
                      type: integer
                      format: int64
                      description: Acknowledged writes that were not there afterwards.
                description: What came of each step.
              report:
                type: string
                description: The path of the HTML report.
            description: What the controller last saw. It alone writes here.
            x-kubernetes-preserve-unknown-fields: true
