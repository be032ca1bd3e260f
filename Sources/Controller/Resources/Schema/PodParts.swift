internal import YAML

// Parts of a spec that stand there as in a pod. Fields that a Kubernetes cluster is too old for are dropped by it.

extension PodSchema {
    static let resources = object(
        "Processor and memory that a member's container asks for, and may take at most.",
        [
            "requests": map("What a node must have left for a member to run there: {cpu: 500m, memory: 1Gi}.", of: amount),
            "limits": map("What a member may take at most. One that passes its memory is killed.", of: amount),
        ])

    static let tolerations = list(
        "Taints of nodes on which members may run all the same.",
        of: object(
            "One taint.",
            [
                "key": text("The taint's key; all taints when left out."),
                "operator": text("Equal, which compares the value, or Exists.", oneOf: ["Equal", "Exists"]),
                "value": text("The taint's value, which operator Equal compares."),
                "effect": text(
                    "The taint's effect; all effects when left out.", oneOf: ["NoSchedule", "PreferNoSchedule", "NoExecute"]),
                "tolerationSeconds": number(
                    "For how many seconds a member stays on a node with a NoExecute taint.", 0...Int64.max),
            ]))

    static let imagePullSecrets = list(
        "Secrets of the cluster's namespace with which its image is pulled.",
        of: object("One of them.", required: ["name"], ["name": text("The name of the Secret.")]))

    static let securityContext = object(
        "The security context of members' pods. Each field replaces its default, which meets the restricted profile.",
        [
            "runAsUser": number("The user ID of the container.", 0...0x7FFF_FFFF),
            "runAsGroup": number("The group ID of the container.", 0...0x7FFF_FFFF),
            "fsGroup": number("The group that owns the files on the volume.", 0...0x7FFF_FFFF),
            "fsGroupChangePolicy": text("When the volume's owner is changed.", oneOf: ["OnRootMismatch", "Always"]),
            "supplementalGroups": list("Further groups of the container.", of: number("A group ID.", 0...0x7FFF_FFFF)),
            "seLinuxOptions": object(
                "The SELinux context of the container.",
                [
                    "user": text("The SELinux user label."), "role": text("The SELinux role label."),
                    "type": text("The SELinux type label."), "level": text("The SELinux level label."),
                ]),
        ])

    static let topologySpreadConstraints = list(
        "How members are spread over zones, nodes and so on, in place of the rule that prefers other zones.",
        of: object(
            "One rule.", required: ["maxSkew", "topologyKey", "whenUnsatisfiable"],
            [
                "maxSkew": number("How many more members one place may have than another.", 1...9),
                "topologyKey": text("The label of nodes that names the place: topology.kubernetes.io/zone."),
                "whenUnsatisfiable": text(
                    "DoNotSchedule lets a member wait; ScheduleAnyway only prefers.",
                    oneOf: ["DoNotSchedule", "ScheduleAnyway"]),
                "labelSelector": selector(
                    "Which pods are counted; {matchLabels: {quorate.dev/cluster: NAME}} for the members."),
                "matchLabelKeys": list("Labels that counted pods share with the new one.", of: text("A label.")),
                "minDomains": number("How many places there must be to spread over.", 1...1000),
                "nodeAffinityPolicy": text("Whether affinity decides which nodes count.", oneOf: ["Honor", "Ignore"]),
                "nodeTaintsPolicy": text("Whether taints decide which nodes count.", oneOf: ["Honor", "Ignore"]),
            ]))

    static let affinity = object(
        "Rules for the nodes and pods near which members run, in place of the one that prefers nodes without a member.",
        [
            "nodeAffinity": object(
                "Rules for the nodes that members run on.",
                [
                    "requiredDuringSchedulingIgnoredDuringExecution": object(
                        "What a node must have for members to run there.", required: ["nodeSelectorTerms"],
                        ["nodeSelectorTerms": list("Terms of which a node must fit one.", of: nodeTerm)]),
                    "preferredDuringSchedulingIgnoredDuringExecution": list(
                        "What a node should have; others are taken too where none has it.",
                        of: object(
                            "One preference.", required: ["weight", "preference"], ["weight": weight, "preference": nodeTerm])),
                ]),
            "podAffinity": podAffinity("Rules for the pods near which members run."),
            "podAntiAffinity": podAffinity("Rules for the pods that members stay away from."),
        ])

    private static let weight = number("How much this preference counts beside others, 1 to 100.", 1...100)

    private static let nodeTerm = object(
        "Conditions that a node must all fit.",
        [
            "matchExpressions": expressions(
                "Conditions on the node's labels.", ["In", "NotIn", "Exists", "DoesNotExist", "Gt", "Lt"]),
            "matchFields": expressions(
                "Conditions on the node's fields, such as metadata.name.",
                ["In", "NotIn", "Exists", "DoesNotExist", "Gt", "Lt"]),
        ])

    private static func podAffinity(_ note: String) -> Node {
        let term = object(
            "The pods that are meant, and how near.", required: ["topologyKey"],
            [
                "labelSelector": selector("Which pods are meant; {matchLabels: {quorate.dev/cluster: NAME}} for the members."),
                "topologyKey": text("The label of nodes that names the place: kubernetes.io/hostname."),
                "namespaces": list("The namespaces of those pods; the cluster's own when left out.", of: text("A namespace.")),
                "namespaceSelector": selector("The labels of further namespaces in which those pods may be."),
                "matchLabelKeys": list("Labels that those pods share with the new one.", of: text("A label.")),
                "mismatchLabelKeys": list("Labels in which those pods differ from the new one.", of: text("A label.")),
            ])
        return object(
            note,
            [
                "requiredDuringSchedulingIgnoredDuringExecution": list(
                    "Rules that must be kept: a member waits until they can be.", of: term),
                "preferredDuringSchedulingIgnoredDuringExecution": list(
                    "Rules that are kept where that is possible.",
                    of: object(
                        "One preference.", required: ["weight", "podAffinityTerm"],
                        ["weight": weight, "podAffinityTerm": term])),
            ])
    }

    private static func selector(_ note: String) -> Node {
        object(
            note,
            [
                "matchLabels": map("Labels that must all be there, with these values.", of: text("The value.")),
                "matchExpressions": expressions(
                    "Conditions on labels that must all fit.", ["In", "NotIn", "Exists", "DoesNotExist"]),
            ])
    }

    private static func expressions(_ note: String, _ operators: [String]) -> Node {
        list(
            note,
            of: object(
                "One condition.", required: ["key", "operator"],
                [
                    "key": text("The name of the label or field."),
                    "operator": text("How the value is compared: In, NotIn, Exists and so on.", oneOf: operators),
                    "values": list(
                        "The values that it is compared with; none for Exists and DoesNotExist.", of: text("A value.")),
                ]))
    }
}
