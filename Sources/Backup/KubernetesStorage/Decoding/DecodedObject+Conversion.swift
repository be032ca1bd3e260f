internal import Platform

extension DecodedObject {
    /// Beta versions that are stored even when only `v1` is served, and their kinds, which have the same fields in `v1`.
    private static let promotedKinds = [
        "admissionregistration.k8s.io/v1beta1": ["ValidatingAdmissionPolicy", "ValidatingAdmissionPolicyBinding"],
        "apiregistration.k8s.io/v1beta1": ["APIService"],
        "networking.k8s.io/v1beta1": ["IPAddress", "ServiceCIDR"],
        "resource.k8s.io/v1beta2": ["DeviceClass", "ResourceClaim", "ResourceClaimTemplate", "ResourceSlice"],
        "storage.k8s.io/v1beta1": ["VolumeAttributesClass"],
    ]

    /// Applies the conversions and defaults that the API server applies when it reads an object.
    mutating func convertToServedForm() throws(ObjectDecodingError) {
        switch self.type {
        case ("apiextensions.k8s.io/v1beta1", "CustomResourceDefinition"): try self.convertCRD()
        case ("v1", "PersistentVolumeClaim") where self.node["status"]?["phase"] == nil:
            self.node[path: ["status", "phase"]] = "Pending"
        case ("apps/v1", "StatefulSet"):
            guard var claims = self.node["spec"]?["volumeClaimTemplates"]?.sequence else { return }
            for index in claims.indices {
                claims[index][path: ["apiVersion"]] = "v1"
                claims[index][path: ["kind"]] = "PersistentVolumeClaim"
            }
            self.node[path: ["spec", "volumeClaimTemplates"]] = .sequence(claims)
        case (let stored, let kind) where Self.promotedKinds[stored]?.contains(kind) == true:
            let promoted = Node.string("\(stored.prefix { $0 != "/" })/v1")
            // If clients used only beta versions, the cluster may be too old to serve v1.
            guard self.managedFields.isEmpty || self.managedFields.contains(where: { $0["apiVersion"] == promoted }) else {
                return
            }
            self.node[path: ["apiVersion"]] = promoted
        default: break
        }
    }

    /// CRDs are stored as `v1beta1`, which has what all versions share directly in the spec. `v1` repeats it in each version.
    private mutating func convertCRD() throws(ObjectDecodingError) {
        guard var spec = self.node["spec"], var versions = spec["versions"]?.sequence else { return }
        let columnsKey = "additionalPrinterColumns"
        for key in ["validation", "subresources", columnsKey, "selectableFields"] {
            guard let shared = spec[key] else { continue }
            guard versions.count <= Limits.storedObject.size / shared.json().count else { throw .tooLarge }
            for index in versions.indices { versions[index][path: [key == "validation" ? "schema" : key]] = shared }
            spec.remove([key])
        }
        for index in versions.indices {
            guard let columns = versions[index][columnsKey]?.sequence else { continue }
            let renamed = columns.map { Mapping($0.entries.map { ($0.key == "JSONPath" ? "jsonPath" : $0.key, $0.value) }) }
            versions[index][path: [columnsKey]] = .sequence(renamed.map(Node.mapping))
        }
        spec[path: ["versions"]] = .sequence(versions)
        spec.remove(["version"])
        if spec["preserveUnknownFields"]?.bool == false { spec.remove(["preserveUnknownFields"]) }
        var webhook = Mapping()
        webhook["clientConfig"] = spec["conversion"]?["webhookClientConfig"]
        webhook["conversionReviewVersions"] = spec["conversion"]?["conversionReviewVersions"]
        spec.remove(["webhookClientConfig", "conversionReviewVersions"], under: "conversion")
        if !webhook.isEmpty { spec[path: ["conversion", "webhook"]] = .mapping(webhook) }
        self.node[path: ["spec"]] = spec
        self.node[path: ["apiVersion"]] = "apiextensions.k8s.io/v1"
    }
}
