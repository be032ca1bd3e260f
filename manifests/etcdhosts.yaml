# Generated from the resource types by `UPDATE=1 swift test --filter ManifestFileTests`.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    argocd.argoproj.io/compare-options: IgnoreExtraneous
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    kustomize.toolkit.fluxcd.io/prune: disabled
  name: etcdhosts.quorate.dev
spec:
  group: quorate.dev
  names:
    kind: EtcdHost
    listKind: EtcdHostList
    plural: etcdhosts
    singular: etcdhost
    shortNames:
    - eh
  scope: Namespaced
  versions:
  - name: v1alpha1
    served: true
    storage: true
    subresources:
      status: {}
    additionalPrinterColumns:
    - name: Address
      type: string
      jsonPath: .spec.address
    - name: Ready
      type: boolean
      jsonPath: .status.ready
    - name: Members
      type: integer
      jsonPath: .status.members
    - name: Age
      type: date
      jsonPath: .metadata.creationTimestamp
    schema:
      openAPIV3Schema:
        description: A host on which an agent runs members.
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
            - address
            properties:
              address:
                type: string
                description: "The agent's address, as HOST:PORT. Set when the host joins."
              unschedulable:
                type: boolean
                description: While true, no new members are placed on the host.
                default: false
              drain:
                type: boolean
                description: While true, its members are moved to other hosts, one at a time.
                default: false
            description: "The object's desired state."
          status:
            type: object
            properties:
              ready:
                type: boolean
                description: Whether its agent responds.
              message:
                type: string
                description: Why the agent does not respond.
              since:
                type: string
                format: date-time
                description: When that last changed.
              members:
                type: integer
                format: int64
                description: The number of members on the host, across all clusters.
              free:
                x-kubernetes-int-or-string: true
                pattern: "^[0-9]+([.][0-9]+)?(k|Ki|M|Mi|G|Gi|T|Ti|P|Pi|E|Ei)?$"
                description: "Free space for the members' data, in bytes."
              version:
                type: string
                description: The version of the agent.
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
