internal import Platform

/// Validation rules that span several structs, which two valid edits can break together. They match by field name, so they also
/// cover pod templates in custom resources. Callers ignore the violations that the API server has accepted.
enum ObjectInvariants {
    static func violations(in node: Node, at path: String = "") -> [ObjectMerge.Field] {
        if let elements = node.sequence {
            return elements.flatMap { Self.violations(in: $0, at: "\(path)[\(pathComponent($0["name"]?.string ?? ""))]") }
        }
        guard node.mapping != nil else { return [] }
        let reasons = Self.podViolations(node) + Self.portViolations(node) + Self.rangeViolations(node)
        var result = reasons.map { ObjectMerge.Field(path: path, reason: $0) }
        for entry in node.entries {
            var value = entry.value
            // A StatefulSet's pods also mount its claims.
            if entry.key == "template", let claims = node["volumeClaimTemplates"]?.sequence {
                let volumes = (value["spec"]?["volumes"]?.sequence ?? []) + claims.compactMap { $0["metadata"] }
                value[path: ["spec", "volumes"]] = .sequence(volumes)
            }
            result += Self.violations(in: value, at: (path.isEmpty ? "" : path + ".") + pathComponent(entry.key))
        }
        return result
    }

    private static func names(_ lists: Node?...) -> [String] {
        lists.flatMap { $0?.sequence ?? [] }.map { pathComponent($0["name"]?.string ?? "") }
    }

    private static func podViolations(_ node: Node) -> [String] {
        var reasons: [String] = []
        if let selector = node["selector"], let template = node["template"] {
            let required = (selector["matchLabels"] ?? selector).entries.filter { $0.value.string != nil }
            if required.contains(where: { template["metadata"]?["labels"]?[$0.key] != $0.value }) {
                reasons.append("the selector would not match the template's labels")
            }
        }
        guard node["containers"] != nil || node["dnsPolicy"] != nil else { return reasons }
        if Self.names(node["containers"]).isEmpty { reasons.append("no container would be left") }
        let names = Self.names(node["containers"], node["initContainers"])
        if Set(names).count < names.count { reasons.append("two containers would have the same name") }
        let (volumes, claims) = (Set(Self.names(node["volumes"])), Set(Self.names(node["resourceClaims"])))
        for container in ["containers", "initContainers"].flatMap({ node[$0]?.sequence ?? [] }) {
            for name in Self.names(container["volumeMounts"], container["volumeDevices"]) where !volumes.contains(name) {
                reasons.append("the volume \(name) would be mounted but not defined")
            }
            for name in Self.names(container["resources"]?["claims"]) where !claims.contains(name) {
                reasons.append("the resource claim \(name) would be used but not defined")
            }
        }
        return reasons
    }

    private static func portViolations(_ node: Node) -> [String] {
        let (ports, names) = (node["ports"]?.sequence ?? [], Self.names(node["ports"]))
        let named = names.filter { !$0.isEmpty }
        if Set(named).count < named.count { return ["two ports would have the same name"] }
        guard let clusterIP = node["clusterIP"]?.string else { return [] }
        if ports.isEmpty, clusterIP != "None" { return ["no port would be left"] }
        if ports.count > 1, named.count < ports.count { return ["one of several ports would have no name"] }
        let nodePorts = ports.filter { $0["nodePort"] != nil }.map { [$0["nodePort"], $0["protocol"]] }
        if Set(nodePorts).count < nodePorts.count { return ["two ports would have the same node port"] }
        let type = node["type"]?.string
        let needsNodePorts = type == "NodePort" || node["allocateLoadBalancerNodePorts"]?.bool == true
        let isValid = needsNodePorts ? nodePorts.count == ports.count : type != "ClusterIP" || nodePorts.isEmpty
        return isValid ? [] : ["the node ports would not match the Service's type"]
    }

    private static func rangeViolations(_ node: Node) -> [String] {
        var reasons: [String] = []
        if let minimum = node["minReplicas"]?.int, let maximum = node["maxReplicas"]?.int, minimum > maximum {
            reasons.append("minReplicas would exceed maxReplicas")
        }
        for request in node["requests"]?.entries ?? [] {
            guard let amount = Self.quantity(request.value), let limit = Self.quantity(node["limits"]?[request.key]) else {
                continue
            }
            if amount > limit { reasons.append("the request for \(pathComponent(request.key)) would exceed its limit") }
        }
        for entry in node["binaryData"]?.entries ?? [] where node["data"]?[entry.key] != nil {
            reasons.append("\(pathComponent(entry.key)) would be in both data and binaryData")
        }
        return reasons
    }

    private static func quantity(_ node: Node?) -> Double? {
        guard let text = node?.string else { return node?.int.map { Double($0) } }
        // Kubernetes also takes plain numbers such as `1e-3` and `.5`.
        guard let billionths = Quantity(text)?.billionths else { return Double(text) }
        return Double(billionths) / Double(Quantity.one)
    }
}
