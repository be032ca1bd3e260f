# Generated from the resource types by `UPDATE=1 swift test --filter ManifestFileTests`.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    argocd.argoproj.io/compare-options: IgnoreExtraneous
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    kustomize.toolkit.fluxcd.io/prune: disabled
  name: etcdclusters.quorate.dev
spec:
  group: quorate.dev
  names:
    kind: EtcdCluster
    listKind: EtcdClusterList
    plural: etcdclusters
    singular: etcdcluster
    shortNames:
    - ec
  scope: Namespaced
  versions:
  - name: v1alpha1
    served: true
    storage: true
    subresources:
      status: {}
      scale:
        specReplicasPath: .spec.replicas
        statusReplicasPath: .status.readyReplicas
        labelSelectorPath: .status.selector
    additionalPrinterColumns:
    - name: Ready
      type: integer
      jsonPath: .status.readyReplicas
    - name: Quorate
      type: string
      jsonPath: ".status.conditions[?(@.type==\"Quorate\")].status"
    - name: Leader
      type: string
      jsonPath: .status.leader
    - name: Revision
      type: integer
      jsonPath: .status.revision
    - name: DB Size
      type: integer
      jsonPath: ".status.members[0].dbSize"
    - name: Last Snapshot
      type: date
      jsonPath: .status.backup.lastSnapshot.takenAt
    - name: Phase
      type: string
      jsonPath: .status.phase
    - name: Age
      type: date
      jsonPath: .metadata.creationTimestamp
    - name: Backups
      type: string
      jsonPath: ".status.conditions[?(@.type==\"BackupReady\")].status"
    - name: Backup Finding
      type: string
      jsonPath: ".status.backup.findings[0].reason"
    - name: Reason
      type: string
      jsonPath: ".status.conditions[?(@.type==\"Ready\")].reason"
    schema:
      openAPIV3Schema:
        description: "An etcd cluster: its desired and its observed state."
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
            properties:
              replicas:
                type: integer
                format: int64
                minimum: 1
                maximum: 9
                description: The number of members. An odd number gives the best fault tolerance.
                default: 3
              engine:
                type: object
                properties:
                  type:
                    type: string
                    enum:
                    - Native
                    - Etcd
                    description: "Native, which is Quorate's own implementation, or Etcd. The default is Native for a new cluster, and Etcd for an adopted one; an existing cluster keeps its engine."
                  version:
                    type: string
                    pattern: "^3[.][4-7]([.][0-9]{1,5})?$"
                    description: "The etcd version: 3.4 to 3.7, optionally with a patch number. The native engine supports 3.5 to 3.7."
                    default: "3.5"
                  binaryDirectory:
                    type: string
                    minLength: 1
                    description: "The directory to search first for the engine's binary, etcd or quorate."
                description: The etcd implementation that members run.
              runtime:
                type: object
                properties:
                  process:
                    type: object
                    properties:
                      host:
                        type: string
                        minLength: 1
                        description: The address that members listen on and advertise.
                        default: "127.0.0.1"
                      dataDirectory:
                        type: string
                        minLength: 1
                        description: "The directory for the members' data. The default is ./data/NAME."
                    description: "Run members as processes on the controller's host."
                  hosts:
                    type: object
                    properties:
                      names:
                        type: array
                        items:
                          type: string
                        description: The names of the hosts to use. The default is all joined hosts.
                      spreadBy:
                        type: string
                        description: The host label to spread members over, so that no zone has a majority if that can be avoided.
                        default: zone
                    description: "Run members on hosts that joined with quorate agent, one on each. {} selects all hosts."
                  kubernetes:
                    type: object
                    properties:
                      image:
                        type: string
                        minLength: 1
                        maxLength: 1024
                        pattern: "^[^ \\t\\n]+$"
                        description: "The members' image. It must have etcd on its PATH if engine.type is Etcd, and otherwise quorate. The default is the operator's image, which has no etcd."
                      imagePullPolicy:
                        type: string
                        enum:
                        - Always
                        - IfNotPresent
                        - Never
                        description: Always, IfNotPresent or Never.
                      storage:
                        type: object
                        properties:
                          size:
                            x-kubernetes-int-or-string: true
                            pattern: "^[0-9]+([.][0-9]+)?(k|Ki|M|Mi|G|Gi|T|Ti|P|Pi|E|Ei)?$"
                            description: "The size of a member's volume. It holds the database, a copy of it during defragmentation, and the WAL. It can only grow."
                            default: 10Gi
                          class:
                            type: string
                            pattern: "^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$"
                            maxLength: 253
                            description: The StorageClass of the PVCs. A change replaces the members one at a time. If omitted, new PVCs get the default class.
                        description: "Each member's PersistentVolumeClaim (PVC)."
                      resources:
                        type: object
                        description: "CPU and memory requests and limits of a member's container."
                        properties:
                          requests:
                            type: object
                            description: "The resources that a node must have available for a member, such as {cpu: 500m, memory: 1Gi}."
                            additionalProperties:
                              x-kubernetes-int-or-string: true
                              pattern: "^[0-9]+([.][0-9]+)?(n|u|m|k|Ki|M|Mi|G|Gi|T|Ti|P|Pi|E|Ei|[eE][0-9]{1,2})?$"
                          limits:
                            type: object
                            description: The most that a member may use. A member that exceeds its memory limit is killed.
                            additionalProperties:
                              x-kubernetes-int-or-string: true
                              pattern: "^[0-9]+([.][0-9]+)?(n|u|m|k|Ki|M|Mi|G|Gi|T|Ti|P|Pi|E|Ei|[eE][0-9]{1,2})?$"
                      affinity:
                        type: object
                        description: "Affinity rules of the members' pods. Replaces the default, which prefers nodes without a member."
                        properties:
                          nodeAffinity:
                            type: object
                            description: Rules for the nodes that members run on.
                            properties:
                              requiredDuringSchedulingIgnoredDuringExecution:
                                type: object
                                description: What a node must have for members to run there.
                                required:
                                - nodeSelectorTerms
                                properties:
                                  nodeSelectorTerms:
                                    type: array
                                    description: Terms of which a node must match one.
                                    items:
                                      type: object
                                      description: Requirements that a node must all match.
                                      properties:
                                        matchExpressions:
                                          type: array
                                          description: "Requirements for the node's labels."
                                          items:
                                            type: object
                                            description: One requirement.
                                            required:
                                            - key
                                            - operator
                                            properties:
                                              key:
                                                type: string
                                                description: The name of the label or field.
                                              operator:
                                                type: string
                                                description: "How the value is compared: In, NotIn, Exists and so on."
                                                enum:
                                                - In
                                                - NotIn
                                                - Exists
                                                - DoesNotExist
                                                - Gt
                                                - Lt
                                              values:
                                                type: array
                                                description: The values that it is compared with; none for Exists and DoesNotExist.
                                                items:
                                                  type: string
                                                  description: A value.
                                        matchFields:
                                          type: array
                                          description: "Requirements for the node's fields, such as metadata.name."
                                          items:
                                            type: object
                                            description: One requirement.
                                            required:
                                            - key
                                            - operator
                                            properties:
                                              key:
                                                type: string
                                                description: The name of the label or field.
                                              operator:
                                                type: string
                                                description: "How the value is compared: In, NotIn, Exists and so on."
                                                enum:
                                                - In
                                                - NotIn
                                                - Exists
                                                - DoesNotExist
                                                - Gt
                                                - Lt
                                              values:
                                                type: array
                                                description: The values that it is compared with; none for Exists and DoesNotExist.
                                                items:
                                                  type: string
                                                  description: A value.
                              preferredDuringSchedulingIgnoredDuringExecution:
                                type: array
                                description: Preferences for the nodes that members run on.
                                items:
                                  type: object
                                  description: One preference.
                                  required:
                                  - weight
                                  - preference
                                  properties:
                                    weight:
                                      type: integer
                                      format: int64
                                      description: The weight of this preference, from 1 to 100.
                                      minimum: 1
                                      maximum: 100
                                    preference:
                                      type: object
                                      description: Requirements that a node must all match.
                                      properties:
                                        matchExpressions:
                                          type: array
                                          description: "Requirements for the node's labels."
                                          items:
                                            type: object
                                            description: One requirement.
                                            required:
                                            - key
                                            - operator
                                            properties:
                                              key:
                                                type: string
                                                description: The name of the label or field.
                                              operator:
                                                type: string
                                                description: "How the value is compared: In, NotIn, Exists and so on."
                                                enum:
                                                - In
                                                - NotIn
                                                - Exists
                                                - DoesNotExist
                                                - Gt
                                                - Lt
                                              values:
                                                type: array
                                                description: The values that it is compared with; none for Exists and DoesNotExist.
                                                items:
                                                  type: string
                                                  description: A value.
                                        matchFields:
                                          type: array
                                          description: "Requirements for the node's fields, such as metadata.name."
                                          items:
                                            type: object
                                            description: One requirement.
                                            required:
                                            - key
                                            - operator
                                            properties:
                                              key:
                                                type: string
                                                description: The name of the label or field.
                                              operator:
                                                type: string
                                                description: "How the value is compared: In, NotIn, Exists and so on."
                                                enum:
                                                - In
                                                - NotIn
                                                - Exists
                                                - DoesNotExist
                                                - Gt
                                                - Lt
                                              values:
                                                type: array
                                                description: The values that it is compared with; none for Exists and DoesNotExist.
                                                items:
                                                  type: string
                                                  description: A value.
                          podAffinity:
                            type: object
                            description: Rules for the pods near which members run.
                            properties:
                              requiredDuringSchedulingIgnoredDuringExecution:
                                type: array
                                description: Required rules. A pod stays pending until they can be met.
                                items:
                                  type: object
                                  description: The pods that the rule refers to, and the topology domain.
                                  required:
                                  - topologyKey
                                  properties:
                                    labelSelector:
                                      type: object
                                      description: "The pods that the rule refers to. For the members, use {matchLabels: {quorate.dev/cluster: NAME}}."
                                      properties:
                                        matchLabels:
                                          type: object
                                          description: Labels that must all be present, with these values.
                                          additionalProperties:
                                            type: string
                                            description: The value.
                                        matchExpressions:
                                          type: array
                                          description: Label requirements that must all match.
                                          items:
                                            type: object
                                            description: One requirement.
                                            required:
                                            - key
                                            - operator
                                            properties:
                                              key:
                                                type: string
                                                description: The name of the label or field.
                                              operator:
                                                type: string
                                                description: "How the value is compared: In, NotIn, Exists and so on."
                                                enum:
                                                - In
                                                - NotIn
                                                - Exists
                                                - DoesNotExist
                                              values:
                                                type: array
                                                description: The values that it is compared with; none for Exists and DoesNotExist.
                                                items:
                                                  type: string
                                                  description: A value.
                                    topologyKey:
                                      type: string
                                      description: The node label that defines the topology domain, such as kubernetes.io/hostname.
                                    namespaces:
                                      type: array
                                      description: "The namespaces of those pods. The default is the cluster's namespace."
                                      items:
                                        type: string
                                        description: A namespace.
                                    namespaceSelector:
                                      type: object
                                      description: Selects additional namespaces by their labels.
                                      properties:
                                        matchLabels:
                                          type: object
                                          description: Labels that must all be present, with these values.
                                          additionalProperties:
                                            type: string
                                            description: The value.
                                        matchExpressions:
                                          type: array
                                          description: Label requirements that must all match.
                                          items:
                                            type: object
                                            description: One requirement.
                                            required:
                                            - key
                                            - operator
                                            properties:
                                              key:
                                                type: string
                                                description: The name of the label or field.
                                              operator:
                                                type: string
                                                description: "How the value is compared: In, NotIn, Exists and so on."
                                                enum:
                                                - In
                                                - NotIn
                                                - Exists
                                                - DoesNotExist
                                              values:
                                                type: array
                                                description: The values that it is compared with; none for Exists and DoesNotExist.
                                                items:
                                                  type: string
                                                  description: A value.
                                    matchLabelKeys:
                                      type: array
                                      description: Labels that those pods share with the new one.
                                      items:
                                        type: string
                                        description: A label.
                                    mismatchLabelKeys:
                                      type: array
                                      description: Labels in which those pods differ from the new one.
                                      items:
                                        type: string
                                        description: A label.
                              preferredDuringSchedulingIgnoredDuringExecution:
                                type: array
                                description: Preferred rules, which are met if possible.
                                items:
                                  type: object
                                  description: One preference.
                                  required:
                                  - weight
                                  - podAffinityTerm
                                  properties:
                                    weight:
                                      type: integer
                                      format: int64
                                      description: The weight of this preference, from 1 to 100.
                                      minimum: 1
                                      maximum: 100
                                    podAffinityTerm:
                                      type: object
                                      description: The pods that the rule refers to, and the topology domain.
                                      required:
                                      - topologyKey
                                      properties:
                                        labelSelector:
                                          type: object
                                          description: "The pods that the rule refers to. For the members, use {matchLabels: {quorate.dev/cluster: NAME}}."
                                          properties:
                                            matchLabels:
                                              type: object
                                              description: Labels that must all be present, with these values.
                                              additionalProperties:
                                                type: string
                                                description: The value.
                                            matchExpressions:
                                              type: array
                                              description: Label requirements that must all match.
                                              items:
                                                type: object
                                                description: One requirement.
                                                required:
                                                - key
                                                - operator
                                                properties:
                                                  key:
                                                    type: string
                                                    description: The name of the label or field.
                                                  operator:
                                                    type: string
                                                    description: "How the value is compared: In, NotIn, Exists and so on."
                                                    enum:
                                                    - In
                                                    - NotIn
                                                    - Exists
                                                    - DoesNotExist
                                                  values:
                                                    type: array
                                                    description: The values that it is compared with; none for Exists and DoesNotExist.
                                                    items:
                                                      type: string
                                                      description: A value.
                                        topologyKey:
                                          type: string
                                          description: The node label that defines the topology domain, such as kubernetes.io/hostname.
                                        namespaces:
                                          type: array
                                          description: "The namespaces of those pods. The default is the cluster's namespace."
                                          items:
                                            type: string
                                            description: A namespace.
                                        namespaceSelector:
                                          type: object
                                          description: Selects additional namespaces by their labels.
                                          properties:
                                            matchLabels:
                                              type: object
                                              description: Labels that must all be present, with these values.
                                              additionalProperties:
                                                type: string
                                                description: The value.
                                            matchExpressions:
                                              type: array
                                              description: Label requirements that must all match.
                                              items:
                                                type: object
                                                description: One requirement.
                                                required:
                                                - key
                                                - operator
                                                properties:
                                                  key:
                                                    type: string
                                                    description: The name of the label or field.
                                                  operator:
                                                    type: string
                                                    description: "How the value is compared: In, NotIn, Exists and so on."
                                                    enum:
                                                    - In
                                                    - NotIn
                                                    - Exists
                                                    - DoesNotExist
                                                  values:
                                                    type: array
                                                    description: The values that it is compared with; none for Exists and DoesNotExist.
                                                    items:
                                                      type: string
                                                      description: A value.
                                        matchLabelKeys:
                                          type: array
                                          description: Labels that those pods share with the new one.
                                          items:
                                            type: string
                                            description: A label.
                                        mismatchLabelKeys:
                                          type: array
                                          description: Labels in which those pods differ from the new one.
                                          items:
                                            type: string
                                            description: A label.
                          podAntiAffinity:
                            type: object
                            description: Rules for the pods that members stay away from.
                            properties:
                              requiredDuringSchedulingIgnoredDuringExecution:
                                type: array
                                description: Required rules. A pod stays pending until they can be met.
                                items:
                                  type: object
                                  description: The pods that the rule refers to, and the topology domain.
                                  required:
                                  - topologyKey
                                  properties:
                                    labelSelector:
                                      type: object
                                      description: "The pods that the rule refers to. For the members, use {matchLabels: {quorate.dev/cluster: NAME}}."
                                      properties:
                                        matchLabels:
                                          type: object
                                          description: Labels that must all be present, with these values.
                                          additionalProperties:
                                            type: string
                                            description: The value.
                                        matchExpressions:
                                          type: array
                                          description: Label requirements that must all match.
                                          items:
                                            type: object
                                            description: One requirement.
                                            required:
                                            - key
                                            - operator
                                            properties:
                                              key:
                                                type: string
                                                description: The name of the label or field.
                                              operator:
                                                type: string
                                                description: "How the value is compared: In, NotIn, Exists and so on."
                                                enum:
                                                - In
                                                - NotIn
                                                - Exists
                                                - DoesNotExist
                                              values:
                                                type: array
                                                description: The values that it is compared with; none for Exists and DoesNotExist.
                                                items:
                                                  type: string
                                                  description: A value.
                                    topologyKey:
                                      type: string
                                      description: The node label that defines the topology domain, such as kubernetes.io/hostname.
                                    namespaces:
                                      type: array
                                      description: "The namespaces of those pods. The default is the cluster's namespace."
                                      items:
                                        type: string
                                        description: A namespace.
                                    namespaceSelector:
                                      type: object
                                      description: Selects additional namespaces by their labels.
                                      properties:
                                        matchLabels:
                                          type: object
                                          description: Labels that must all be present, with these values.
                                          additionalProperties:
                                            type: string
                                            description: The value.
                                        matchExpressions:
                                          type: array
                                          description: Label requirements that must all match.
                                          items:
                                            type: object
                                            description: One requirement.
                                            required:
                                            - key
                                            - operator
                                            properties:
                                              key:
                                                type: string
                                                description: The name of the label or field.
                                              operator:
                                                type: string
                                                description: "How the value is compared: In, NotIn, Exists and so on."
                                                enum:
                                                - In
                                                - NotIn
                                                - Exists
                                                - DoesNotExist
                                              values:
                                                type: array
                                                description: The values that it is compared with; none for Exists and DoesNotExist.
                                                items:
                                                  type: string
                                                  description: A value.
                                    matchLabelKeys:
                                      type: array
                                      description: Labels that those pods share with the new one.
                                      items:
                                        type: string
                                        description: A label.
                                    mismatchLabelKeys:
                                      type: array
                                      description: Labels in which those pods differ from the new one.
                                      items:
                                        type: string
                                        description: A label.
                              preferredDuringSchedulingIgnoredDuringExecution:
                                type: array
                                description: Preferred rules, which are met if possible.
                                items:
                                  type: object
                                  description: One preference.
                                  required:
                                  - weight
                                  - podAffinityTerm
                                  properties:
                                    weight:
                                      type: integer
                                      format: int64
                                      description: The weight of this preference, from 1 to 100.
                                      minimum: 1
                                      maximum: 100
                                    podAffinityTerm:
                                      type: object
                                      description: The pods that the rule refers to, and the topology domain.
                                      required:
                                      - topologyKey
                                      properties:
                                        labelSelector:
                                          type: object
                                          description: "The pods that the rule refers to. For the members, use {matchLabels: {quorate.dev/cluster: NAME}}."
                                          properties:
                                            matchLabels:
                                              type: object
                                              description: Labels that must all be present, with these values.
                                              additionalProperties:
                                                type: string
                                                description: The value.
                                            matchExpressions:
                                              type: array
                                              description: Label requirements that must all match.
                                              items:
                                                type: object
                                                description: One requirement.
                                                required:
                                                - key
                                                - operator
                                                properties:
                                                  key:
                                                    type: string
                                                    description: The name of the label or field.
                                                  operator:
                                                    type: string
                                                    description: "How the value is compared: In, NotIn, Exists and so on."
                                                    enum:
                                                    - In
                                                    - NotIn
                                                    - Exists
                                                    - DoesNotExist
                                                  values:
                                                    type: array
                                                    description: The values that it is compared with; none for Exists and DoesNotExist.
                                                    items:
                                                      type: string
                                                      description: A value.
                                        topologyKey:
                                          type: string
                                          description: The node label that defines the topology domain, such as kubernetes.io/hostname.
                                        namespaces:
                                          type: array
                                          description: "The namespaces of those pods. The default is the cluster's namespace."
                                          items:
                                            type: string
                                            description: A namespace.
                                        namespaceSelector:
                                          type: object
                                          description: Selects additional namespaces by their labels.
                                          properties:
                                            matchLabels:
                                              type: object
                                              description: Labels that must all be present, with these values.
                                              additionalProperties:
                                                type: string
                                                description: The value.
                                            matchExpressions:
                                              type: array
                                              description: Label requirements that must all match.
                                              items:
                                                type: object
                                                description: One requirement.
                                                required:
                                                - key
                                                - operator
                                                properties:
                                                  key:
                                                    type: string
                                                    description: The name of the label or field.
                                                  operator:
                                                    type: string
                                                    description: "How the value is compared: In, NotIn, Exists and so on."
                                                    enum:
                                                    - In
                                                    - NotIn
                                                    - Exists
                                                    - DoesNotExist
                                                  values:
                                                    type: array
                                                    description: The values that it is compared with; none for Exists and DoesNotExist.
                                                    items:
                                                      type: string
                                                      description: A value.
                                        matchLabelKeys:
                                          type: array
                                          description: Labels that those pods share with the new one.
                                          items:
                                            type: string
                                            description: A label.
                                        mismatchLabelKeys:
                                          type: array
                                          description: Labels in which those pods differ from the new one.
                                          items:
                                            type: string
                                            description: A label.
                      topologySpreadConstraints:
                        type: array
                        description: How to spread members over zones or nodes. Replaces the default, which prefers different zones.
                        items:
                          type: object
                          description: One constraint.
                          required:
                          - maxSkew
                          - topologyKey
                          - whenUnsatisfiable
                          properties:
                            maxSkew:
                              type: integer
                              format: int64
                              description: The largest allowed difference in members between two topology domains.
                              minimum: 1
                              maximum: 9
                            topologyKey:
                              type: string
                              description: The node label that defines the topology domain, such as topology.kubernetes.io/zone.
                            whenUnsatisfiable:
                              type: string
                              description: DoNotSchedule leaves a pod pending; ScheduleAnyway is only a preference.
                              enum:
                              - DoNotSchedule
                              - ScheduleAnyway
                            labelSelector:
                              type: object
                              description: "The pods to count. For the members, use {matchLabels: {quorate.dev/cluster: NAME}}."
                              properties:
                                matchLabels:
                                  type: object
                                  description: Labels that must all be present, with these values.
                                  additionalProperties:
                                    type: string
                                    description: The value.
                                matchExpressions:
                                  type: array
                                  description: Label requirements that must all match.
                                  items:
                                    type: object
                                    description: One requirement.
                                    required:
                                    - key
                                    - operator
                                    properties:
                                      key:
                                        type: string
                                        description: The name of the label or field.
                                      operator:
                                        type: string
                                        description: "How the value is compared: In, NotIn, Exists and so on."
                                        enum:
                                        - In
                                        - NotIn
                                        - Exists
                                        - DoesNotExist
                                      values:
                                        type: array
                                        description: The values that it is compared with; none for Exists and DoesNotExist.
                                        items:
                                          type: string
                                          description: A value.
                            matchLabelKeys:
                              type: array
                              description: Labels that counted pods share with the new one.
                              items:
                                type: string
                                description: A label.
                            minDomains:
                              type: integer
                              format: int64
                              description: The minimum number of topology domains.
                              minimum: 1
                              maximum: 1000
                            nodeAffinityPolicy:
                              type: string
                              description: Whether affinity decides which nodes count.
                              enum:
                              - Honor
                              - Ignore
                            nodeTaintsPolicy:
                              type: string
                              description: Whether taints decide which nodes count.
                              enum:
                              - Honor
                              - Ignore
                        x-kubernetes-list-type: map
                        x-kubernetes-list-map-keys:
                        - topologyKey
                        - whenUnsatisfiable
                      tolerations:
                        type: array
                        description: "Tolerations of the members' pods."
                        items:
                          type: object
                          description: One toleration.
                          properties:
                            key:
                              type: string
                              description: "The taint's key. If omitted, all taints match."
                            operator:
                              type: string
                              description: Equal, which compares the value, or Exists.
                              enum:
                              - Equal
                              - Exists
                            value:
                              type: string
                              description: "The taint's value, which operator Equal compares."
                            effect:
                              type: string
                              description: "The taint's effect. If omitted, all effects match."
                              enum:
                              - NoSchedule
                              - PreferNoSchedule
                              - NoExecute
                            tolerationSeconds:
                              type: integer
                              format: int64
                              description: How many seconds a member stays on a node with a NoExecute taint.
                              minimum: 0
                      nodeSelector:
                        type: object
                        additionalProperties:
                          type: string
                        description: Labels that a node must have for members to run there.
                      imagePullSecrets:
                        type: array
                        description: "Secrets in the cluster's namespace for pulling the image."
                        items:
                          type: object
                          description: One Secret.
                          required:
                          - name
                          properties:
                            name:
                              type: string
                              description: The name of the Secret.
                        x-kubernetes-list-type: map
                        x-kubernetes-list-map-keys:
                        - name
                      priorityClassName:
                        type: string
                        pattern: "^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$"
                        maxLength: 253
                        description: "The PriorityClass of members' pods."
                      serviceAccountName:
                        type: string
                        pattern: "^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$"
                        maxLength: 253
                        description: "The ServiceAccount of members' pods. Its token is not mounted."
                      securityContext:
                        type: object
                        description: "The security context of members' pods. Each field replaces its default, which meets the restricted profile."
                        properties:
                          runAsUser:
                            type: integer
                            format: int64
                            description: The user ID of the container.
                            minimum: 0
                            maximum: 2147483647
                          runAsGroup:
                            type: integer
                            format: int64
                            description: The group ID of the container.
                            minimum: 0
                            maximum: 2147483647
                          fsGroup:
                            type: integer
                            format: int64
                            description: The group that owns the files on the volume.
                            minimum: 0
                            maximum: 2147483647
                          fsGroupChangePolicy:
                            type: string
                            description: "When the volume's owner is changed."
                            enum:
                            - OnRootMismatch
                            - Always
                          supplementalGroups:
                            type: array
                            description: Additional groups of the container.
                            items:
                              type: integer
                              format: int64
                              description: A group ID.
                              minimum: 0
                              maximum: 2147483647
                          seLinuxOptions:
                            type: object
                            description: The SELinux context of the container.
                            properties:
                              user:
                                type: string
                                description: The SELinux user label.
                              role:
                                type: string
                                description: The SELinux role label.
                              type:
                                type: string
                                description: The SELinux type label.
                              level:
                                type: string
                                description: The SELinux level label.
                      labels:
                        type: object
                        additionalProperties:
                          type: string
                        description: "Additional labels for the members' pods."
                      annotations:
                        type: object
                        additionalProperties:
                          type: string
                        description: "Additional annotations for the members' pods."
                      clientService:
                        type: object
                        properties:
                          type:
                            type: string
                            enum:
                            - ClusterIP
                            - NodePort
                            - LoadBalancer
                            description: ClusterIP, or NodePort or LoadBalancer for clients outside Kubernetes.
                            default: ClusterIP
                          annotations:
                            type: object
                            additionalProperties:
                              type: string
                            description: Annotations for the Service, such as those for load balancers.
                          nodePort:
                            type: integer
                            format: int64
                            minimum: 1
                            maximum: 65535
                            description: The port on each node. If omitted, Kubernetes allocates one.
                          loadBalancerSourceRanges:
                            type: array
                            items:
                              type: string
                              pattern: "^[0-9A-Fa-f:.]+/[0-9]+$"
                            description: The CIDR ranges of the clients that the load balancer admits. The default is all.
                        description: The Service NAME-client, through which clients reach the members.
                      podTemplate:
                        type: object
                        description: "Sidecars, init containers, environment variables and volumes to add to the members' pods."
                        properties:
                          spec:
                            type: object
                            description: "The additions, written as in a pod's spec."
                            properties:
                              containers:
                                type: array
                                description: "Sidecars, and under the name member, env and volumeMounts for the member's container."
                                items:
                                  type: object
                                  x-kubernetes-preserve-unknown-fields: true
                              initContainers:
                                type: array
                                description: "Containers that run before the member, or beside it with restartPolicy: Always."
                                items:
                                  type: object
                                  x-kubernetes-preserve-unknown-fields: true
                              volumes:
                                type: array
                                description: Additional volumes, which cannot be paths of the node.
                                items:
                                  type: object
                                  x-kubernetes-preserve-unknown-fields: true
                      additionalMetadata:
                        type: object
                        properties:
                          labels:
                            type: object
                            additionalProperties:
                              type: string
                            description: "Labels for each of the cluster's objects."
                          annotations:
                            type: object
                            additionalProperties:
                              type: string
                            description: "Annotations for each of the cluster's objects."
                        description: "Labels and annotations for the cluster's pods, PVCs, Services, Secrets and PodDisruptionBudget. A change restarts no pod."
                    description: "Run each member in a pod. {} uses the defaults."
                  ports:
                    type: object
                    properties:
                      client:
                        type: integer
                        format: int64
                        minimum: 1
                        maximum: 64000
                        description: The client port; each further member on the same host adds 100.
                        default: 2379
                      peer:
                        type: integer
                        format: int64
                        minimum: 1
                        maximum: 64000
                        description: The peer port; each further member on the same host adds 100.
                        default: 2380
                    description: "The members' ports. {} means 2379 and 2380; if omitted, free ports are chosen."
                description: "Where members run: in pods, on hosts with agents, or as processes on the controller's host."
                default:
                  kubernetes: {}
                oneOf:
                - required:
                  - kubernetes
                - required:
                  - hosts
              storage:
                type: object
                properties:
                  quota:
                    x-kubernetes-int-or-string: true
                    pattern: "^[0-9]+([.][0-9]+)?(k|Ki|M|Mi|G|Gi|T|Ti|P|Pi|E|Ei)?$"
                    description: "The maximum size of a member's database."
                    default: 2Gi
                description: Storage limits of each member.
              options:
                type: object
                properties:
                  heartbeatInterval:
                    type: string
                    pattern: "^([0-9]+(d|h|m|s|ms|us|ns))+$"
                    description: How often the leader sends heartbeats.
                    default: 100ms
                  electionTimeout:
                    type: string
                    pattern: "^([0-9]+(d|h|m|s|ms|us|ns))+$"
                    description: How long a follower waits for a heartbeat before it starts an election.
                    default: 1s
                  snapshotCount:
                    type: integer
                    format: int64
                    minimum: 1
                    maximum: 1000000000
                    description: The number of applied entries after which a member takes a Raft snapshot.
                    default: 10000
                  maxRequestBytes:
                    x-kubernetes-int-or-string: true
                    pattern: "^[0-9]+([.][0-9]+)?(k|Ki|M|Mi|G|Gi|T|Ti|P|Pi|E|Ei)?$"
                    description: The maximum size of a request. The default is 1536Ki.
                  maxTxnOps:
                    type: integer
                    format: int64
                    minimum: 1
                    maximum: 1000000
                    description: The maximum number of operations in a transaction. The default is 128.
                  watchProgressNotifyInterval:
                    type: string
                    pattern: "^([0-9]+(d|h|m|s|ms|us|ns))+$"
                    description: How often idle watches get a progress notification, if they ask for it. The default is 10m.
                  extraArgs:
                    type: array
                    items:
                      type: string
                    description: Additional etcd flags, each as --name or --name=value.
                description: Options of etcd. A change causes a rolling restart.
              tls:
                type: object
                properties:
                  allowClearText:
                    type: boolean
                    description: While true, clients may also connect in plaintext on the same port, without a certificate.
                    default: false
                  certificateLifetime:
                    type: string
                    pattern: "^([0-9]+(d|h|m|s|ms|us|ns))+$"
                    description: The lifetime of issued certificates. They are renewed after two thirds of it.
                    default: 2160h
                  authorityLifetime:
                    type: string
                    pattern: "^([0-9]+(d|h|m|s|ms|us|ns))+$"
                    description: The lifetime of the CA. It is rotated during the last fifth.
                    default: 87600h
                  client:
                    type: object
                    required:
                    - certFile
                    - keyFile
                    properties:
                      certFile:
                        type: string
                        minLength: 1
                        description: "The certificate, in PEM. It must be valid for server and client authentication, and for the members' addresses."
                      keyFile:
                        type: string
                        minLength: 1
                        description: "The certificate's unencrypted key, in PEM."
                      caFile:
                        type: string
                        minLength: 1
                        description: "The CAs that may have issued the other side's certificate."
                    description: "The members' server certificate, and the CAs of their clients. If omitted, the controller issues it."
                  clientSecret:
                    type: object
                    required:
                    - name
                    properties:
                      name:
                        type: string
                        pattern: "^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$"
                        maxLength: 253
                        description: "The name of a Secret in the cluster's namespace."
                    description: "On Kubernetes, instead of client: a Secret with tls.crt, tls.key and ca.crt, as cert-manager writes it."
                  peer:
                    type: object
                    required:
                    - certFile
                    - keyFile
                    properties:
                      certFile:
                        type: string
                        minLength: 1
                        description: "The certificate, in PEM. It must be valid for server and client authentication, and for the members' addresses."
                      keyFile:
                        type: string
                        minLength: 1
                        description: "The certificate's unencrypted key, in PEM."
                      caFile:
                        type: string
                        minLength: 1
                        description: "The CAs that may have issued the other side's certificate."
                    description: "The members' peer certificate. If omitted, the controller issues it."
                  peerSecret:
                    type: object
                    required:
                    - name
                    properties:
                      name:
                        type: string
                        pattern: "^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$"
                        maxLength: 253
                        description: "The name of a Secret in the cluster's namespace."
                    description: "On Kubernetes, instead of peer: a Secret with tls.crt, tls.key and ca.crt, as cert-manager writes it."
                  dnsNames:
                    type: array
                    items:
                      type: string
                      minLength: 1
                      maxLength: 253
                    description: "Additional DNS names for issued server certificates, such as a load balancer's."
                  ipAddresses:
                    type: array
                    items:
                      type: string
                      minLength: 1
                    description: Additional IP addresses for issued server certificates.
                description: "TLS for clients and peers. With {}, the controller issues the certificates. That is the default for a new cluster, unless it is on loopback."
              auth:
                type: object
                properties:
                  rootPasswordFile:
                    type: string
                    minLength: 1
                    description: "A file on the controller's host with the root password. Changing the file changes the password."
                  rootPasswordSecret:
                    type: object
                    required:
                    - name
                    properties:
                      name:
                        type: string
                        description: The name of the Secret.
                      key:
                        type: string
                        description: The key in the Secret that holds the password.
                        default: password
                    description: "On Kubernetes, instead of a file: a Secret in the cluster's namespace."
                  jwt:
                    type: object
                    required:
                    - secretName
                    properties:
                      secretName:
                        type: string
                        description: "A Secret in the cluster's namespace with the private key."
                      secretKey:
                        type: string
                        description: The key in the Secret that holds the private key.
                        default: jwt-token.pem
                      signMethod:
                        type: string
                        enum:
                        - RS256
                        - RS384
                        - RS512
                        - PS256
                        - PS384
                        - PS512
                        - ES256
                        - ES384
                        - ES512
                        - HS256
                        - HS384
                        - HS512
                        - EdDSA
                        description: The algorithm that signs tokens.
                        default: RS256
                      ttl:
                        type: string
                        pattern: "^([0-9]+(d|h|m|s|ms|us|ns))+$"
                        description: How long a token is valid.
                        default: 5m
                    description: "On Kubernetes: members issue JSON Web Tokens instead of simple tokens."
                description: "Enables etcd's authentication, and has the controller authenticate as root. Without it, you manage users yourself."
              backup:
                type: object
                properties:
                  store:
                    type: object
                    properties:
                      directory:
                        type: object
                        required:
                        - path
                        properties:
                          path:
                            type: string
                            minLength: 1
                            description: "The directory. A relative path is resolved against the controller's working directory. Outside ./backups, it must exist."
                        description: "A directory on the controller's host. The default is ./backups/NAME."
                      s3:
                        type: object
                        required:
                        - bucket
                        properties:
                          endpoint:
                            type: string
                            pattern: "^https?://[^/?#@]+$"
                            description: "The store's URL, without the bucket. The default is AWS."
                          bucket:
                            type: string
                            pattern: "^[a-z0-9][-.a-z0-9]{1,61}[a-z0-9]$"
                            description: "The bucket's name. It must exist."
                          prefix:
                            type: string
                            pattern: "^([-_.A-Za-z0-9]+(/[-_.A-Za-z0-9]+)*)?$"
                            maxLength: 512
                            description: "The prefix of the cluster's objects. The default is the cluster's NAMESPACE/NAME."
                          region:
                            type: string
                            pattern: "^[A-Za-z0-9]([-A-Za-z0-9]*[A-Za-z0-9])?$"
                            maxLength: 63
                            description: "The bucket's region. If omitted, it is discovered."
                          credentialsFile:
                            type: string
                            minLength: 1
                            description: "A credentials file in the format of ~/.aws/credentials. The default is the controller's environment."
                          credentialsSecret:
                            type: object
                            required:
                            - name
                            properties:
                              name:
                                type: string
                                pattern: "^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$"
                                maxLength: 253
                                description: "The name of a Secret in the cluster's namespace."
                            description: "On Kubernetes, a Secret with AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, instead of the operator's credentials."
                          addressing:
                            type: string
                            enum:
                            - Path
                            - Host
                            description: Whether the bucket is named in the Path or the Host of requests. The default is Host for AWS, and Path for other stores.
                          caFile:
                            type: string
                            minLength: 1
                            description: "The CA certificates to trust, in PEM. The default is the system's CAs."
                          caSecret:
                            type: object
                            required:
                            - name
                            properties:
                              name:
                                type: string
                                pattern: "^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$"
                                maxLength: 253
                                description: "The name of a Secret in the cluster's namespace."
                            description: "On Kubernetes, instead of caFile: a Secret with ca.crt."
                          serverSideEncryption:
                            type: string
                            enum:
                            - AES256
                            - aws:kms
                            description: Has the store encrypt objects at rest, with AES256 or aws:kms.
                          kmsKeyId:
                            type: string
                            description: The ID or ARN of the key for aws:kms.
                        description: An S3-compatible bucket, instead of a directory.
                    description: Where backups are stored.
                  supersedes:
                    type: string
                    description: "The uid of an earlier cluster whose backups are in the way. This cluster may then start empty and take over the store; the earlier backups are kept. It takes effect once that cluster's sign of life has expired. For an external cluster, the value that BackupReady names."
                  sharedWith:
                    type: array
                    items:
                      type: string
                      pattern: "^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$"
                      maxLength: 253
                    description: On Kubernetes, other namespaces that may restore these backups.
                  schedule:
                    type: string
                    description: "The snapshot schedule, as five cron fields. Runs start after a fixed delay of under 5 minutes, which differs between clusters. The default is every six hours."
                  timeZone:
                    type: string
                    minLength: 1
                    description: The IANA time zone of the schedule. The default is UTC.
                  suspend:
                    type: boolean
                    description: While true, no scheduled snapshots are taken. The WAL archive continues, with the snapshots that it needs.
                    default: false
                  archive:
                    type: object
                    properties:
                      maxLag:
                        type: string
                        pattern: "^([0-9]+(d|h|m|s|ms|us|ns))+$"
                        description: How far the WAL archive may lag behind the cluster before a condition reports it.
                        default: 5s
                      spoolLimit:
                        x-kubernetes-int-or-string: true
                        pattern: "^[0-9]+([.][0-9]+)?(k|Ki|M|Mi|G|Gi|T|Ti|P|Pi|E|Ei)?$"
                        description: "How much WAL may wait on the controller's host to be uploaded. At this size, archiving pauses."
                        default: 2Gi
                    description: Settings of the WAL archive, for point-in-time recovery. It is on by default.
                  verification:
                    type: object
                    properties:
                      schedule:
                        type: string
                        description: The verification schedule, as five cron fields, in the time zone of the backups.
                        default: "30 3 * * *"
                      level:
                        type: string
                        enum:
                        - Checksum
                        - Restore
                        description: Restore builds a data directory from the snapshot and compares its keys. Checksum only reads the file.
                        default: Restore
                    description: When snapshots are verified, by restoring them. The default is daily.
                  retention:
                    type: object
                    properties:
                      keepLast:
                        type: integer
                        format: int64
                        minimum: 1
                        maximum: 100000
                        description: The number of newest snapshots to keep.
                        default: 10
                      hourly:
                        type: integer
                        format: int64
                        minimum: 0
                        maximum: 100000
                        description: Keep the newest snapshot of this many hours. Hours without a snapshot do not count.
                        default: 0
                      daily:
                        type: integer
                        format: int64
                        minimum: 0
                        maximum: 100000
                        description: Keep the newest snapshot of this many days. Days without a snapshot do not count.
                        default: 0
                      weekly:
                        type: integer
                        format: int64
                        minimum: 0
                        maximum: 100000
                        description: Keep the newest snapshot of this many ISO weeks. Weeks without a snapshot do not count.
                        default: 0
                      monthly:
                        type: integer
                        format: int64
                        minimum: 0
                        maximum: 100000
                        description: Keep the newest snapshot of this many months. Months without a snapshot do not count.
                        default: 0
                      yearly:
                        type: integer
                        format: int64
                        minimum: 0
                        maximum: 100000
                        description: Keep the newest snapshot of this many years. Years without a snapshot do not count.
                        default: 0
                      window:
                        type: string
                        pattern: "^([0-9]+(d|h|m|s|ms|us|ns))+$"
                        description: "Keep the snapshots and the WAL that restore every point of this last period. In the first store, the default is 7d unless keepLast is below 10 or daily is 7 or more."
                      walOnlyInWindow:
                        type: boolean
                        description: Remove the WAL before the window. Older snapshots then have no point-in-time recovery.
                        default: false
                    description: Which backups are kept. The default is every point of the last seven days, and the ten newest snapshots.
                  compression:
                    type: string
                    enum:
                    - zstd
                    description: How new snapshots and WAL segments are compressed. The default is zstd.
                  encryption:
                    type: object
                    properties:
                      recipients:
                        type: array
                        items:
                          type: string
                          pattern: "^age1[02-9ac-hj-np-z]{58}$"
                        description: The age public keys to encrypt new backups for. Existing backups keep their recipients.
                      identityFile:
                        type: string
                        minLength: 1
                        description: "A file on the controller's host with age private keys. Only restores and verification need it."
                      identitySecret:
                        type: object
                        required:
                        - name
                        properties:
                          name:
                            type: string
                            description: The name of the Secret.
                          key:
                            type: string
                            description: The key in the Secret that holds the identities.
                            default: identity
                        description: "On Kubernetes, instead of a file: a Secret in the cluster's namespace."
                    description: Encrypts new snapshots and WAL segments with age.
                  copies:
                    type: array
                    items:
                      type: object
                      required:
                      - name
                      - store
                      properties:
                        name:
                          type: string
                          pattern: "^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$"
                          maxLength: 253
                          description: "The copy's name in the status, metrics and commands."
                        store:
                          type: object
                          properties:
                            directory:
                              type: object
                              required:
                              - path
                              properties:
                                path:
                                  type: string
                                  minLength: 1
                                  description: "The directory. A relative path is resolved against the controller's working directory. Outside ./backups, it must exist."
                              description: "A directory on the controller's host. The default is ./backups/NAME."
                            s3:
                              type: object
                              required:
                              - bucket
                              properties:
                                endpoint:
                                  type: string
                                  pattern: "^https?://[^/?#@]+$"
                                  description: "The store's URL, without the bucket. The default is AWS."
                                bucket:
                                  type: string
                                  pattern: "^[a-z0-9][-.a-z0-9]{1,61}[a-z0-9]$"
                                  description: "The bucket's name. It must exist."
                                prefix:
                                  type: string
                                  pattern: "^([-_.A-Za-z0-9]+(/[-_.A-Za-z0-9]+)*)?$"
                                  maxLength: 512
                                  description: "The prefix of the cluster's objects. The default is the cluster's NAMESPACE/NAME."
                                region:
                                  type: string
                                  pattern: "^[A-Za-z0-9]([-A-Za-z0-9]*[A-Za-z0-9])?$"
                                  maxLength: 63
                                  description: "The bucket's region. If omitted, it is discovered."
                                credentialsFile:
                                  type: string
                                  minLength: 1
                                  description: "A credentials file in the format of ~/.aws/credentials. The default is the controller's environment."
                                credentialsSecret:
                                  type: object
                                  required:
                                  - name
                                  properties:
                                    name:
                                      type: string
                                      pattern: "^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$"
                                      maxLength: 253
                                      description: "The name of a Secret in the cluster's namespace."
                                  description: "On Kubernetes, a Secret with AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, instead of the operator's credentials."
                                addressing:
                                  type: string
                                  enum:
                                  - Path
                                  - Host
                                  description: Whether the bucket is named in the Path or the Host of requests. The default is Host for AWS, and Path for other stores.
                                caFile:
                                  type: string
                                  minLength: 1
                                  description: "The CA certificates to trust, in PEM. The default is the system's CAs."
                                caSecret:
                                  type: object
                                  required:
                                  - name
                                  properties:
                                    name:
                                      type: string
                                      pattern: "^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$"
                                      maxLength: 253
                                      description: "The name of a Secret in the cluster's namespace."
                                  description: "On Kubernetes, instead of caFile: a Secret with ca.crt."
                                serverSideEncryption:
                                  type: string
                                  enum:
                                  - AES256
                                  - aws:kms
                                  description: Has the store encrypt objects at rest, with AES256 or aws:kms.
                                kmsKeyId:
                                  type: string
                                  description: The ID or ARN of the key for aws:kms.
                              description: An S3-compatible bucket, instead of a directory.
                          description: A directory or a bucket, with the fields of the first store.
                        retention:
                          type: object
                          properties:
                            keepLast:
                              type: integer
                              format: int64
                              minimum: 1
                              maximum: 100000
                              description: The number of newest snapshots to keep.
                              default: 10
                            hourly:
                              type: integer
                              format: int64
                              minimum: 0
                              maximum: 100000
                              description: Keep the newest snapshot of this many hours. Hours without a snapshot do not count.
                              default: 0
                            daily:
                              type: integer
                              format: int64
                              minimum: 0
                              maximum: 100000
                              description: Keep the newest snapshot of this many days. Days without a snapshot do not count.
                              default: 0
                            weekly:
                              type: integer
                              format: int64
                              minimum: 0
                              maximum: 100000
                              description: Keep the newest snapshot of this many ISO weeks. Weeks without a snapshot do not count.
                              default: 0
                            monthly:
                              type: integer
                              format: int64
                              minimum: 0
                              maximum: 100000
                              description: Keep the newest snapshot of this many months. Months without a snapshot do not count.
                              default: 0
                            yearly:
                              type: integer
                              format: int64
                              minimum: 0
                              maximum: 100000
                              description: Keep the newest snapshot of this many years. Years without a snapshot do not count.
                              default: 0
                            window:
                              type: string
                              pattern: "^([0-9]+(d|h|m|s|ms|us|ns))+$"
                              description: "Keep the snapshots and the WAL that restore every point of this last period. In the first store, the default is 7d unless keepLast is below 10 or daily is 7 or more."
                            walOnlyInWindow:
                              type: boolean
                              description: Remove the WAL before the window. Older snapshots then have no point-in-time recovery.
                              default: false
                          description: "Which snapshots it keeps. The default is the first store's rules."
                        maxLag:
                          type: string
                          pattern: "^([0-9]+(d|h|m|s|ms|us|ns))+$"
                          description: "How far it may lag behind the first store's WAL archive before a condition reports it."
                          default: 30s
                    description: Further stores that the backups are copied to.
                  replica:
                    type: object
                    properties:
                      history:
                        type: string
                        pattern: "^([0-9]+(d|h|m|s|ms|us|ns))+$"
                        description: How far back the replica can be rewound. Older points are restored from a snapshot.
                        default: 1h
                    description: "Keeps a warm replica in plaintext on the controller's disk, for fast restores and continuous verification."
                  heartbeat:
                    type: object
                    properties:
                      urlFile:
                        type: string
                        minLength: 1
                        description: "A file on the controller's host that holds the URL."
                      urlSecret:
                        type: object
                        required:
                        - name
                        properties:
                          name:
                            type: string
                            pattern: "^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$"
                            maxLength: 253
                            description: "The name of a Secret in the cluster's namespace."
                        description: "On Kubernetes, instead of a file: a Secret with the key url."
                      interval:
                        type: string
                        pattern: "^([0-9]+(d|h|m|s|ms|us|ns))+$"
                        description: The time between two requests.
                        default: 1m
                    description: A URL that is requested only while backups are good.
                  disable:
                    type: array
                    items:
                      type: string
                      enum:
                      - schedule
                      - archive
                      - compression
                      - verification
                      - window
                      - encryption
                    description: "The defaults to turn off: schedule, archive, compression, verification, the retention's window, or the requirement of encryption."
                description: "Backups: with a store alone, snapshots, the WAL archive and daily verification. Without it, there are none."
              maintenance:
                type: object
                properties:
                  compaction:
                    type: object
                    required:
                    - retention
                    properties:
                      mode:
                        type: string
                        enum:
                        - Periodic
                        - Revision
                        description: Whether retention is a duration or a number of revisions.
                        default: Periodic
                      retention:
                        x-kubernetes-int-or-string: true
                        description: "How much history to keep: for example 1h with Periodic, or 10000 with Revision."
                    description: "How much history to keep. If omitted, a managed cluster's oldest history is compacted when it nears its quota."
                  defragmentation:
                    type: object
                    properties:
                      schedule:
                        type: string
                        description: The defragmentation schedule, as five cron fields. If omitted, members are defragmented whenever they pass the thresholds.
                      timeZone:
                        type: string
                        minLength: 1
                        description: The IANA time zone of the schedule. The default is UTC.
                      minFragmentation:
                        type: string
                        pattern: "^([0-9]|[1-9][0-9]|100)%$"
                        description: "The share of a member's database that must be free before it is defragmented."
                        default: 45%
                      minReclaim:
                        x-kubernetes-int-or-string: true
                        pattern: "^[0-9]+([.][0-9]+)?(k|Ki|M|Mi|G|Gi|T|Ti|P|Pi|E|Ei)?$"
                        description: The number of bytes that defragmentation must be able to free.
                        default: 100Mi
                    description: "When to defragment members. If omitted, a managed cluster's are defragmented when they near their quota."
                description: When to compact and defragment.
              recovery:
                type: object
                properties:
                  quorumLoss:
                    type: object
                    properties:
                      mode:
                        type: string
                        enum:
                        - Manual
                        - Approve
                        - Automatic
                        description: Manual does nothing, Approve plans a restore and waits for approval, and Automatic restores the cluster.
                        default: Approve
                      waitFor:
                        type: string
                        pattern: "^([0-9]+(d|h|m|s|ms|us|ns))+$"
                        description: How long quorum must be lost before a recovery is planned.
                        default: 1m
                    description: What to do when more members are permanently lost than the cluster tolerates.
                  memberLoss:
                    type: object
                    properties:
                      replaceAfter:
                        type: string
                        pattern: "^([0-9]+(d|h|m|s|ms|us|ns))+$"
                        description: How long a member must be down before it is replaced.
                        default: 5m
                    description: What to do when a single member is lost.
                  keepRemoved:
                    type: string
                    pattern: "^([0-9]+(d|h|m|s|ms|us|ns))+$"
                    description: "How long to keep data that was moved aside to removed/. The default is 7d for a new cluster, and forever for an older or adopted one. What the last restore moved aside is always kept."
                description: What to do when a member or quorum is lost.
              bootstrap:
                type: object
                properties:
                  mode:
                    type: string
                    enum:
                    - Auto
                    description: Auto starts a new cluster with retained data, else with the latest point in its backup store, else empty.
                  restore:
                    type: object
                    properties:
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
                    description: The backup that the cluster is created from. It is restored only once.
                  adopt:
                    type: object
                    required:
                    - endpoints
                    properties:
                      endpoints:
                        type: array
                        items:
                          type: string
                          pattern: "^https?://[^/?#@ ]+:[0-9]{1,5}$"
                        description: Client URLs of the running cluster. One is enough to find the other members.
                      clusterID:
                        type: string
                        pattern: "^[0-9a-f]{1,16}$"
                        description: The ID of the running cluster, in hexadecimal. Setting it approves the adoption; until then the cluster is only inspected.
                      client:
                        type: object
                        required:
                        - certFile
                        - keyFile
                        properties:
                          certFile:
                            type: string
                            minLength: 1
                            description: "The certificate, in PEM. It must be valid for server and client authentication, and for the members' addresses."
                          keyFile:
                            type: string
                            minLength: 1
                            description: "The certificate's unencrypted key, in PEM."
                          caFile:
                            type: string
                            minLength: 1
                            description: "The CAs that may have issued the other side's certificate."
                        description: The client certificate for its members, if they require one.
                      authority:
                        type: object
                        required:
                        - certFile
                        - keyFile
                        properties:
                          certFile:
                            type: string
                            minLength: 1
                            description: "The certificate, in PEM. It must be valid for server and client authentication, and for the members' addresses."
                          keyFile:
                            type: string
                            minLength: 1
                            description: "The certificate's unencrypted key, in PEM."
                          caFile:
                            type: string
                            minLength: 1
                            description: "The CAs that may have issued the other side's certificate."
                        description: "The certificate and key of its CA, which issues the new members' certificates."
                      passwordFile:
                        type: string
                        minLength: 1
                        description: A file with its root password.
                      clientSecret:
                        type: object
                        required:
                        - name
                        properties:
                          name:
                            type: string
                            pattern: "^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$"
                            maxLength: 253
                            description: "The name of a Secret in the cluster's namespace."
                        description: "On Kubernetes, instead of client: a Secret with tls.crt, tls.key and ca.crt."
                      authoritySecret:
                        type: object
                        required:
                        - name
                        properties:
                          name:
                            type: string
                            pattern: "^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$"
                            maxLength: 253
                            description: "The name of a Secret in the cluster's namespace."
                        description: "On Kubernetes, instead of authority: a Secret with tls.crt and tls.key."
                      passwordSecret:
                        type: object
                        required:
                        - name
                        properties:
                          name:
                            type: string
                            description: The name of the Secret.
                          key:
                            type: string
                            description: The key in the Secret that holds the password.
                            default: password
                        description: "On Kubernetes, instead of passwordFile: a Secret with the password."
                      inPlace:
                        type: boolean
                        description: Keep the existing processes and their data in place, instead of replacing the members.
                        default: false
                      keepLastMember:
                        type: boolean
                        description: Keep the old member at the first endpoint while clients move. Set it to false to finish the adoption.
                        default: false
                    description: A running etcd cluster to adopt, by replacing its members one at a time without downtime.
                description: "The cluster's initial data: a backup to restore at creation, or a running cluster to adopt."
              external:
                type: object
                required:
                - endpoints
                properties:
                  endpoints:
                    type: array
                    items:
                      type: string
                      pattern: "^https?://[^/?#@ ]+:[0-9]{1,5}$|^unixs?:///."
                    description: Client URLs of its members. One is enough to find the others.
                  clusterID:
                    type: string
                    pattern: "^[0-9a-f]{1,16}$"
                    description: "The cluster's ID, in hexadecimal. If omitted, it is pinned at first contact. Set it to accept a new one."
                  caFile:
                    type: string
                    minLength: 1
                    description: "The CA of the members' server certificates, in PEM."
                  certFile:
                    type: string
                    minLength: 1
                    description: The client certificate, in PEM.
                  keyFile:
                    type: string
                    minLength: 1
                    description: "The client certificate's unencrypted key, in PEM."
                  clientSecret:
                    type: object
                    required:
                    - name
                    properties:
                      name:
                        type: string
                        pattern: "^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$"
                        maxLength: 253
                        description: "The name of a Secret in the cluster's namespace."
                    description: "On Kubernetes, instead of the three files: a Secret with tls.crt, tls.key and ca.crt."
                  user:
                    type: string
                    description: The user that the password belongs to. It needs the root role.
                    default: root
                  passwordFile:
                    type: string
                    minLength: 1
                    description: "A file with the user's password."
                  passwordSecret:
                    type: object
                    required:
                    - name
                    properties:
                      name:
                        type: string
                        description: The name of the Secret.
                      key:
                        type: string
                        description: The key in the Secret that holds the password.
                        default: password
                    description: "On Kubernetes, instead of passwordFile: a Secret with the password."
                  metricsURLs:
                    type: array
                    items:
                      type: string
                      pattern: "^https?://[^/?#@ ]+:[0-9]{1,5}$"
                    description: "Each member's --listen-metrics-urls, without a path, if the client URLs do not serve /metrics."
                  quota:
                    x-kubernetes-int-or-string: true
                    pattern: "^[0-9]+([.][0-9]+)?(k|Ki|M|Mi|G|Gi|T|Ti|P|Pi|E|Ei)?$"
                    description: The --quota-backend-bytes of members that do not report it. It does not change their quota.
                  clearNoSpace:
                    type: boolean
                    description: After a NOSPACE alarm, defragment, compact all history if that is not enough, and clear the alarm.
                    default: false
                  hostFiles:
                    type: array
                    items:
                      type: string
                      minLength: 1
                    description: "Files and directories of the controller's host to back up, encrypted. Only a spec file may name them."
                description: A cluster that something else runs, which is backed up and monitored through its client API.
              paused:
                type: boolean
                description: While true, the controller observes the cluster and changes nothing.
                default: false
              hibernated:
                type: boolean
                description: While true, the members are stopped. Their data is kept, and the WAL archive gets their last writes.
                default: false
              standby:
                type: object
                required:
                - store
                properties:
                  store:
                    type: object
                    properties:
                      directory:
                        type: object
                        required:
                        - path
                        properties:
                          path:
                            type: string
                            minLength: 1
                            description: "The directory. A relative path is resolved against the controller's working directory. Outside ./backups, it must exist."
                        description: "A directory on the controller's host. The default is ./backups/NAME."
                      s3:
                        type: object
                        required:
                        - bucket
                        properties:
                          endpoint:
                            type: string
                            pattern: "^https?://[^/?#@]+$"
                            description: "The store's URL, without the bucket. The default is AWS."
                          bucket:
                            type: string
                            pattern: "^[a-z0-9][-.a-z0-9]{1,61}[a-z0-9]$"
                            description: "The bucket's name. It must exist."
                          prefix:
                            type: string
                            pattern: "^([-_.A-Za-z0-9]+(/[-_.A-Za-z0-9]+)*)?$"
                            maxLength: 512
                            description: "The prefix of the cluster's objects. The default is the cluster's NAMESPACE/NAME."
                          region:
                            type: string
                            pattern: "^[A-Za-z0-9]([-A-Za-z0-9]*[A-Za-z0-9])?$"
                            maxLength: 63
                            description: "The bucket's region. If omitted, it is discovered."
                          credentialsFile:
                            type: string
                            minLength: 1
                            description: "A credentials file in the format of ~/.aws/credentials. The default is the controller's environment."
                          credentialsSecret:
                            type: object
                            required:
                            - name
                            properties:
                              name:
                                type: string
                                pattern: "^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$"
                                maxLength: 253
                                description: "The name of a Secret in the cluster's namespace."
                            description: "On Kubernetes, a Secret with AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, instead of the operator's credentials."
                          addressing:
                            type: string
                            enum:
                            - Path
                            - Host
                            description: Whether the bucket is named in the Path or the Host of requests. The default is Host for AWS, and Path for other stores.
                          caFile:
                            type: string
                            minLength: 1
                            description: "The CA certificates to trust, in PEM. The default is the system's CAs."
                          caSecret:
                            type: object
                            required:
                            - name
                            properties:
                              name:
                                type: string
                                pattern: "^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$"
                                maxLength: 253
                                description: "The name of a Secret in the cluster's namespace."
                            description: "On Kubernetes, instead of caFile: a Secret with ca.crt."
                          serverSideEncryption:
                            type: string
                            enum:
                            - AES256
                            - aws:kms
                            description: Has the store encrypt objects at rest, with AES256 or aws:kms.
                          kmsKeyId:
                            type: string
                            description: The ID or ARN of the key for aws:kms.
                        description: An S3-compatible bucket, instead of a directory.
                    description: "The other site's backup store, or a copy of it. It is only read."
                  maxLag:
                    type: string
                    pattern: "^([0-9]+(d|h|m|s|ms|us|ns))+$"
                    description: How far the standby may lag behind its source before a condition reports it.
                    default: 5m
                description: "The other site's backups. A new cluster follows them without members, until a restore promotes it."
              deletionPolicy:
                type: string
                enum:
                - Retain
                - SnapshotThenDelete
                - Delete
                description: "What happens to the members' data when the cluster is deleted. Retain keeps it, Delete removes it, and SnapshotThenDelete removes it after a final snapshot."
                default: Retain
            description: "The object's desired state."
          status:
            type: object
            properties:
              observedGeneration:
                type: integer
                format: int64
                description: The generation of the spec that this status describes.
              phase:
                type: string
                description: "Pending, Creating, Running, Scaling, Degraded, NOSPACE, QuorumLost, Recovering, Paused, Hibernating, Hibernated, Standby or Deleting."
              clusterID:
                type: string
                description: The etcd cluster ID, in hexadecimal.
              timelineID:
                type: string
                description: For an external cluster, the ID that its new backups are stored under.
              rollbackID:
                type: string
                description: For an external cluster, the ID of a rollback that is yet to be accepted.
              replacedClusterID:
                type: string
                description: The value of spec.external.clusterID, if a restore replaced it.
              token:
                type: string
                description: The current initial cluster token.
              leader:
                type: string
                description: The name of the leader.
              readyReplicas:
                type: integer
                format: int64
                description: The number of healthy voting members.
              selector:
                type: string
                description: "The label selector of the members' pods. Absent if members do not run in pods."
              revision:
                type: integer
                format: int64
                description: The highest revision observed.
              members:
                type: array
                items:
                  type: object
                  required:
                  - name
                  properties:
                    name:
                      type: string
                      description: "The member's name in etcd: the cluster's name and an ordinal."
                    id:
                      type: string
                      description: "The member's etcd ID, in hexadecimal. Empty until it is known."
                    role:
                      type: string
                      description: Leader, Follower or Learner. Empty if unknown.
                    state:
                      type: string
                      description: Starting, Ready, Learner, Unhealthy, Removing, Stopped or Unknown.
                    endpoint:
                      type: string
                      description: "The member's client URL."
                    peerURL:
                      type: string
                      description: "The member's peer URL."
                    host:
                      type: string
                      description: The host or node that the member runs on.
                    zone:
                      type: string
                      description: The zone of that host or node.
                    pid:
                      type: integer
                      format: int32
                      description: "The member's process ID. Absent while it is not running."
                    dataDirectory:
                      type: string
                      description: "The member's data directory."
                    engine:
                      type: string
                      description: Native or Etcd. Absent until it is known.
                    version:
                      type: string
                      description: The etcd version that it reports.
                    runsOldProgram:
                      type: boolean
                      description: Whether its binary was replaced after it started.
                    dbSize:
                      type: integer
                      format: int64
                      description: The size of the database file, in bytes.
                    dbSizeInUse:
                      type: integer
                      format: int64
                      description: The bytes in use. Defragmentation frees the rest.
                    raftTerm:
                      type: integer
                      format: int64
                      minimum: 0
                      description: "The member's Raft term."
                    raftIndex:
                      type: integer
                      format: int64
                      minimum: 0
                      description: The index of its last Raft entry.
                    unreachable:
                      type: boolean
                      description: Whether its host or pod is unreachable.
                    dataDiffers:
                      type: boolean
                      description: Whether its data differs from that of a majority of the members.
                    unhealthySince:
                      type: string
                      format: date-time
                      description: When it became unhealthy.
                    disruption:
                      type: string
                      description: Restarting or Defragmenting, while the controller has taken it out of service on purpose.
                    errors:
                      type: array
                      items:
                        type: string
                      description: The errors that the member reports.
                description: Each member, as last observed.
              lastMemberNumber:
                type: integer
                format: int64
                description: The highest ordinal in the name of a member in a pod. Ordinals are never reused.
              moveAttempts:
                type: integer
                format: int64
                description: Attempts to move a member to another storage class, zone or node since one succeeded, or the spec changed.
              acceptedRequests:
                type: array
                items:
                  type: string
                description: Fingerprints of the request annotations that were accepted, and are not reported as ignored afterwards.
              defaults:
                type: array
                items:
                  type: string
                  enum:
                  - TLS
                  - KeepRemoved
                  - Encryption
                  - WALExpiry
                  - NetworkPolicy
                description: The defaults for new clusters that apply to this one. A restored cluster keeps those of its ancestor.
              holdsKubernetesData:
                type: boolean
                description: "True once a Kubernetes cluster's objects have been seen in it, which a bucket gets only encrypted."
              backup:
                type: object
                properties:
                  lastSnapshot:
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
                    description: The newest complete snapshot.
                  oldestSnapshot:
                    type: string
                    format: date-time
                    description: When the oldest complete snapshot was taken.
                  lastVerified:
                    type: string
                    format: date-time
                    description: When a snapshot was last verified successfully.
                  lastScheduledTime:
                    type: string
                    format: date-time
                    description: The latest scheduled time for which a snapshot was taken or abandoned.
                  nextScheduledTime:
                    type: string
                    format: date-time
                    description: When the next snapshot is due.
                  missedRuns:
                    type: integer
                    format: int64
                    description: The number of scheduled snapshots that were missed.
                  lastFailure:
                    type: string
                    description: The error of the last failed snapshot.
                  failedSnapshots:
                    type: integer
                    format: int64
                    description: Snapshots that could not be taken.
                  recoveryWindow:
                    type: object
                    required:
                    - earliest
                    - latest
                    properties:
                      earliest:
                        type: string
                        format: date-time
                        description: The earliest point in time that can be restored.
                      latest:
                        type: string
                        format: date-time
                        description: The latest point in time that can be restored.
                      byRevision:
                        type: object
                        required:
                        - revision
                        - time
                        properties:
                          revision:
                            type: integer
                            format: int64
                            description: The earliest of those revisions.
                          time:
                            type: string
                            format: date-time
                            description: When it had been written.
                        description: "How far back every revision can be restored, if that is before an outage or a jump of the controller's clock."
                    description: The newest period in which every point in time can be restored from the backup store.
                  archiveLag:
                    type: object
                    required:
                    - revisions
                    - seconds
                    properties:
                      revisions:
                        type: integer
                        format: int64
                        description: The number of WAL entries that are not archived yet.
                      seconds:
                        type: integer
                        format: int64
                        description: How long ago the WAL archive was last up to date.
                    description: How far the WAL archive is behind.
                  verification:
                    type: object
                    properties:
                      lastScheduledTime:
                        type: string
                        format: date-time
                        description: When the last scheduled verification started.
                      nextScheduledTime:
                        type: string
                        format: date-time
                        description: When the next verification is due.
                      runs:
                        type: integer
                        format: int64
                        description: The number of scheduled verifications that have started.
                      disabledAt:
                        type: string
                        format: date-time
                        description: When verification was disabled in the spec.
                      pendingSince:
                        type: string
                        format: date-time
                        description: When the first scheduled verification after the last success started.
                      underWay:
                        type: object
                        required:
                        - snapshot
                        - since
                        properties:
                          snapshot:
                            type: string
                            description: The name of the snapshot.
                          since:
                            type: string
                            format: date-time
                            description: When the verification was requested.
                          copy:
                            type: string
                            description: The name of the backup copy that is verified. Absent for the first store.
                        description: The verification in progress.
                      proofs:
                        type: array
                        items:
                          type: object
                          required:
                          - snapshot
                          - takenAt
                          - time
                          properties:
                            snapshot:
                              type: string
                              description: The name of the snapshot.
                            number:
                              type: integer
                              format: int64
                              description: "The snapshot's position among the others."
                            takenAt:
                              type: string
                              format: date-time
                              description: When the snapshot was taken.
                            revision:
                              type: integer
                              format: int64
                              description: The revision that it holds.
                            result:
                              type: string
                              description: "Checked, Restored, Compared with the member's keys, Damaged, or Unknown."
                            time:
                              type: string
                              format: date-time
                              description: When the verification finished.
                            restoreMilliseconds:
                              type: integer
                              format: int64
                              description: How long the restore took.
                            message:
                              type: string
                              description: What is wrong, or why the result is unknown.
                            replayedRevision:
                              type: integer
                              format: int64
                              description: The revision that replaying the WAL archive reached.
                            damagedSegments:
                              type: array
                              items:
                                type: object
                                required:
                                - path
                                properties:
                                  path:
                                    type: string
                                    description: The path or URI of the segment.
                                  lastEntry:
                                    type: integer
                                    format: int64
                                    description: The index of the last entry that can be read.
                                  lastTime:
                                    type: string
                                    format: date-time
                                    description: The last time that can be restored from the segment.
                                  lostThrough:
                                    type: integer
                                    format: int64
                                    description: The last entry known to be lost. Absent if only timestamps are lost.
                                  message:
                                    type: string
                                    description: What is wrong with the segment.
                              description: Damage in the WAL archive after the snapshot.
                        description: The last verification of each snapshot, the most recent last.
                    description: Which snapshots were verified, and how.
                  lastAgreement:
                    type: object
                    required:
                    - timelineID
                    - revision
                    - time
                    properties:
                      timelineID:
                        type: string
                        description: The timeline that the revision belongs to.
                      revision:
                        type: integer
                        format: int64
                        description: The revision that was compared.
                      time:
                        type: string
                        format: date-time
                        description: When it was compared.
                    description: When all members were last seen to have the same data.
                  divergences:
                    type: array
                    items:
                      type: object
                      required:
                      - member
                      - timelineID
                      - foundAt
                      properties:
                        member:
                          type: string
                          description: The name of the member.
                        timelineID:
                          type: string
                          description: The timeline whose backups are affected.
                        foundAt:
                          type: string
                          format: date-time
                          description: When the difference was confirmed.
                        lastAgreement:
                          type: object
                          required:
                          - timelineID
                          - revision
                          - time
                          properties:
                            timelineID:
                              type: string
                              description: The timeline that the revision belongs to.
                            revision:
                              type: integer
                              format: int64
                              description: The revision that was compared.
                            time:
                              type: string
                              format: date-time
                              description: When it was compared.
                          description: When the member last had the same data as the others.
                        affectsArchive:
                          type: boolean
                          description: Whether the archive may have been read from it since.
                    description: Members whose data differed, until a snapshot records which backups came from them.
                  storeID:
                    type: string
                    description: The ID of the store that has the last snapshot.
                  foundSnapshots:
                    type: array
                    items:
                      type: string
                    description: Until the cluster is created, the newest snapshot of its name that was found in each store.
                  writer:
                    type: object
                    required:
                    - uid
                    properties:
                      uid:
                        type: string
                        description: "The uid under which the cluster's controllers write to the store."
                      term:
                        type: integer
                        format: int64
                        description: "The writer's term, which rises with each takeover."
                      host:
                        type: string
                        description: The host of the controller that writes the backups.
                      standby:
                        type: boolean
                        description: Whether that is another controller.
                      standbyHosts:
                        type: array
                        items:
                          type: string
                        description: The hosts that last reported as ready.
                      stoppedHosts:
                        type: array
                        items:
                          type: string
                        description: The hosts that cannot take over. One that is absent is listed for a week.
                    description: For an external cluster, which of its controllers writes the backups.
                  policy:
                    type: object
                    properties:
                      shared:
                        type: object
                        properties:
                          id:
                            type: string
                            description: "The policy's ID, once it has been stored."
                          origin:
                            type: string
                            description: The store in which it was created.
                          settings:
                            type: array
                            items:
                              type: object
                              required:
                              - field
                              - value
                              properties:
                                field:
                                  type: string
                                  description: The path of the field in the spec.
                                value:
                                  type: string
                                  description: The value of that field, encoded as JSON.
                                revision:
                                  type: integer
                                  format: int64
                                  description: The higher revision wins. It is negative until the first edit.
                                host:
                                  type: string
                                  description: The host that set the value.
                            description: The fields of spec.backup that all hosts share.
                        description: "The policy in force. It overrides this host's spec."
                      declared:
                        type: object
                        additionalProperties:
                          type: string
                        description: "This host's own values, as JSON. A change of them is an edit."
                      migrating:
                        type: boolean
                        description: "Whether this host's settings from before an upgrade are yet to be added."
                      retiredRecipients:
                        type: array
                        items:
                          type: string
                        description: Former recipients, whose identities may no longer change the policy.
                      missingFiles:
                        type: array
                        items:
                          type: string
                        description: Files that the policy names, and that this host lacks.
                      problem:
                        type: string
                        description: Why this host and the store do not agree.
                      message:
                        type: string
                        description: The cause and the remedy.
                    description: For an external cluster, the backup policy that its controllers share.
                  findings:
                    type: array
                    items:
                      type: object
                      required:
                      - severity
                      properties:
                        severity:
                          type: string
                          description: "The severity of the finding: Critical, Unknown, Warning or Info."
                        reason:
                          type: string
                          description: The kind of finding, in CamelCase.
                        message:
                          type: string
                          description: A description of the finding for people.
                        condition:
                          type: string
                          description: The type of the condition that also reports the finding.
                        copy:
                          type: string
                          description: The name of the backup copy that the finding concerns.
                        preventsRestore:
                          type: boolean
                          description: Whether the backups that the status names cannot be found in the first store now.
                    description: The problems of the backups, the most severe first.
                  replica:
                    type: object
                    properties:
                      phase:
                        type: string
                        description: "The state of the replica: Building, Following or Failed."
                      message:
                        type: string
                        description: Why the replica does not advance.
                      timelineID:
                        type: string
                        description: The timeline that the replica follows.
                      revision:
                        type: integer
                        format: int64
                        description: The last revision that was replayed from the store.
                      sourceTime:
                        type: string
                        format: date-time
                        description: The last timestamp of the WAL archive that was replayed.
                      lagSeconds:
                        type: integer
                        format: int64
                        description: The age of sourceTime, in seconds.
                      oldestRevision:
                        type: integer
                        format: int64
                        description: The oldest revision that the replica can be rewound to.
                      sizeBytes:
                        type: integer
                        format: int64
                        description: "The size of the replica and its history on the controller's disk."
                      lastMatch:
                        type: object
                        required:
                        - revision
                        - time
                        properties:
                          revision:
                            type: integer
                            format: int64
                            description: The revision that was compared.
                          time:
                            type: string
                            format: date-time
                            description: When it was compared.
                        description: "The last comparison in which the replica had the members' HashKV."
                      lastMismatch:
                        type: object
                        required:
                        - revision
                        - time
                        properties:
                          revision:
                            type: integer
                            format: int64
                            description: The revision that was compared.
                          time:
                            type: string
                            format: date-time
                            description: When it was compared.
                        description: The last comparison in which it differed. Kept for a day.
                    description: The state of the warm replica.
                  copies:
                    type: array
                    items:
                      type: object
                      required:
                      - name
                      properties:
                        name:
                          type: string
                          description: The name of the copy in the spec.
                        store:
                          type: string
                          description: "The copy's path or URI, as a restore takes it."
                        storeID:
                          type: string
                          description: The ID of the store that was found there.
                        ready:
                          type: string
                          description: "Whether it is up to date: True, False or Unknown."
                        reason:
                          type: string
                          description: Why, in one word.
                        message:
                          type: string
                          description: What is wrong with the copy.
                        lastSnapshotTime:
                          type: string
                          format: date-time
                          description: When its newest snapshot was taken.
                        recoveryWindow:
                          type: object
                          required:
                          - earliest
                          - latest
                          properties:
                            earliest:
                              type: string
                              format: date-time
                              description: The earliest point in time that can be restored.
                            latest:
                              type: string
                              format: date-time
                              description: The latest point in time that can be restored.
                            byRevision:
                              type: object
                              required:
                              - revision
                              - time
                              properties:
                                revision:
                                  type: integer
                                  format: int64
                                  description: The earliest of those revisions.
                                time:
                                  type: string
                                  format: date-time
                                  description: When it had been written.
                              description: "How far back every revision can be restored, if that is before an outage or a jump of the controller's clock."
                          description: The newest period in which every point in time can be restored from it.
                        lagSeconds:
                          type: integer
                          format: int64
                          description: The age of the oldest backed-up data that it may lack.
                        verification:
                          type: object
                          properties:
                            lastScheduledTime:
                              type: string
                              format: date-time
                              description: When the last scheduled verification started.
                            nextScheduledTime:
                              type: string
                              format: date-time
                              description: When the next verification is due.
                            runs:
                              type: integer
                              format: int64
                              description: The number of scheduled verifications that have started.
                            disabledAt:
                              type: string
                              format: date-time
                              description: When verification was disabled in the spec.
                            pendingSince:
                              type: string
                              format: date-time
                              description: When the first scheduled verification after the last success started.
                            underWay:
                              type: object
                              required:
                              - snapshot
                              - since
                              properties:
                                snapshot:
                                  type: string
                                  description: The name of the snapshot.
                                since:
                                  type: string
                                  format: date-time
                                  description: When the verification was requested.
                                copy:
                                  type: string
                                  description: The name of the backup copy that is verified. Absent for the first store.
                              description: The verification in progress.
                            proofs:
                              type: array
                              items:
                                type: object
                                required:
                                - snapshot
                                - takenAt
                                - time
                                properties:
                                  snapshot:
                                    type: string
                                    description: The name of the snapshot.
                                  number:
                                    type: integer
                                    format: int64
                                    description: "The snapshot's position among the others."
                                  takenAt:
                                    type: string
                                    format: date-time
                                    description: When the snapshot was taken.
                                  revision:
                                    type: integer
                                    format: int64
                                    description: The revision that it holds.
                                  result:
                                    type: string
                                    description: "Checked, Restored, Compared with the member's keys, Damaged, or Unknown."
                                  time:
                                    type: string
                                    format: date-time
                                    description: When the verification finished.
                                  restoreMilliseconds:
                                    type: integer
                                    format: int64
                                    description: How long the restore took.
                                  message:
                                    type: string
                                    description: What is wrong, or why the result is unknown.
                                  replayedRevision:
                                    type: integer
                                    format: int64
                                    description: The revision that replaying the WAL archive reached.
                                  damagedSegments:
                                    type: array
                                    items:
                                      type: object
                                      required:
                                      - path
                                      properties:
                                        path:
                                          type: string
                                          description: The path or URI of the segment.
                                        lastEntry:
                                          type: integer
                                          format: int64
                                          description: The index of the last entry that can be read.
                                        lastTime:
                                          type: string
                                          format: date-time
                                          description: The last time that can be restored from the segment.
                                        lostThrough:
                                          type: integer
                                          format: int64
                                          description: The last entry known to be lost. Absent if only timestamps are lost.
                                        message:
                                          type: string
                                          description: What is wrong with the segment.
                                    description: Damage in the WAL archive after the snapshot.
                              description: The last verification of each snapshot, the most recent last.
                          description: "The schedule and the results of the copy's verifications."
                    description: Each copy of the backups.
                  pendingRemovals:
                    type: array
                    items:
                      type: object
                      properties:
                        copy:
                          type: string
                          description: The name of the copy. Absent for the first store.
                        id:
                          type: string
                          description: The ID of the change, which an approval names.
                        cause:
                          type: string
                          description: The change of policy that causes the removal.
                        deadline:
                          type: string
                          format: date-time
                          description: When the grace period ends.
                        snapshotCount:
                          type: integer
                          format: int64
                          description: The number of snapshots that will be removed.
                        walBefore:
                          type: string
                          format: date-time
                          description: The WAL before this time will be removed.
                    description: For each store, what a changed retention policy will remove after its grace period.
                  restoreSnapshots:
                    type: array
                    items:
                      type: string
                    description: The snapshots that retention spares because a restore needs them.
                  completedUnpins:
                    type: array
                    items:
                      type: string
                    description: The requested unpins that were carried out, and are not repeated.
                description: Snapshots and the WAL archive.
              maintenance:
                type: object
                properties:
                  lastCompactedRevision:
                    type: integer
                    format: int64
                    description: The revision of the last compaction.
                  lastCompactionTime:
                    type: string
                    format: date-time
                    description: When the last compaction ran.
                  defragmentationCycle:
                    type: string
                    format: date-time
                    description: When the last round of defragmentation started.
                  lastDefragmentation:
                    type: object
                    additionalProperties:
                      type: string
                      format: date-time
                    description: When each member was last defragmented.
                  request:
                    type: object
                    properties:
                      value:
                        type: string
                        description: "The value of the request's annotation."
                      compactTo:
                        type: integer
                        format: int64
                        description: The revision that is still to be compacted to.
                      defragment:
                        type: array
                        items:
                          type: string
                        description: The members that are still to be defragmented.
                      refusal:
                        type: string
                        description: Why the request was refused, or was not completed.
                      handled:
                        type: array
                        items:
                          type: string
                        description: Earlier requests, which do not run again.
                    description: The last request of quorate compact or quorate defragment.
                  quotaRaised:
                    type: boolean
                    description: Whether members have a higher quota until a restored database fits.
                  compaction:
                    type: object
                    required:
                    - retention
                    properties:
                      mode:
                        type: string
                        enum:
                        - Periodic
                        - Revision
                        description: Whether retention is a duration or a number of revisions.
                      retention:
                        x-kubernetes-int-or-string: true
                        description: "How much history to keep: for example 1h with Periodic, or 10000 with Revision."
                    description: The value of spec.maintenance.compaction that last took effect.
                  compactionPending:
                    type: object
                    required:
                    - retention
                    properties:
                      mode:
                        type: string
                        enum:
                        - Periodic
                        - Revision
                        description: Whether retention is a duration or a number of revisions.
                      retention:
                        x-kubernetes-int-or-string: true
                        description: "How much history to keep: for example 1h with Periodic, or 10000 with Revision."
                    description: A value of spec.maintenance.compaction that would delete more, and is delayed.
                  compactionPendingUntil:
                    type: string
                    format: date-time
                    description: When that value takes effect.
                  keepRemoved:
                    type: string
                    pattern: "^([0-9]+(d|h|m|s|ms|us|ns))+$"
                    description: The value of spec.recovery.keepRemoved that last took effect.
                  keepRemovedPending:
                    type: string
                    pattern: "^([0-9]+(d|h|m|s|ms|us|ns))+$"
                    description: A value of spec.recovery.keepRemoved that would delete more, and is delayed.
                  keepRemovedPendingUntil:
                    type: string
                    format: date-time
                    description: When that value takes effect.
                description: The last compaction and defragmentation.
              tls:
                type: object
                properties:
                  authorities:
                    type: array
                    items:
                      type: object
                      required:
                      - id
                      - ends
                      properties:
                        id:
                          type: string
                          description: "The start of its certificate's SHA-256."
                        ends:
                          type: string
                          format: date-time
                          description: "When the CA's certificate expires."
                        signsSince:
                          type: string
                          format: date-time
                          description: When it started to issue certificates.
                        neededUntil:
                          type: string
                          format: date-time
                          description: When the last client certificate that it issued expires.
                        adopted:
                          type: boolean
                          description: Whether it came with an adopted cluster.
                    description: The CAs that members trust, oldest first.
                  certificateExpiry:
                    type: string
                    format: date-time
                    description: When the first certificate expires.
                description: Certificates and their expiry. Absent without TLS.
              operation:
                type: object
                required:
                - type
                - step
                - startedAt
                properties:
                  type:
                    type: string
                    enum:
                    - Bootstrap
                    - ScaleUp
                    - ScaleDown
                    - Replace
                    - Restore
                    - Snapshot
                    - Defragment
                    - Delete
                    description: The type of the operation.
                  step:
                    type: string
                    description: "The operation's current step."
                  startedAt:
                    type: string
                    format: date-time
                    description: When the operation started.
                  intent:
                    type: string
                    description: What the operation does, and why.
                  member:
                    type: string
                    description: The member that is being changed, if any.
                  details:
                    type: object
                    additionalProperties:
                      type: string
                    description: Parameters that the steps need.
                description: The operation in progress.
              jobs:
                type: array
                items:
                  type: object
                  required:
                  - type
                  - startedAt
                  properties:
                    type:
                      type: string
                      enum:
                      - Snapshot
                      - Verification
                      - Retention
                      - Defragmentation
                      - Restore
                      description: Snapshot, Verification, Retention, Defragmentation or Restore.
                    target:
                      type: string
                      description: The snapshot, member or restore that the job works on.
                    startedAt:
                      type: string
                      format: date-time
                      description: When the job was started or queued.
                    message:
                      type: string
                      description: A description of the progress.
                    doneBytes:
                      type: integer
                      format: int64
                      description: Bytes processed in the current phase.
                    totalBytes:
                      type: integer
                      format: int64
                      description: Bytes expected in the current phase.
                    bytesPerSecond:
                      type: integer
                      format: int64
                      description: The average rate of the current phase.
                description: The background jobs that are running or about to start.
              alarms:
                type: array
                items:
                  type: string
                  enum:
                  - NOSPACE
                  - CORRUPT
                description: "The alarms that etcd has raised: NOSPACE or CORRUPT."
              restart:
                type: object
                required:
                - order
                properties:
                  order:
                    type: string
                    description: "The request, from the cluster's annotation."
                  waiting:
                    type: object
                    additionalProperties:
                      type: integer
                      format: int32
                    description: The members that are still to be restarted, each with the ID of its old process.
                  refusal:
                    type: string
                    description: Why the request was refused.
                description: The progress of the last restart request.
              rollout:
                type: object
                required:
                - member
                - since
                properties:
                  generation:
                    type: integer
                    format: int64
                    description: The generation of the spec that is tried.
                  member:
                    type: string
                    description: The member that tries it.
                  since:
                    type: string
                    format: date-time
                    description: When the attempt began, or when it failed.
                  previous:
                    type: object
                    properties:
                      engine:
                        type: string
                        enum:
                        - Native
                        - Etcd
                        description: "The engine: Etcd or Native."
                      version:
                        type: string
                        description: The version of the engine.
                      binaryDirectory:
                        type: string
                        description: "The directory of the engine's binaries."
                      quotaBytes:
                        type: integer
                        format: int64
                        description: The database quota, in bytes.
                      heartbeatMilliseconds:
                        type: integer
                        format: int64
                        description: The heartbeat interval, in milliseconds.
                      electionMilliseconds:
                        type: integer
                        format: int64
                        description: The election timeout, in milliseconds.
                      snapshotCount:
                        type: integer
                        format: int64
                        description: The number of entries between Raft snapshots.
                      flags:
                        type: array
                        items:
                          type: string
                        description: Further flags of the member.
                    description: The engine and options that the member returns to.
                  failure:
                    type: string
                    description: Why the member did not come up. Absent while the attempt lasts.
                description: The member that is trying a changed spec, or did not come up with it.
              lastRestore:
                type: object
                properties:
                  name:
                    type: string
                    description: The name of the restore. Empty for spec.bootstrap.restore.
                  startRevision:
                    type: integer
                    format: int64
                    description: The revision from which the cluster continued.
                  movedAsideAs:
                    type: string
                    description: The unfinished restore that had moved the old data aside.
                  sourceClusterID:
                    type: string
                    description: The ID of the etcd cluster whose snapshot was restored.
                  predecessorUID:
                    type: string
                    description: The uid of the cluster whose backups were inherited.
                  skippedBackups:
                    type: array
                    items:
                      type: object
                      properties:
                        clusterID:
                          type: string
                          description: The ID of the etcd cluster that was replaced.
                        revision:
                          type: integer
                          format: int64
                          description: The revision that was restored.
                        lastEntry:
                          type: integer
                          format: int64
                          description: The last restored Raft entry that is known to be committed.
                        keptUntil:
                          type: string
                          format: date-time
                          description: Until when retention spares them, once they are found to go further.
                    description: Backups that a restore could not read, and that have or may have later writes.
                description: The last restore, if any.
              completedRestores:
                type: array
                items:
                  type: string
                description: Fingerprints of the restore requests that have run, and are not run again.
              leftBehind:
                type: object
                additionalProperties:
                  type: string
                description: Old members whose data is not moved aside yet, each with the restore that replaced it.
              adoption:
                type: object
                required:
                - source
                properties:
                  source:
                    type: object
                    required:
                    - endpoints
                    properties:
                      endpoints:
                        type: array
                        items:
                          type: string
                          pattern: "^https?://[^/?#@ ]+:[0-9]{1,5}$"
                        description: Client URLs of the running cluster. One is enough to find the other members.
                      clusterID:
                        type: string
                        pattern: "^[0-9a-f]{1,16}$"
                        description: The ID of the running cluster, in hexadecimal. Setting it approves the adoption; until then the cluster is only inspected.
                      client:
                        type: object
                        required:
                        - certFile
                        - keyFile
                        properties:
                          certFile:
                            type: string
                            minLength: 1
                            description: "The certificate, in PEM. It must be valid for server and client authentication, and for the members' addresses."
                          keyFile:
                            type: string
                            minLength: 1
                            description: "The certificate's unencrypted key, in PEM."
                          caFile:
                            type: string
                            minLength: 1
                            description: "The CAs that may have issued the other side's certificate."
                        description: The client certificate for its members, if they require one.
                      authority:
                        type: object
                        required:
                        - certFile
                        - keyFile
                        properties:
                          certFile:
                            type: string
                            minLength: 1
                            description: "The certificate, in PEM. It must be valid for server and client authentication, and for the members' addresses."
                          keyFile:
                            type: string
                            minLength: 1
                            description: "The certificate's unencrypted key, in PEM."
                          caFile:
                            type: string
                            minLength: 1
                            description: "The CAs that may have issued the other side's certificate."
                        description: "The certificate and key of its CA, which issues the new members' certificates."
                      passwordFile:
                        type: string
                        minLength: 1
                        description: A file with its root password.
                      clientSecret:
                        type: object
                        required:
                        - name
                        properties:
                          name:
                            type: string
                            pattern: "^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$"
                            maxLength: 253
                            description: "The name of a Secret in the cluster's namespace."
                        description: "On Kubernetes, instead of client: a Secret with tls.crt, tls.key and ca.crt."
                      authoritySecret:
                        type: object
                        required:
                        - name
                        properties:
                          name:
                            type: string
                            pattern: "^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$"
                            maxLength: 253
                            description: "The name of a Secret in the cluster's namespace."
                        description: "On Kubernetes, instead of authority: a Secret with tls.crt and tls.key."
                      passwordSecret:
                        type: object
                        required:
                        - name
                        properties:
                          name:
                            type: string
                            description: The name of the Secret.
                          key:
                            type: string
                            description: The key in the Secret that holds the password.
                        description: "On Kubernetes, instead of passwordFile: a Secret with the password."
                      inPlace:
                        type: boolean
                        description: Keep the existing processes and their data in place, instead of replacing the members.
                      keepLastMember:
                        type: boolean
                        description: Keep the old member at the first endpoint while clients move. Set it to false to finish the adoption.
                    description: The value of spec.bootstrap.adopt when it was approved.
                  members:
                    type: array
                    items:
                      type: object
                      required:
                      - id
                      properties:
                        id:
                          type: string
                          description: "The member's etcd ID, in hexadecimal."
                        name:
                          type: string
                          description: "The member's name in etcd. Empty if it never started."
                        peerURLs:
                          type: array
                          items:
                            type: string
                          description: "The member's peer URLs."
                        clients:
                          type: array
                          items:
                            type: string
                          description: Addresses that are connected to its client port.
                        removedAt:
                          type: string
                          format: date-time
                          description: When it was removed from the cluster.
                    description: The original members of the adopted cluster.
                  listed:
                    type: array
                    items:
                      type: string
                    description: "The IDs of all members after the controller's last change."
                  clientsLeft:
                    type: array
                    items:
                      type: string
                    description: Addresses of clients that are connected only to old members.
                  completedAt:
                    type: string
                    format: date-time
                    description: When the last member of the adopted cluster was removed.
                  withdrawnAt:
                    type: string
                    format: date-time
                    description: When the new members left the cluster, if the adoption was withdrawn.
                description: The progress of an adoption, if any.
              hibernation:
                type: object
                required:
                - since
                properties:
                  step:
                    type: string
                    description: Stopping, Archiving, Hibernated or Waking.
                  since:
                    type: string
                    format: date-time
                    description: When the hibernation began.
                  raftIndex:
                    type: integer
                    format: int64
                    minimum: 0
                    description: The index of the last committed Raft entry.
                  member:
                    type: string
                    description: The member from whose WAL the last entries are archived.
                  keyHash:
                    type: string
                    description: "A hash of that member's keys, as REVISION/COMPACTREVISION/HASH."
                  stores:
                    type: array
                    items:
                      type: string
                    description: The backup stores in which the hibernation is recorded.
                description: The progress of a hibernation, if any.
              standby:
                type: object
                properties:
                  source:
                    type: string
                    description: The path or URI of the store that the standby reads.
                  timelineID:
                    type: string
                    description: The newest timeline in that store.
                  sourceTime:
                    type: string
                    format: date-time
                    description: "The latest point in that store, by the source's clock."
                  lagSeconds:
                    type: integer
                    format: int64
                    description: The age of sourceTime, or 0 if the source is hibernated.
                  sourceHibernated:
                    type: boolean
                    description: Whether the source is hibernated, and the store has its last write.
                  missing:
                    type: array
                    items:
                      type: string
                    description: What a promotion would lack now.
                description: The source and the lag of a standby cluster.
              site:
                type: object
                properties:
                  id:
                    type: string
                    description: Identifies the site in handovers.
                  sequence:
                    type: integer
                    format: int64
                    description: Rises with each change of this record.
                  role:
                    type: string
                    description: Active, HandedOver, Reclaiming, Standby or Promoting.
                  epoch:
                    type: integer
                    format: int64
                    description: Rises with each promotion.
                  handover:
                    type: object
                    properties:
                      site:
                        type: string
                        description: The ID of the other site.
                      number:
                        type: integer
                        format: int64
                        description: Counts the handovers of the site that made it.
                      end:
                        type: string
                        description: The cluster ID and the last committed entry that are handed over.
                    description: The last handover that this site has made, and its successor.
                  accepting:
                    type: object
                    properties:
                      site:
                        type: string
                        description: The ID of the other site.
                      number:
                        type: integer
                        format: int64
                        description: Counts the handovers of the site that made it.
                      end:
                        type: string
                        description: The cluster ID and the last committed entry that are handed over.
                    description: The handover on which a promotion under way rests.
                  accepted:
                    type: array
                    items:
                      type: object
                      properties:
                        site:
                          type: string
                          description: The ID of the other site.
                        number:
                          type: integer
                          format: int64
                          description: Counts the handovers of the site that made it.
                        end:
                          type: string
                          description: The cluster ID and the last committed entry that are handed over.
                    description: The last handover of each site that this one accepted.
                  released:
                    type: array
                    items:
                      type: object
                      properties:
                        site:
                          type: string
                          description: The ID of the other site.
                        number:
                          type: integer
                          format: int64
                          description: Counts the handovers of the site that made it.
                        end:
                          type: string
                          description: The cluster ID and the last committed entry that are handed over.
                    description: The last handover of each site that this one released.
                description: The role of this site, as it is recorded in its backup store.
              blocked:
                type: array
                items:
                  type: object
                  required:
                  - action
                  - since
                  properties:
                    action:
                      type: string
                      description: The action that is blocked.
                    reason:
                      type: string
                      description: Why it is blocked.
                    since:
                      type: string
                      format: date-time
                      description: When it became blocked.
                    unblockedWhen:
                      type: string
                      description: What would unblock it.
                    transient:
                      type: boolean
                      description: Whether it is expected to be unblocked without intervention.
                description: Actions that are due but blocked, and why.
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
                      description: The type of the condition, such as Available, Quorate or BackupReady.
                    status:
                      type: string
                      description: True, False or Unknown.
                    reason:
                      type: string
                      description: The reason for the status, in CamelCase.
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
                      description: When the status last changed.
                description: The conditions of the cluster.
                x-kubernetes-list-type: map
                x-kubernetes-list-map-keys:
                - type
            description: The observed state. Only the controller writes it.
            x-kubernetes-preserve-unknown-fields: true
            default:
              observedGeneration: 0
        x-kubernetes-validations:
        - rule: "!has(self.spec.runtime.kubernetes) || has(self.status) && has(self.status.conditions) || size(self.metadata.name) <= 56 && self.metadata.name.matches('^[a-z]([-a-z0-9]*[a-z0-9])?$')"
          message: "metadata.name must begin with a letter, and have at most 56 lower-case letters, digits and -: services are named after it"
        - rule: "has(self.spec.runtime.kubernetes) || !has(oldSelf.spec.runtime.kubernetes) || !has(oldSelf.status) || !has(oldSelf.status.token)"
          message: "spec.runtime cannot be changed once the cluster has members: create another cluster from a snapshot"
        - rule: has(self.spec.external) == has(oldSelf.spec.external)
          message: "spec.external cannot be added or removed: create an EtcdCluster with another name"
        - rule: "!has(oldSelf.status) || !has(oldSelf.status.token) || !(has(self.spec.runtime.kubernetes) && has(self.spec.runtime.kubernetes.storage) && has(self.spec.runtime.kubernetes.storage.size) && type(self.spec.runtime.kubernetes.storage.size) == string && self.spec.runtime.kubernetes.storage.size.matches('^[0-9]{1,9}Gi$')) || !(has(oldSelf.spec.runtime.kubernetes) && has(oldSelf.spec.runtime.kubernetes.storage) && has(oldSelf.spec.runtime.kubernetes.storage.size) && type(oldSelf.spec.runtime.kubernetes.storage.size) == string && oldSelf.spec.runtime.kubernetes.storage.size.matches('^[0-9]{1,9}Gi$')) || int(self.spec.runtime.kubernetes.storage.size.substring(0, size(self.spec.runtime.kubernetes.storage.size) - 2)) >= int(oldSelf.spec.runtime.kubernetes.storage.size.substring(0, size(oldSelf.spec.runtime.kubernetes.storage.size) - 2))"
          message: "spec.runtime.kubernetes.storage.size cannot be reduced: PVCs can only grow"
        - rule: "has(self.status) && has(self.status.conditions) || !(has(self.spec.runtime.kubernetes) && has(self.spec.runtime.ports))"
          message: spec.runtime.ports is not for pods, which always use 2379 and 2380
        - rule: "!(has(self.status) && has(self.status.conditions)) || !(has(self.spec.runtime.kubernetes) && has(self.spec.runtime.ports)) || has(oldSelf.spec.runtime.kubernetes) && has(oldSelf.spec.runtime.ports)"
          message: spec.runtime.ports is not for pods, which always use 2379 and 2380
        - rule: "has(self.status) && has(self.status.conditions) || !(has(self.spec.engine) && has(self.spec.engine.binaryDirectory))"
          message: "spec.engine.binaryDirectory is not for Kubernetes: name an image in spec.runtime.kubernetes.image"
        - rule: "!(has(self.status) && has(self.status.conditions)) || !(has(self.spec.engine) && has(self.spec.engine.binaryDirectory)) || has(oldSelf.spec.engine) && has(oldSelf.spec.engine.binaryDirectory)"
          message: "spec.engine.binaryDirectory is not for Kubernetes: name an image in spec.runtime.kubernetes.image"
        - rule: "has(self.status) && has(self.status.conditions) || !(has(self.spec.engine) && has(self.spec.engine.type) && self.spec.engine.type == 'Native' && has(self.spec.engine.version) && !(self.spec.engine.version in ['3.5', '3.6', '3.7']))"
          message: spec.engine.version of the native engine must be one of 3.5, 3.6, 3.7
        - rule: "!(has(self.status) && has(self.status.conditions)) || !(has(self.spec.engine) && has(self.spec.engine.type) && self.spec.engine.type == 'Native' && has(self.spec.engine.version) && !(self.spec.engine.version in ['3.5', '3.6', '3.7'])) || has(oldSelf.spec.engine) && has(oldSelf.spec.engine.type) && oldSelf.spec.engine.type == 'Native' && has(oldSelf.spec.engine.version) && !(oldSelf.spec.engine.version in ['3.5', '3.6', '3.7'])"
          message: spec.engine.version of the native engine must be one of 3.5, 3.6, 3.7
