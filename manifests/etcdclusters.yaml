# Made from the resource types; `UPDATE=1 swift test --filter ManifestFileTests` makes it again.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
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
    schema:
      openAPIV3Schema:
        description: "An etcd cluster: what its owner wants, and what the controller last saw."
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
                description: How many members the cluster is to have; an odd number tolerates the most failures.
                default: 3
              engine:
                type: object
                properties:
                  type:
                    type: string
                    enum:
                    - Native
                    - Etcd
                    description: "Which engine members run: Native, which is quorate itself, or Etcd. When left out: Native for a new cluster; an existing one keeps its engine."
                  version:
                    type: string
                    pattern: "^3[.][4-7]([.][0-9]{1,5})?$"
                    description: "The etcd API and disk level to keep: 3.4 to 3.7, or with a patch. The native engine has 3.5 to 3.7."
                    default: "3.5"
                  binaryDirectory:
                    type: string
                    minLength: 1
                    description: "Where the engine's program is looked for first: etcd or quorate."
                description: The programs that members run.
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
                        description: Where members keep their data; ./data/NAME when left out.
                    description: "Members are processes of the controller's machine."
                  hosts:
                    type: object
                    properties:
                      names:
                        type: array
                        items:
                          type: string
                        description: Which machines; all that joined when left out.
                      spreadBy:
                        type: string
                        description: The label of machines whose values members are spread over, so that no zone has a majority where that can be avoided.
                        default: zone
                    description: "Members are on machines that joined with quorate agent, one on each; {} for any."
                  kubernetes:
                    type: object
                    properties:
                      image:
                        type: string
                        minLength: 1
                        maxLength: 1024
                        pattern: "^[^ \\t\\n]+$"
                        description: "What pods run: an image with quorate, and with etcd where engine.type is Etcd; the controller's own when left out."
                      imagePullPolicy:
                        type: string
                        enum:
                        - Always
                        - IfNotPresent
                        - Never
                        description: Always, IfNotPresent or Never, as of any pod.
                      storage:
                        type: object
                        properties:
                          size:
                            x-kubernetes-int-or-string: true
                            pattern: "^[0-9]+([.][0-9]+)?(k|Ki|M|Mi|G|Gi|T|Ti|P|Pi|E|Ei)?$"
                            description: "How much a member's volume holds: its database, a copy of it while it is defragmented, and the log. It can grow."
                            default: 10Gi
                          class:
                            type: string
                            pattern: "^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$"
                            maxLength: 253
                            description: The storage class of claims; the default one when left out.
                        description: The volume that each member has, by a claim of its own.
                      resources:
                        type: object
                        description: "Processor and memory that a member's container asks for, and may take at most."
                        properties:
                          requests:
                            type: object
                            description: "What a node must have left for a member to run there: {cpu: 500m, memory: 1Gi}."
                            additionalProperties:
                              x-kubernetes-int-or-string: true
                              pattern: "^[0-9]+([.][0-9]+)?(n|u|m|k|Ki|M|Mi|G|Gi|T|Ti|P|Pi|E|Ei|[eE][0-9]{1,2})?$"
                          limits:
                            type: object
                            description: What a member may take at most. One that passes its memory is killed.
                            additionalProperties:
                              x-kubernetes-int-or-string: true
                              pattern: "^[0-9]+([.][0-9]+)?(n|u|m|k|Ki|M|Mi|G|Gi|T|Ti|P|Pi|E|Ei|[eE][0-9]{1,2})?$"
                      affinity:
                        type: object
                        description: Rules for the nodes and pods near which members run, in place of the one that prefers nodes without a member.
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
                                    description: Terms of which a node must fit one.
                                    items:
                                      type: object
                                      description: Conditions that a node must all fit.
                                      properties:
                                        matchExpressions:
                                          type: array
                                          description: "Conditions on the node's labels."
                                          items:
                                            type: object
                                            description: One condition.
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
                                          description: "Conditions on the node's fields, such as metadata.name."
                                          items:
                                            type: object
                                            description: One condition.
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
                                description: What a node should have; others are taken too where none has it.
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
                                      description: How much this preference counts beside others, 1 to 100.
                                      minimum: 1
                                      maximum: 100
                                    preference:
                                      type: object
                                      description: Conditions that a node must all fit.
                                      properties:
                                        matchExpressions:
                                          type: array
                                          description: "Conditions on the node's labels."
                                          items:
                                            type: object
                                            description: One condition.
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
                                          description: "Conditions on the node's fields, such as metadata.name."
                                          items:
                                            type: object
                                            description: One condition.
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
                                description: "Rules that must be kept: a member waits until they can be."
                                items:
                                  type: object
                                  description: The pods that are meant, and how near.
                                  required:
                                  - topologyKey
                                  properties:
                                    labelSelector:
                                      type: object
                                      description: "Which pods are meant; {matchLabels: {quorate.dev/cluster: NAME}} for the members."
                                      properties:
                                        matchLabels:
                                          type: object
                                          description: Labels that must all be there, with these values.
                                          additionalProperties:
                                            type: string
                                            description: The value.
                                        matchExpressions:
                                          type: array
                                          description: Conditions on labels that must all fit.
                                          items:
                                            type: object
                                            description: One condition.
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
                                      description: "The label of nodes that names the place: kubernetes.io/hostname."
                                    namespaces:
                                      type: array
                                      description: "The namespaces of those pods; the cluster's own when left out."
                                      items:
                                        type: string
                                        description: A namespace.
                                    namespaceSelector:
                                      type: object
                                      description: The labels of further namespaces in which those pods may be.
                                      properties:
                                        matchLabels:
                                          type: object
                                          description: Labels that must all be there, with these values.
                                          additionalProperties:
                                            type: string
                                            description: The value.
                                        matchExpressions:
                                          type: array
                                          description: Conditions on labels that must all fit.
                                          items:
                                            type: object
                                            description: One condition.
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
                                description: Rules that are kept where that is possible.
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
                                      description: How much this preference counts beside others, 1 to 100.
                                      minimum: 1
                                      maximum: 100
                                    podAffinityTerm:
                                      type: object
                                      description: The pods that are meant, and how near.
                                      required:
                                      - topologyKey
                                      properties:
                                        labelSelector:
                                          type: object
                                          description: "Which pods are meant; {matchLabels: {quorate.dev/cluster: NAME}} for the members."
                                          properties:
                                            matchLabels:
                                              type: object
                                              description: Labels that must all be there, with these values.
                                              additionalProperties:
                                                type: string
                                                description: The value.
                                            matchExpressions:
                                              type: array
                                              description: Conditions on labels that must all fit.
                                              items:
                                                type: object
                                                description: One condition.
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
                                          description: "The label of nodes that names the place: kubernetes.io/hostname."
                                        namespaces:
                                          type: array
                                          description: "The namespaces of those pods; the cluster's own when left out."
                                          items:
                                            type: string
                                            description: A namespace.
                                        namespaceSelector:
                                          type: object
                                          description: The labels of further namespaces in which those pods may be.
                                          properties:
                                            matchLabels:
                                              type: object
                                              description: Labels that must all be there, with these values.
                                              additionalProperties:
                                                type: string
                                                description: The value.
                                            matchExpressions:
                                              type: array
                                              description: Conditions on labels that must all fit.
                                              items:
                                                type: object
                                                description: One condition.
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
                                description: "Rules that must be kept: a member waits until they can be."
                                items:
                                  type: object
                                  description: The pods that are meant, and how near.
                                  required:
                                  - topologyKey
                                  properties:
                                    labelSelector:
                                      type: object
                                      description: "Which pods are meant; {matchLabels: {quorate.dev/cluster: NAME}} for the members."
                                      properties:
                                        matchLabels:
                                          type: object
                                          description: Labels that must all be there, with these values.
                                          additionalProperties:
                                            type: string
                                            description: The value.
                                        matchExpressions:
                                          type: array
                                          description: Conditions on labels that must all fit.
                                          items:
                                            type: object
                                            description: One condition.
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
                                      description: "The label of nodes that names the place: kubernetes.io/hostname."
                                    namespaces:
                                      type: array
                                      description: "The namespaces of those pods; the cluster's own when left out."
                                      items:
                                        type: string
                                        description: A namespace.
                                    namespaceSelector:
                                      type: object
                                      description: The labels of further namespaces in which those pods may be.
                                      properties:
                                        matchLabels:
                                          type: object
                                          description: Labels that must all be there, with these values.
                                          additionalProperties:
                                            type: string
                                            description: The value.
                                        matchExpressions:
                                          type: array
                                          description: Conditions on labels that must all fit.
                                          items:
                                            type: object
                                            description: One condition.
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
                                description: Rules that are kept where that is possible.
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
                                      description: How much this preference counts beside others, 1 to 100.
                                      minimum: 1
                                      maximum: 100
                                    podAffinityTerm:
                                      type: object
                                      description: The pods that are meant, and how near.
                                      required:
                                      - topologyKey
                                      properties:
                                        labelSelector:
                                          type: object
                                          description: "Which pods are meant; {matchLabels: {quorate.dev/cluster: NAME}} for the members."
                                          properties:
                                            matchLabels:
                                              type: object
                                              description: Labels that must all be there, with these values.
                                              additionalProperties:
                                                type: string
                                                description: The value.
                                            matchExpressions:
                                              type: array
                                              description: Conditions on labels that must all fit.
                                              items:
                                                type: object
                                                description: One condition.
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
                                          description: "The label of nodes that names the place: kubernetes.io/hostname."
                                        namespaces:
                                          type: array
                                          description: "The namespaces of those pods; the cluster's own when left out."
                                          items:
                                            type: string
                                            description: A namespace.
                                        namespaceSelector:
                                          type: object
                                          description: The labels of further namespaces in which those pods may be.
                                          properties:
                                            matchLabels:
                                              type: object
                                              description: Labels that must all be there, with these values.
                                              additionalProperties:
                                                type: string
                                                description: The value.
                                            matchExpressions:
                                              type: array
                                              description: Conditions on labels that must all fit.
                                              items:
                                                type: object
                                                description: One condition.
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
                        description: How members are spread over zones, nodes and so on, in place of the rule that prefers other zones.
                        items:
                          type: object
                          description: One rule.
                          required:
                          - maxSkew
                          - topologyKey
                          - whenUnsatisfiable
                          properties:
                            maxSkew:
                              type: integer
                              format: int64
                              description: How many more members one place may have than another.
                              minimum: 1
                              maximum: 9
                            topologyKey:
                              type: string
                              description: "The label of nodes that names the place: topology.kubernetes.io/zone."
                            whenUnsatisfiable:
                              type: string
                              description: DoNotSchedule lets a member wait; ScheduleAnyway only prefers.
                              enum:
                              - DoNotSchedule
                              - ScheduleAnyway
                            labelSelector:
                              type: object
                              description: "Which pods are counted; {matchLabels: {quorate.dev/cluster: NAME}} for the members."
                              properties:
                                matchLabels:
                                  type: object
                                  description: Labels that must all be there, with these values.
                                  additionalProperties:
                                    type: string
                                    description: The value.
                                matchExpressions:
                                  type: array
                                  description: Conditions on labels that must all fit.
                                  items:
                                    type: object
                                    description: One condition.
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
                              description: How many places there must be to spread over.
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
                        description: Taints of nodes on which members may run all the same.
                        items:
                          type: object
                          description: One taint.
                          properties:
                            key:
                              type: string
                              description: "The taint's key; all taints when left out."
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
                              description: "The taint's effect; all effects when left out."
                              enum:
                              - NoSchedule
                              - PreferNoSchedule
                              - NoExecute
                            tolerationSeconds:
                              type: integer
                              format: int64
                              description: For how many seconds a member stays on a node with a NoExecute taint.
                              minimum: 0
                      nodeSelector:
                        type: object
                        additionalProperties:
                          type: string
                        description: Labels that a node must have for members to run there.
                      imagePullSecrets:
                        type: array
                        description: "Secrets of the cluster's namespace with which its image is pulled."
                        items:
                          type: object
                          description: One of them.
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
                            description: Further groups of the container.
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
                        description: "Labels of pods, beside the controller's own."
                      annotations:
                        type: object
                        additionalProperties:
                          type: string
                        description: "Annotations of pods, beside the controller's own."
                      clientService:
                        type: object
                        properties:
                          type:
                            type: string
                            enum:
                            - ClusterIP
                            - NodePort
                            - LoadBalancer
                            description: ClusterIP, or NodePort or LoadBalancer for clients outside of Kubernetes.
                            default: ClusterIP
                          annotations:
                            type: object
                            additionalProperties:
                              type: string
                            description: Annotations of the service, such as those that load balancers want.
                        description: The service NAME-client, by which clients reach members.
                    description: "Members are in pods, one in each; {} for all defaults."
                  ports:
                    type: object
                    properties:
                      client:
                        type: integer
                        format: int64
                        minimum: 1
                        maximum: 64000
                        description: The port for clients; each further member on the same host adds 100.
                        default: 2379
                      peer:
                        type: integer
                        format: int64
                        minimum: 1
                        maximum: 64000
                        description: The port for other members; each further member on the same host adds 100.
                        default: 2380
                    description: "The members' ports; {} for 2379 and 2380, and any free ones when left out."
                description: "Where members run: in pods, on machines with agents, or as processes of the controller's machine."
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
                    description: "Largest size of a member's database."
                    default: 2Gi
                description: How much data each member may store.
              options:
                type: object
                properties:
                  heartbeatInterval:
                    type: string
                    pattern: "^([0-9]+(h|m|s|ms|us|ns))+$"
                    description: How often the leader tells its followers that it is there.
                    default: 100ms
                  electionTimeout:
                    type: string
                    pattern: "^([0-9]+(h|m|s|ms|us|ns))+$"
                    description: How long a follower waits for the leader before it stands for election.
                    default: 1s
                  snapshotCount:
                    type: integer
                    format: int64
                    minimum: 1
                    maximum: 1000000000
                    description: Applied log entries after which etcd writes a snapshot of its own.
                    default: 10000
                  maxRequestBytes:
                    x-kubernetes-int-or-string: true
                    pattern: "^[0-9]+([.][0-9]+)?(k|Ki|M|Mi|G|Gi|T|Ti|P|Pi|E|Ei)?$"
                    description: The largest request; 1536Ki when left out.
                  maxTxnOps:
                    type: integer
                    format: int64
                    minimum: 1
                    maximum: 1000000
                    description: The most operations in a transaction; 128 when left out.
                  watchProgressNotifyInterval:
                    type: string
                    pattern: "^([0-9]+(h|m|s|ms|us|ns))+$"
                    description: How often idle watches get a progress notification, if they ask for it; 10m when left out.
                  extraArgs:
                    type: array
                    items:
                      type: string
                    description: Further flags of etcd, each as --name or --name=value.
                description: Options of etcd itself; each is applied by a rolling restart.
              tls:
                type: object
                properties:
                  allowClearText:
                    type: boolean
                    description: "While true, clients may also come without TLS, on the same port: for as long as they are moving to TLS."
                    default: false
                  certificateLifetime:
                    type: string
                    pattern: "^([0-9]+(h|m|s|ms|us|ns))+$"
                    description: How long issued certificates last; they are renewed after two thirds of it.
                    default: 2160h
                  authorityLifetime:
                    type: string
                    pattern: "^([0-9]+(h|m|s|ms|us|ns))+$"
                    description: How long the authority lasts that issues them; another one takes over in the last fifth.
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
                        description: "The certificate, PEM: for servers and clients alike, and for the address that members listen on."
                      keyFile:
                        type: string
                        minLength: 1
                        description: "The certificate's key, PEM, without a password."
                      caFile:
                        type: string
                        minLength: 1
                        description: "The authorities that may have issued the other side's certificate."
                    description: What members show clients, and whom they let in; issued when left out.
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
                    description: "On Kubernetes, in place of client: a Secret with tls.crt, tls.key and ca.crt, as cert-manager writes it."
                  peer:
                    type: object
                    required:
                    - certFile
                    - keyFile
                    properties:
                      certFile:
                        type: string
                        minLength: 1
                        description: "The certificate, PEM: for servers and clients alike, and for the address that members listen on."
                      keyFile:
                        type: string
                        minLength: 1
                        description: "The certificate's key, PEM, without a password."
                      caFile:
                        type: string
                        minLength: 1
                        description: "The authorities that may have issued the other side's certificate."
                    description: What members show each other; issued when left out.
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
                    description: "On Kubernetes, in place of peer: a Secret with tls.crt, tls.key and ca.crt, as cert-manager writes it."
                description: "TLS for clients and between members; {} has the controller issue the certificates."
              auth:
                type: object
                properties:
                  rootPasswordFile:
                    type: string
                    minLength: 1
                    description: "A file of the controller's machine with the password of etcd's user root. When it changes, the password does."
                  rootPasswordSecret:
                    type: object
                    required:
                    - name
                    properties:
                      name:
                        type: string
                        description: The name of that Secret.
                      key:
                        type: string
                        description: Which of its keys has the password.
                        default: password
                    description: "On Kubernetes, in place of a file: a Secret in the cluster's namespace."
                description: When given, etcd requires every client to log in, and the controller logs in as root; otherwise users are up to you.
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
                            description: The directory. A relative path starts where the controller did.
                        description: "A directory of the controller's machine; ./backups/NAME when left out."
                      s3:
                        type: object
                        required:
                        - bucket
                        properties:
                          endpoint:
                            type: string
                            pattern: "^https?://[^/?#@]+$"
                            description: Where the store answers, without the bucket; AWS when left out.
                          bucket:
                            type: string
                            pattern: "^[a-z0-9][-.a-z0-9]{1,61}[a-z0-9]$"
                            description: "The bucket's name. It must exist."
                          prefix:
                            type: string
                            pattern: "^([-_.A-Za-z0-9]+(/[-_.A-Za-z0-9]+)*)?$"
                            maxLength: 512
                            description: "What the names of the cluster's files begin with; NAMESPACE/NAME of the cluster when left out."
                          region:
                            type: string
                            pattern: "^[a-z0-9]([-a-z0-9]*[a-z0-9])?$"
                            maxLength: 63
                            description: "The bucket's region; the store is asked when left out."
                          credentialsFile:
                            type: string
                            minLength: 1
                            description: "Keys, as in ~/.aws/credentials; those of the controller's environment when left out."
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
                            description: "On Kubernetes, a Secret with AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, used in place of the operator's keys."
                          addressing:
                            type: string
                            enum:
                            - Path
                            - Host
                            description: "Where requests name the bucket: Path or Host; Host for AWS and Path for others when left out."
                          caFile:
                            type: string
                            minLength: 1
                            description: Authorities to trust, as PEM; those of the machine when left out.
                        description: A bucket that speaks S3, in place of a directory.
                    description: Where snapshots are kept.
                  supersedes:
                    type: string
                    description: "The uid of an earlier cluster of this name with backups in the store. This cluster may then start empty and take over the store; the earlier backups are kept."
                  sharedWith:
                    type: array
                    items:
                      type: string
                      pattern: "^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$"
                      maxLength: 253
                    description: On Kubernetes, other namespaces that may restore these backups.
                  schedule:
                    type: string
                    description: "When snapshots are taken: cron, five fields; on demand only when left out."
                  timeZone:
                    type: string
                    minLength: 1
                    description: "The schedule's time zone, an IANA name; UTC when left out."
                  suspend:
                    type: boolean
                    description: While true, no scheduled snapshots are taken.
                    default: false
                  archive:
                    type: object
                    properties:
                      maxLag:
                        type: string
                        pattern: "^([0-9]+(h|m|s|ms|us|ns))+$"
                        description: How far the archive may lag behind the cluster before a condition reports it.
                        default: 5s
                    description: When given, the log is archived as it grows.
                  verification:
                    type: object
                    required:
                    - schedule
                    properties:
                      schedule:
                        type: string
                        description: "When a snapshot is proven: cron, five fields, in the time zone of backups."
                      level:
                        type: string
                        enum:
                        - Checksum
                        - Restore
                        description: Restore makes a data directory of it and compares the keys; Checksum reads the file alone.
                        default: Restore
                    description: When given, snapshots are proven by restoring them.
                  retention:
                    type: object
                    properties:
                      keepLast:
                        type: integer
                        format: int64
                        minimum: 1
                        maximum: 100000
                        description: How many of the newest snapshots are kept.
                        default: 10
                      hourly:
                        type: integer
                        format: int64
                        minimum: 0
                        maximum: 100000
                        description: For how many hours the newest snapshot of each is kept; hours without one do not count.
                        default: 0
                      daily:
                        type: integer
                        format: int64
                        minimum: 0
                        maximum: 100000
                        description: For how many days the newest snapshot of each is kept; days without one do not count.
                        default: 0
                      weekly:
                        type: integer
                        format: int64
                        minimum: 0
                        maximum: 100000
                        description: For how many ISO weeks the newest snapshot of each is kept; weeks without one do not count.
                        default: 0
                      monthly:
                        type: integer
                        format: int64
                        minimum: 0
                        maximum: 100000
                        description: For how many months the newest snapshot of each is kept; months without one do not count.
                        default: 0
                      yearly:
                        type: integer
                        format: int64
                        minimum: 0
                        maximum: 100000
                        description: For how many years the newest snapshot of each is kept; years without one do not count.
                        default: 0
                    description: Which snapshots are kept. The last good one always is.
                description: When snapshots are taken, and where they are kept; none are taken when left out.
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
                        description: Whether retention is a time or a number of revisions.
                        default: Periodic
                      retention:
                        x-kubernetes-int-or-string: true
                        description: "How much history is kept: 1h with Periodic, 10000 with Revision."
                    description: How much history is kept before old revisions are given up; all of it when left out.
                  defragmentation:
                    type: object
                    properties:
                      schedule:
                        type: string
                        description: "When members are defragmented: cron, five fields; whenever the thresholds are passed when left out."
                      timeZone:
                        type: string
                        minLength: 1
                        description: "The schedule's time zone, an IANA name; UTC when left out."
                      minFragmentation:
                        type: string
                        pattern: "^([0-9]|[1-9][0-9]|100)%$"
                        description: "Which share of a member's file must be out of use before it is defragmented."
                        default: 45%
                      minReclaim:
                        x-kubernetes-int-or-string: true
                        pattern: "^[0-9]+([.][0-9]+)?(k|Ki|M|Mi|G|Gi|T|Ti|P|Pi|E|Ei)?$"
                        description: How many bytes defragmentation must be able to free before a member is defragmented.
                        default: 100Mi
                    description: When members return freed space to their disks; never when left out.
                description: When old revisions are given up, and freed space is returned.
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
                        description: Manual leaves it alone, Approve plans a restore and waits for a person, Automatic carries it out.
                        default: Approve
                      waitFor:
                        type: string
                        pattern: "^([0-9]+(h|m|s|ms|us|ns))+$"
                        description: How long the quorum must have been lost before recovery is planned.
                        default: 1m
                    description: What is done when more members are lost for good than the cluster tolerates.
                  memberLoss:
                    type: object
                    properties:
                      replaceAfter:
                        type: string
                        pattern: "^([0-9]+(h|m|s|ms|us|ns))+$"
                        description: How long a member must have been dead before it is replaced.
                        default: 5m
                    description: What is done when a single member is lost.
                  keepRemoved:
                    type: string
                    pattern: "^([0-9]+(d|h|m|s|ms|us|ns))+$"
                    description: How long data that was moved aside stays in removed/; for ever when left out. What the last restore moved aside always stays.
                description: What is done when members or the quorum are lost.
              bootstrap:
                type: object
                properties:
                  restore:
                    type: object
                    properties:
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
                    description: The snapshot whose data the cluster begins with.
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
                        description: Client URLs of members of the running cluster; one is enough to find the others.
                      clusterID:
                        type: string
                        pattern: "^[0-9a-f]{1,16}$"
                        description: "The id of the running cluster, hexadecimal: approves that it is taken over. Until then it is only looked at."
                      client:
                        type: object
                        required:
                        - certFile
                        - keyFile
                        properties:
                          certFile:
                            type: string
                            minLength: 1
                            description: "The certificate, PEM: for servers and clients alike, and for the address that members listen on."
                          keyFile:
                            type: string
                            minLength: 1
                            description: "The certificate's key, PEM, without a password."
                          caFile:
                            type: string
                            minLength: 1
                            description: "The authorities that may have issued the other side's certificate."
                        description: What to show its members, where they ask for a certificate.
                      authority:
                        type: object
                        required:
                        - certFile
                        - keyFile
                        properties:
                          certFile:
                            type: string
                            minLength: 1
                            description: "The certificate, PEM: for servers and clients alike, and for the address that members listen on."
                          keyFile:
                            type: string
                            minLength: 1
                            description: "The certificate's key, PEM, without a password."
                          caFile:
                            type: string
                            minLength: 1
                            description: "The authorities that may have issued the other side's certificate."
                        description: "The certificate and key of its authority: it issues the new members' certificates."
                      passwordFile:
                        type: string
                        minLength: 1
                        description: A file with the password of its user root.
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
                        description: "On Kubernetes, in place of client: a Secret with tls.crt, tls.key and ca.crt."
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
                        description: "On Kubernetes, in place of authority: a Secret with tls.crt and tls.key."
                      passwordSecret:
                        type: object
                        required:
                        - name
                        properties:
                          name:
                            type: string
                            description: The name of that Secret.
                          key:
                            type: string
                            description: Which of its keys has the password.
                            default: password
                        description: "On Kubernetes, in place of passwordFile: a Secret with the password."
                      inPlace:
                        type: boolean
                        description: While true, its processes and their data stay where they are.
                        default: false
                    description: A running etcd cluster whose members are replaced one by one, without downtime.
                description: "What the cluster begins with: a snapshot, when it is first created, or a running cluster."
              paused:
                type: boolean
                description: While true, the controller watches and changes nothing.
                default: false
              deletionPolicy:
                type: string
                enum:
                - Retain
                - SnapshotThenDelete
                - Delete
                description: "What becomes of the members' data when the cluster is deleted: Retain keeps it, and SnapshotThenDelete takes a last snapshot."
                default: Retain
            description: What the owner wants.
          status:
            type: object
            properties:
              observedGeneration:
                type: integer
                format: int64
                description: When it equals metadata.generation, every field below describes that spec.
              phase:
                type: string
                description: Pending, Creating, Running, Scaling, Degraded, NOSPACE, QuorumLost, Recovering, Paused or Deleting.
              clusterID:
                type: string
                description: The id that etcd gave the cluster, hexadecimal.
              token:
                type: string
                description: The initial cluster token of this incarnation.
              leader:
                type: string
                description: The name of the member that leads.
              readyReplicas:
                type: integer
                format: int64
                description: How many members vote and serve.
              selector:
                type: string
                description: Which pods are members; left out where they are not in pods.
              revision:
                type: integer
                format: int64
                description: The highest revision of the store that was seen.
              members:
                type: array
                items:
                  type: object
                  required:
                  - name
                  properties:
                    name:
                      type: string
                      description: "The member's name in etcd: the cluster's, and a number."
                    id:
                      type: string
                      description: "The member's id in etcd, hexadecimal; empty until known."
                    role:
                      type: string
                      description: Leader, Follower, Learner, or empty when unknown.
                    state:
                      type: string
                      description: Starting, Ready, Learner, Unhealthy or Removing.
                    endpoint:
                      type: string
                      description: The URL at which clients reach the member.
                    peerURL:
                      type: string
                      description: The URL at which other members reach it.
                    host:
                      type: string
                      description: The machine or node that the member is on.
                    pid:
                      type: integer
                      format: int32
                      description: The number of its process; none while it does not run.
                    dataDirectory:
                      type: string
                      description: "The directory that has the member's data."
                    engine:
                      type: string
                      description: Native or Etcd, by its process; none until known.
                    version:
                      type: string
                      description: The release of etcd that it reports.
                    runsOldProgram:
                      type: boolean
                      description: Whether its program was replaced since it started.
                    dbSize:
                      type: integer
                      format: int64
                      description: The size of the database file, in bytes.
                    dbSizeInUse:
                      type: integer
                      format: int64
                      description: Bytes of it that hold data; defragmentation frees the others.
                    raftTerm:
                      type: integer
                      format: int64
                      minimum: 0
                      description: The term of raft that it is in.
                    raftIndex:
                      type: integer
                      format: int64
                      minimum: 0
                      description: The newest entry of its log.
                    unreachable:
                      type: boolean
                      description: Whether its host or pod does not respond.
                    dataDiffers:
                      type: boolean
                      description: Whether its data differs from that of a majority of the members.
                    unhealthySince:
                      type: string
                      format: date-time
                      description: Since when it has not been healthy.
                    errors:
                      type: array
                      items:
                        type: string
                      description: What the member says is wrong.
                description: Each member, as it was last seen.
              lastMemberNumber:
                type: integer
                format: int64
                description: The highest number in the name of a member in a pod; no number is used twice.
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
                    description: The newest whole snapshot.
                  oldestSnapshot:
                    type: string
                    format: date-time
                    description: When the oldest whole snapshot was taken.
                  lastVerified:
                    type: string
                    format: date-time
                    description: When a snapshot was last read whole and found good.
                  lastScheduledTime:
                    type: string
                    format: date-time
                    description: The latest scheduled time for which a snapshot was taken or given up.
                  nextScheduledTime:
                    type: string
                    format: date-time
                    description: When the next snapshot is due.
                  missedRuns:
                    type: integer
                    format: int64
                    description: Scheduled times that passed with no snapshot.
                  lastFailure:
                    type: string
                    description: Why the last failed snapshot failed.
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
                        description: The first moment that can be restored.
                      latest:
                        type: string
                        format: date-time
                        description: The last moment that can be restored.
                    description: Any point in it can be restored.
                  archiveLag:
                    type: object
                    required:
                    - revisions
                    - seconds
                    properties:
                      revisions:
                        type: integer
                        format: int64
                        description: Entries of the log that are not archived yet.
                      seconds:
                        type: integer
                        format: int64
                        description: How long ago the archive was last complete.
                    description: What the archive of the log lacks.
                  verification:
                    type: object
                    properties:
                      lastScheduledTime:
                        type: string
                        format: date-time
                        description: When the schedule last began a proof.
                      nextScheduledTime:
                        type: string
                        format: date-time
                        description: When the next proof is due.
                      runs:
                        type: integer
                        format: int64
                        description: Proofs that the schedule has begun.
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
                            description: When the proof was ordered.
                        description: The proof that is being made.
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
                              description: "The snapshot's place among the others."
                            takenAt:
                              type: string
                              format: date-time
                              description: When the snapshot was taken.
                            revision:
                              type: integer
                              format: int64
                              description: The store revision it holds.
                            result:
                              type: string
                              description: "Checked, Restored, Compared with the member's keys, Damaged, or Unknown."
                            time:
                              type: string
                              format: date-time
                              description: When the proof ended.
                            restoreMilliseconds:
                              type: integer
                              format: int64
                              description: How long the restore took.
                            message:
                              type: string
                              description: What is wrong, or why nothing is known.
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
                                    description: The last entry known to be lost; absent if only time marks are.
                                  message:
                                    type: string
                                    description: What is wrong with the segment.
                              description: Damage in the WAL archive after the snapshot.
                        description: The last proof of each snapshot, the newest proof last.
                    description: Which snapshots were proven, and how.
                description: Snapshots and the archive of the log.
              maintenance:
                type: object
                properties:
                  lastCompactedRevision:
                    type: integer
                    format: int64
                    description: Revisions before this one are gone.
                  lastCompactionTime:
                    type: string
                    format: date-time
                    description: When revisions were last given up.
                  defragmentationCycle:
                    type: string
                    format: date-time
                    description: When the last round of defragmentation began.
                  lastDefragmentation:
                    type: object
                    additionalProperties:
                      type: string
                      format: date-time
                    description: When each member was last defragmented.
                description: What was compacted and defragmented.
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
                          description: "The first digits of its certificate's SHA-256."
                        ends:
                          type: string
                          format: date-time
                          description: "When the authority's certificate expires."
                        signsSince:
                          type: string
                          format: date-time
                          description: Since when it issues certificates.
                        neededUntil:
                          type: string
                          format: date-time
                          description: When the last client certificate that it issued expires.
                        adopted:
                          type: boolean
                          description: Whether it came with a cluster that was adopted.
                    description: Whose certificates members accept, oldest first.
                  certificateExpiry:
                    type: string
                    format: date-time
                    description: When the first certificate expires.
                description: Certificates and when they expire; left out where there are none.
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
                    description: What kind of change it is.
                  step:
                    type: string
                    description: How far the change has come.
                  startedAt:
                    type: string
                    format: date-time
                    description: When the change began.
                  intent:
                    type: string
                    description: What is done and why, in a sentence.
                  member:
                    type: string
                    description: The member that is changed, if it is one.
                  details:
                    type: object
                    additionalProperties:
                      type: string
                    description: What the steps need to know.
                description: The one change in flight.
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
                      description: The progress, for people.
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
                    description: "The order, as the cluster's annotation has it."
                  waiting:
                    type: object
                    additionalProperties:
                      type: integer
                      format: int32
                    description: Members that are still to be restarted, each with the number of the process that is to end.
                  refusal:
                    type: string
                    description: Why nothing was done for the order.
                description: How far the last order to restart members has come.
              lastRestore:
                type: object
                properties:
                  name:
                    type: string
                    description: The name of the restore; empty for spec.bootstrap.restore.
                  startRevision:
                    type: integer
                    format: int64
                    description: The revision that the cluster went on from.
                  movedAsideAs:
                    type: string
                    description: The unfinished restore that had moved the old data aside.
                description: The last restore; left out where there was none.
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
                        description: Client URLs of members of the running cluster; one is enough to find the others.
                      clusterID:
                        type: string
                        pattern: "^[0-9a-f]{1,16}$"
                        description: "The id of the running cluster, hexadecimal: approves that it is taken over. Until then it is only looked at."
                      client:
                        type: object
                        required:
                        - certFile
                        - keyFile
                        properties:
                          certFile:
                            type: string
                            minLength: 1
                            description: "The certificate, PEM: for servers and clients alike, and for the address that members listen on."
                          keyFile:
                            type: string
                            minLength: 1
                            description: "The certificate's key, PEM, without a password."
                          caFile:
                            type: string
                            minLength: 1
                            description: "The authorities that may have issued the other side's certificate."
                        description: What to show its members, where they ask for a certificate.
                      authority:
                        type: object
                        required:
                        - certFile
                        - keyFile
                        properties:
                          certFile:
                            type: string
                            minLength: 1
                            description: "The certificate, PEM: for servers and clients alike, and for the address that members listen on."
                          keyFile:
                            type: string
                            minLength: 1
                            description: "The certificate's key, PEM, without a password."
                          caFile:
                            type: string
                            minLength: 1
                            description: "The authorities that may have issued the other side's certificate."
                        description: "The certificate and key of its authority: it issues the new members' certificates."
                      passwordFile:
                        type: string
                        minLength: 1
                        description: A file with the password of its user root.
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
                        description: "On Kubernetes, in place of client: a Secret with tls.crt, tls.key and ca.crt."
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
                        description: "On Kubernetes, in place of authority: a Secret with tls.crt and tls.key."
                      passwordSecret:
                        type: object
                        required:
                        - name
                        properties:
                          name:
                            type: string
                            description: The name of that Secret.
                          key:
                            type: string
                            description: Which of its keys has the password.
                        description: "On Kubernetes, in place of passwordFile: a Secret with the password."
                      inPlace:
                        type: boolean
                        description: While true, its processes and their data stay where they are.
                    description: What spec.bootstrap.adopt said when it was approved.
                  members:
                    type: array
                    items:
                      type: object
                      required:
                      - id
                      properties:
                        id:
                          type: string
                          description: "The member's id in etcd, hexadecimal."
                        name:
                          type: string
                          description: The name that etcd lists it by; empty where it never started.
                        peerURLs:
                          type: array
                          items:
                            type: string
                          description: The URLs at which other members reach it.
                        clients:
                          type: array
                          items:
                            type: string
                          description: Addresses that are connected to its client port.
                        removedAt:
                          type: string
                          format: date-time
                          description: When it stopped being a member.
                    description: The members that the adopted cluster had.
                  listed:
                    type: array
                    items:
                      type: string
                    description: The ids of all members, as the controller last left them.
                  clientsLeft:
                    type: array
                    items:
                      type: string
                    description: Addresses of clients that are connected to old members alone.
                  completedAt:
                    type: string
                    format: date-time
                    description: When the last member of the adopted cluster was removed.
                  withdrawnAt:
                    type: string
                    format: date-time
                    description: When the new members had left the cluster again.
                description: How a running cluster was taken over; left out where none was.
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
                      description: What would be done if it could.
                    reason:
                      type: string
                      description: Why it is not done.
                    since:
                      type: string
                      format: date-time
                      description: Since when the action waits.
                    unblockedWhen:
                      type: string
                      description: What the action waits for.
                    transient:
                      type: boolean
                      description: Whether the wait is expected to end without a person.
                description: What is not done although it is due, and why.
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
                      description: "The aspect: Available, Quorate, BackupReady and so on."
                    status:
                      type: string
                      description: True, False or Unknown.
                    reason:
                      type: string
                      description: Why the status is so, as one word in CamelCase.
                    message:
                      type: string
                      description: What a person should know or do.
                    observedGeneration:
                      type: integer
                      format: int64
                      description: The generation that was judged.
                    lastTransitionTime:
                      type: string
                      format: date-time
                      description: When the status last changed.
                description: The verdict on each aspect of the cluster.
                x-kubernetes-list-type: map
                x-kubernetes-list-map-keys:
                - type
            description: What the controller last saw. It alone writes here.
            x-kubernetes-preserve-unknown-fields: true
            default:
              observedGeneration: 0
        x-kubernetes-validations:
        - rule: "!has(self.spec.runtime.kubernetes) || has(self.status) && has(self.status.conditions) || size(self.metadata.name) <= 56 && self.metadata.name.matches('^[a-z]([-a-z0-9]*[a-z0-9])?$')"
          message: "metadata.name must begin with a letter, and have at most 56 lower-case letters, digits and -: services are named after it"
        - rule: "has(self.spec.runtime.kubernetes) || !has(oldSelf.spec.runtime.kubernetes) || !has(oldSelf.status) || !has(oldSelf.status.token)"
          message: "spec.runtime cannot be changed once the cluster has members: create another cluster from a snapshot"
        - rule: "!has(oldSelf.status) || !has(oldSelf.status.token) || !(has(self.spec.runtime.kubernetes) && has(self.spec.runtime.kubernetes.storage) && has(self.spec.runtime.kubernetes.storage.size) && type(self.spec.runtime.kubernetes.storage.size) == string && self.spec.runtime.kubernetes.storage.size.matches('^[0-9]{1,9}Gi$')) || !(has(oldSelf.spec.runtime.kubernetes) && has(oldSelf.spec.runtime.kubernetes.storage) && has(oldSelf.spec.runtime.kubernetes.storage.size) && type(oldSelf.spec.runtime.kubernetes.storage.size) == string && oldSelf.spec.runtime.kubernetes.storage.size.matches('^[0-9]{1,9}Gi$')) || int(self.spec.runtime.kubernetes.storage.size.substring(0, size(self.spec.runtime.kubernetes.storage.size) - 2)) >= int(oldSelf.spec.runtime.kubernetes.storage.size.substring(0, size(oldSelf.spec.runtime.kubernetes.storage.size) - 2))"
          message: "spec.runtime.kubernetes.storage.size cannot become smaller: claims only grow"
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
