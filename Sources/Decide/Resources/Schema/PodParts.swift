internal import Platform

// Parts of a spec that stand there as in a pod. Fields that a Kubernetes cluster is too old for are dropped by it.

extension PodSchema {
    static let resources = object(
        "CPU and memory requests and limits of a member's container.",
        [
            "requests": map(
                "The resources that a node must have available for a member, such as {cpu: 500m, memory: 1Gi}.", of: amount),
            "limits": map("The most that a member may use. A member that exceeds its memory limit is killed.", of: amount),
        ])

    static let tolerations = list(
        "Tolerations of the members' pods.",
        of: object(
            "One toleration.",
            [
                "key": text("The taint's key. If omitted, all taints match."),
                "operator": text("Equal, which compares the value, or Exists.", oneOf: ["Equal", "Exists"]),
                "value": text("The taint's value, which operator Equal compares."),
                "effect": text(
                    "The taint's effect. If omitted, all effects match.",
                    oneOf: ["NoSchedule", "PreferNoSchedule", "NoExecute"]),
                "tolerationSeconds": number(
                    "How many seconds a member stays on a node with a NoExecute taint.", 0...Int64.max),
            ]))

    static let imagePullSecrets = list(
        "Secrets in the cluster's namespace for pulling the image.",
        of: object("One Secret.", required: ["name"], ["name": text("The name of the Secret.")]))

    static let securityContext = object(
        "The security context of members' pods. Each field replaces its default, which meets the restricted profile.",
        [
            "runAsUser": number("The user ID of the container.", 0...0x7FFF_FFFF),
            "runAsGroup": number("The group ID of the container.", 0...0x7FFF_FFFF),
            "fsGroup": number("The group that owns the files on the volume.", 0...0x7FFF_FFFF),
            "fsGroupChangePolicy": text("When the volume's owner is changed.", oneOf: ["OnRootMismatch", "Always"]),
            "supplementalGroups": list("Additional groups of the container.", of: number("A group ID.", 0...0x7FFF_FFFF)),
            "seLinuxOptions": object(
                "The SELinux context of the container.",
                [
                    "user": text("The SELinux user label."), "role": text("The SELinux role label."),
                    "type": text("The SELinux type label."), "level": text("The SELinux level label."),
                ]),
        ])

    static let topologySpreadConstraints = list(
        "How to spread members over zones or nodes. Replaces the default, which prefers different zones.",
        of: object(
            "One constraint.", required: ["maxSkew", "topologyKey", "whenUnsatisfiable"],
            [
                "maxSkew": number("The largest allowed difference in members between two topology domains.", 1...9),
                "topologyKey": text("The node label that defines the topology domain, such as topology.kubernetes.io/zone."),
                "whenUnsatisfiable": text(
                    "DoNotSchedule leaves a pod pending; ScheduleAnyway is only a preference.",
                    oneOf: ["DoNotSchedule", "ScheduleAnyway"]),
                "labelSelector": selector(
                    "The pods to count. For the members, use {matchLabels: {quorate.dev/cluster: NAME}}."),
                "matchLabelKeys": list("Labels that counted pods share with the new one.", of: text("A label.")),
                "minDomains": number("The minimum number of topology domains.", 1...1000),
                "nodeAffinityPolicy": text("Whether affinity decides which nodes count.", oneOf: ["Honor", "Ignore"]),
                "nodeTaintsPolicy": text("Whether taints decide which nodes count.", oneOf: ["Honor", "Ignore"]),
            ]))

    static let affinity = object(
        "Affinity rules of the members' pods. Replaces the default, which prefers nodes without a member.",
        [
            "nodeAffinity": object(
                "Rules for the nodes that members run on.",
                [
                    "requiredDuringSchedulingIgnoredDuringExecution": object(
                        "What a node must have for members to run there.", required: ["nodeSelectorTerms"],
                        ["nodeSelectorTerms": list("Terms of which a node must match one.", of: nodeTerm)]),
                    "preferredDuringSchedulingIgnoredDuringExecution": list(
                        "Preferences for the nodes that members run on.",
                        of: object(
                            "One preference.", required: ["weight", "preference"], ["weight": weight, "preference": nodeTerm])),
                ]),
            "podAffinity": podAffinity("Rules for the pods near which members run."),
            "podAntiAffinity": podAffinity("Rules for the pods that members stay away from."),
        ])

    private static let weight = number("The weight of this preference, from 1 to 100.", 1...100)

    private static let nodeTerm = object(
        "Requirements that a node must all match.",
        [
            "matchExpressions": expressions(
                "Requirements for the node's labels.", ["In", "NotIn", "Exists", "DoesNotExist", "Gt", "Lt"]),
            "matchFields": expressions(
                "Requirements for the node's fields, such as metadata.name.",
                ["In", "NotIn", "Exists", "DoesNotExist", "Gt", "Lt"]),
        ])

    private static func podAffinity(_ note: String) -> Node {
        let term = object(
            "The pods that the rule refers to, and the topology domain.", required: ["topologyKey"],
            [
                "labelSelector": selector(
                    "The pods that the rule refers to. For the members, use {matchLabels: {quorate.dev/cluster: NAME}}."),
                "topologyKey": text("The node label that defines the topology domain, such as kubernetes.io/hostname."),
                "namespaces": list(
                    "The namespaces of those pods. The default is the cluster's namespace.", of: text("A namespace.")),
                "namespaceSelector": selector("Selects additional namespaces by their labels."),
                "matchLabelKeys": list("Labels that those pods share with the new one.", of: text("A label.")),
                "mismatchLabelKeys": list("Labels in which those pods differ from the new one.", of: text("A label.")),
            ])
        return object(
            note,
            [
                "requiredDuringSchedulingIgnoredDuringExecution": list(
                    "Required rules. A pod stays pending until they can be met.", of: term),
                "preferredDuringSchedulingIgnoredDuringExecution": list(
                    "Preferred rules, which are met if possible.",
                    of: object(
                        "One preference.", required: ["weight", "podAffinityTerm"],
                        ["weight": weight, "podAffinityTerm": term])),
            ])
    }

    private static func selector(_ note: String) -> Node {
        object(
            note,
            [
                "matchLabels": map("Labels that must all be present, with these values.", of: text("The value.")),
                "matchExpressions": expressions(
                    "Label requirements that must all match.", ["In", "NotIn", "Exists", "DoesNotExist"]),
            ])
    }

    private static func expressions(_ note: String, _ operators: [String]) -> Node {
        list(
            note,
            of: object(
                "One requirement.", required: ["key", "operator"],
                [
                    "key": text("The name of the label or field."),
                    "operator": text("How the value is compared: In, NotIn, Exists and so on.", oneOf: operators),
                    "values": list(
                        "The values that it is compared with; none for Exists and DoesNotExist.", of: text("A value.")),
                ]))
    }
}
