/// Checks that a CRD and its custom resources agree. A resource in a version that its CRD lacks fails every list.
extension ObjectCheck {
    private static let definitionKinds = ["CustomResourceDefinition"]

    static let customResourceVersion = ObjectCheck("crd-version") { write in
        write.object.key.definitionKey.map { [.object($0)] } ?? []
    } _: { write, cluster in
        guard write.addsContent, let key = write.object.key.definitionKey,
            case .definition(let definition)? = cluster.objects[key]?.details
        else { return nil }
        return definition.mismatch(with: write.object).map {
            "it \($0). Edit and apply the output of `objects get --for-apply`"
        }
    }

    static let storedVersions = ObjectCheck("crd-stored-versions", for: Self.definitionKinds) { write in
        // An existing CRD records its stored versions. Without it, only the remaining resources show them.
        guard write.kind == .create, let resource = write.object.key.definedResource else { return [] }
        return [.list(ObjectListing(resource, beside: write.object.key))]
    } _: { write, cluster in
        guard write.addsContent, case .definition(let definition)? = write.object.details else { return nil }
        if case .definition(let current)? = cluster.objects[write.object.key]?.details {
            return current.storedVersions.first { !definition.accepts($0) }.map {
                "its resources may be stored as version \($0), which the earlier CRD does not list as a stored version"
            }
        }
        let resources = write.object.key.definedResource.map(cluster.all) ?? []
        return resources.compactMap { resource in
            definition.mismatch(with: resource).map { "the existing \(resource.key.argument) \($0)" }
        }.min()
    }

    /// Names are checked for conflicts only until they are accepted, and a stored CRD has its accepted names.
    static let definitionNames = ObjectCheck("crd-names", for: Self.definitionKinds) { write in
        guard let resource = write.object.key.definedResource else { return [] }
        var listing = ObjectListing(.definitions, beside: write.object.key)
        listing.nameSuffix = ".\(resource.group)"
        return [.list(listing)]
    } _: { write, cluster in
        cluster.allocationConflict(of: write)
    }

    /// Ready endpoints are not required, because an operator often cannot start without its CRD.
    static let conversionWebhook = ObjectCheck("conversion-webhook", for: Self.definitionKinds) { write in
        write.object.backends.map { .object($0.service) }
    } _: { write, cluster in
        guard write.addsContent, let backend = write.object.backends.first, !write.pending.contains(backend.service),
            let problem = cluster.serviceProblem(of: backend)
        else { return nil }
        return "its conversion webhook \(backend.service.argument) \(problem), so its resources could not be listed. "
            + "Restore that first"
    }
}

extension ObjectSummary.Definition {
    /// A version that is missing from `status.storedVersions` can be removed from the CRD at any time.
    fileprivate func accepts(_ version: String) -> Bool {
        self.versions.contains(version) && (self.storedVersions.isEmpty || self.storedVersions.contains(version))
    }

    /// Why a custom resource does not fit, as a predicate.
    fileprivate func mismatch(with resource: ObjectSummary) -> String? {
        if self.isNamespaced == resource.key.namespace.isEmpty { return "has another scope than its CRD" }
        guard let metadata = resource.metadata else { return nil }
        if let kind = self.kind, kind != metadata.kind { return "is a \(metadata.kind), but its CRD defines \(kind)" }
        if self.accepts(metadata.version) { return nil }
        let field = self.versions.contains(metadata.version) ? "status.storedVersions" : "spec.versions"
        return "is stored as version \(metadata.version), which is not in its CRD's \(field)"
    }
}
