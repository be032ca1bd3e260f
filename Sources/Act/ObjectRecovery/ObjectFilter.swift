internal import KubernetesStorage
internal import Platform
internal import Recovery

/// The objects that a request selects by type, namespace, label or Helm release, and those that it excludes.
struct ObjectFilter: Sendable {
    private struct Exclusion {
        var resource: APIResource
        /// Nil for any.
        var namespace: String?
        var name: String?
    }

    /// Empty for all but Events and Leases.
    private let resources: [APIResource]
    /// With a release it is the release's namespace, and the objects may be anywhere.
    private let namespace: String?
    private let selector: LabelSelector?
    private let releaseName: String?
    private var exclusions: [Exclusion] = []

    /// - Parameter resolve: Looks up a type.
    init(_ request: ObjectRequest, resolve: (String) throws(RecoveryError) -> APIResource) throws(RecoveryError) {
        self.resources = try (request.resource?.split(separator: ",") ?? []).map { word throws(RecoveryError) in
            try resolve(String(word))
        }
        self.namespace = request.namespace
        self.selector = request.selector.flatMap(LabelSelector.init)
        self.releaseName = request.release
        for text in request.excluded ?? [] {
            var parts = text.split(separator: "/").map(String.init)
            let namespace = parts.count == 3 ? parts.removeFirst() : nil
            self.exclusions.append(
                Exclusion(resource: try resolve(parts.first ?? ""), namespace: namespace, name: parts.dropFirst().first))
        }
    }

    /// Whether the key alone does not decide.
    var needsContent: Bool { self.selector != nil || self.releaseName != nil }

    /// Whether it selects only some of a Helm release's objects, whichever release that is.
    var splitsReleases: Bool { self.selector != nil || !self.resources.isEmpty }

    /// False if no content would make the object match.
    func mayMatch(_ key: StorageKey) -> Bool {
        (self.resources.isEmpty ? !key.resource.isTransient : self.resources.contains(key.resource)) && self.isInNamespace(key)
            && !self.isExcluded(key)
    }

    func matches(_ key: StorageKey, _ content: ObjectContent) -> Bool {
        guard self.mayMatch(key), self.selector.map({ content.labels.map($0.matches) ?? false }) ?? true else { return false }
        return self.releaseName == nil || (key.helmRecord?.release ?? content.release).map(self.isNamed) == true
    }

    /// A namespace counts as being in itself.
    func isInNamespace(_ key: StorageKey) -> Bool {
        guard let namespace, self.releaseName == nil else { return true }
        return namespace == (key.resource == .namespaces ? key.name : key.namespace)
    }

    func isNamed(_ release: HelmRelease) -> Bool {
        release.name == self.releaseName && release.namespace == self.namespace ?? release.namespace
    }

    /// Excluding a namespace by name excludes its contents.
    func isExcluded(_ key: StorageKey) -> Bool {
        self.exclusions.contains { exclusion in
            if exclusion.resource == .namespaces, exclusion.name == key.namespace { return true }
            return exclusion.resource == key.resource && exclusion.namespace ?? key.namespace == key.namespace
                && exclusion.name ?? key.name == key.name
        }
    }
}
