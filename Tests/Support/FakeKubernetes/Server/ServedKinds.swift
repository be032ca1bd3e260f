internal import KubernetesClient
internal import Platform

/// A kind that the server knows.
struct ServedKind {
    var kind: KubernetesKind
    var hasStatus: Bool
    /// Whether `metadata.generation` counts changes.
    var hasGeneration: Bool
    /// Of the whole object.
    var schema: Schema
    var isCustom: Bool

    var resource: String { self.kind.group.isEmpty ? self.kind.plural : "\(self.kind.plural).\(self.kind.group)" }

    private init(_ kind: KubernetesKind, hasStatus: Bool = true, hasGeneration: Bool = false) {
        self.kind = kind
        self.hasStatus = hasStatus
        self.hasGeneration = hasGeneration
        self.schema = Shapes.schema(of: kind.kind)
        self.isCustom = false
    }

    /// A version of a definition.
    private init(_ kind: KubernetesKind, version: Node) {
        self.kind = kind
        self.hasStatus = version.at("subresources", "status") != nil
        self.hasGeneration = true
        self.schema = Shapes.withMetadata(version.at("schema", "openAPIV3Schema") ?? Schema.any.node)
        self.isCustom = true
    }
}

extension ServedKind {
    static let definitions = "customresourcedefinitions.apiextensions.k8s.io"
    static let budgets = "poddisruptionbudgets.policy"

    private static let common: [ServedKind] = [
        ServedKind(FakeKubernetes.namespace), ServedKind(FakeKubernetes.definition, hasGeneration: true), ServedKind(.pod),
        ServedKind(.claim), ServedKind(.volume),
        ServedKind(.service), ServedKind(.secret, hasStatus: false), ServedKind(.event, hasStatus: false), ServedKind(.node),
        ServedKind(.lease, hasStatus: false), ServedKind(.storageClass, hasStatus: false),
    ]

    private static let budget = ServedKind(.disruptionBudget, hasGeneration: true)
    private static let oldBudget = ServedKind(
        KubernetesKind("policy", "v1beta1", "PodDisruptionBudget", "poddisruptionbudgets"), hasGeneration: true)

    /// Kinds without a definition.
    static func builtIn(isOld: Bool) -> [ServedKind] { self.common + [isOld ? self.oldBudget : self.budget] }

    /// The kinds that a `CustomResourceDefinition` makes.
    static func defined(by definition: Node) -> [ServedKind] {
        let spec = definition["spec"]
        guard let group = spec?["group"]?.string, let kind = spec?.at("names", "kind")?.string,
            let plural = spec?.at("names", "plural")?.string
        else { return [] }
        return (spec?["versions"]?.sequence ?? []).compactMap { version in
            guard let name = version["name"]?.string, version["served"]?.bool == true else { return nil }
            let isNamespaced = spec?["scope"]?.string != "Cluster"
            return ServedKind(KubernetesKind(group, name, kind, plural, isNamespaced: isNamespaced), version: version)
        }
    }
}
