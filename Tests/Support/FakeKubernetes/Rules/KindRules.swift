internal import Platform

/// What the server demands of single kinds beyond their schema.
struct KindRules {
    private(set) var faults: [Refusal.Cause] = []
    private let object: Node
    /// Nil for a new object.
    private let stored: Node?

    /// - Parameter canGrow: Whether a class of storage lets its claims grow.
    init(_ object: Node, kind: String, stored: Node?, canGrow: (String) -> Bool) {
        self.object = object
        self.stored = stored
        switch kind {
        case "Pod": self.checkPod()
        case "Service": self.checkService()
        case "PersistentVolumeClaim": self.checkClaim(canGrow)
        case "PodDisruptionBudget": self.checkBudget()
        case "Secret": self.checkSecret()
        case "Lease": self.checkLease()
        case "Event": self.checkEvent()
        case "CustomResourceDefinition": self.faults += DefinitionRules(object).faults
        default: break
        }
    }

    private mutating func checkPod() {
        let spec = self.object["spec"] ?? .null
        let containers = spec["containers"]?.sequence ?? []
        if containers.isEmpty { self.fault("spec.containers", "Required value", "FieldValueRequired") }
        let volumes = Set((spec["volumes"]?.sequence ?? []).compactMap { $0["name"]?.string })
        for (index, container) in containers.enumerated() {
            let path = "spec.containers[\(index)]"
            if !NameRules.isLabel(container["name"]?.string ?? "") { self.fault("\(path).name", "Invalid value") }
            if container["image"]?.string?.isEmpty ?? true {
                self.fault("\(path).image", "Required value", "FieldValueRequired")
            }
            for mount in container["volumeMounts"]?.sequence ?? [] where !volumes.contains(mount["name"]?.string ?? "") {
                self.fault("\(path).volumeMounts", "Not found: \"\(mount["name"]?.string ?? "")\"", "FieldValueNotFound")
            }
        }
        for field in ["hostname", "subdomain"] {
            if let name = spec[field]?.string, !NameRules.isLabel(name) { self.fault("spec.\(field)", "Invalid value") }
        }
        guard let stored = self.stored else { return }
        if Self.fixed(self.object) != Self.fixed(stored) {
            self.fault(
                "spec", "Forbidden: pod updates may not change fields other than images and tolerations", "FieldValueForbidden")
        }
    }

    /// What of a pod never changes.
    private static func fixed(_ pod: Node) -> Node? {
        var pod = pod
        let containers = (pod.at("spec", "containers")?.sequence ?? []).map { container in
            var container = container
            container.set(nil, "image")
            return container
        }
        pod.set(.sequence(containers), "spec", "containers")
        for field in ["tolerations", "activeDeadlineSeconds"] { pod.set(nil, "spec", field) }
        return pod["spec"]
    }

    private mutating func checkService() {
        let spec = self.object["spec"] ?? .null
        let ports = spec["ports"]?.sequence ?? []
        if ports.isEmpty, spec["clusterIP"] != "None", spec["type"] != "ExternalName" {
            self.fault("spec.ports", "Required value", "FieldValueRequired")
        }
        for (index, port) in ports.enumerated() where ports.count > 1 && port["name"] == nil {
            self.fault("spec.ports[\(index)].name", "Required value", "FieldValueRequired")
        }
        if let stored = self.stored, stored.at("spec", "clusterIP") != spec["clusterIP"] {
            self.fault("spec.clusterIP", "Invalid value: field is immutable")
        }
    }

    private mutating func checkClaim(_ canGrow: (String) -> Bool) {
        func size(_ claim: Node) -> Int64? { bytes(of: claim.at("spec", "resources", "requests", "storage")) }
        let modes = (self.object.at("spec", "accessModes")?.sequence ?? []).compactMap(\.string)
        if modes.isEmpty {
            self.fault("spec.accessModes", "Required value: at least 1 access mode is required", "FieldValueRequired")
        }
        let known = ["ReadWriteOnce", "ReadWriteOncePod", "ReadOnlyMany", "ReadWriteMany"]
        for mode in modes where !known.contains(mode) { self.fault("spec.accessModes", "Unsupported value: \"\(mode)\"") }
        guard let wanted = size(self.object), wanted > 0 else {
            return self.fault("spec.resources[storage]", "Required value", "FieldValueRequired")
        }
        guard let stored = self.stored else { return }
        var (new, old) = (self.object["spec"] ?? .null, stored["spec"] ?? .null)
        new.set(nil, "resources")
        old.set(nil, "resources")
        if new != old { self.fault("spec", "Forbidden: spec is immutable after creation", "FieldValueForbidden") }
        guard let before = size(stored), wanted != before else { return }
        if wanted < before {
            self.fault("spec.resources.requests.storage", "Forbidden: field can not be less than before", "FieldValueForbidden")
        } else if stored.at("status", "phase") != "Bound" || !canGrow(stored.at("spec", "storageClassName")?.string ?? "") {
            let why =
                "only dynamically provisioned pvc can be resized and the storageclass that provisions it must support resize"
            self.fault("spec.resources.requests.storage", "Forbidden: \(why)", "FieldValueForbidden")
        }
    }

    private mutating func checkBudget() {
        let spec = self.object["spec"]
        if spec?["minAvailable"] != nil, spec?["maxUnavailable"] != nil {
            self.fault("spec", "Invalid value: minAvailable and maxUnavailable cannot be both set")
        }
    }

    private mutating func checkSecret() {
        let entries = self.object["data"]?.mapping?.entries ?? []
        for entry in entries where !NameRules.isFileName(entry.key) {
            self.fault("data[\(entry.key)]", "Invalid value: a key has letters, digits, '-', '_' and '.'")
        }
        if entries.reduce(0, { $0 + ($1.value.string?.utf8.count ?? 0) * 3 / 4 }) > 1 << 20 {
            self.fault("data", "Too long: may not have more than 1048576 bytes", "FieldValueTooLong")
        }
        guard let stored = self.stored else { return }
        if stored["type"] != self.object["type"] { self.fault("type", "Invalid value: field is immutable") }
        if stored["immutable"] == true, stored["data"] != self.object["data"] {
            self.fault("data", "Forbidden: field is immutable when `immutable` is set", "FieldValueForbidden")
        }
    }

    private mutating func checkLease() {
        if let duration = self.object.at("spec", "leaseDurationSeconds")?.int, duration <= 0 {
            self.fault("spec.leaseDurationSeconds", "Invalid value: \(duration): must be greater than 0")
        }
        if let count = self.object.at("spec", "leaseTransitions")?.int, count < 0 {
            self.fault("spec.leaseTransitions", "Invalid value: \(count): must be greater than or equal to 0")
        }
    }

    private mutating func checkEvent() {
        // Events about objects of the whole cluster lie in `default`.
        let place = self.object.at("involvedObject", "namespace")?.string ?? ""
        if (place.isEmpty ? "default" : place) != self.object.metadata["namespace"]?.string {
            self.fault("involvedObject.namespace", "Invalid value: \"\(place)\": does not match event.namespace")
        }
    }

    private mutating func fault(_ field: String, _ message: String, _ reason: String = "FieldValueInvalid") {
        self.faults.append(Refusal.Cause(reason: reason, message: message, field: field))
    }
}
