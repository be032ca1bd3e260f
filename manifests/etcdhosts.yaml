# Generated from the resource types by `UPDATE=1 swift test --filter ManifestFileTests`.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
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
            description: The observed state. Only the controller writes it.
            x-kubernetes-preserve-unknown-fields: true
