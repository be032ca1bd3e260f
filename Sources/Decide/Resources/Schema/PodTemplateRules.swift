internal import Platform

extension PodSchema {
    static let template = object(
        "Sidecars, init containers, environment variables and volumes to add to the members' pods.",
        [
            "spec": object(
                "The additions, written as in a pod's spec.",
                [
                    "containers": list(
                        "Sidecars, and under the name member, env and volumeMounts for the member's container.", of: anyObject),
                    "initContainers": list(
                        "Containers that run before the member, or beside it with restartPolicy: Always.", of: anyObject),
                    "volumes": list("Additional volumes, which cannot be paths of the node.", of: anyObject),
                ])
        ])
}

/// What `podTemplate` may contain. The API server checks the rest, such as the types of fields.
///
/// The operator creates the pods, so admission control sees its identity and not the tenant's. An exemption for the operator
/// must not pass to tenants: access to the node and ServiceAccount tokens are refused in every namespace. Fields are allowed by
/// name, so one that a later Kubernetes adds is refused until it is listed here.
struct PodTemplateRules {
    private static let containerFields = [
        "name", "image", "imagePullPolicy", "command", "args", "workingDir", "env", "envFrom", "ports", "resources",
        "resizePolicy", "volumeMounts", "livenessProbe", "readinessProbe", "startupProbe", "lifecycle", "securityContext",
        "terminationMessagePath", "terminationMessagePolicy", "stdin", "stdinOnce", "tty",
    ]
    private static let securityFields = [
        "runAsUser", "runAsGroup", "runAsNonRoot", "readOnlyRootFilesystem", "allowPrivilegeEscalation", "privileged",
        "capabilities", "seccompProfile",
    ]
    private static let volumeFields = [
        "name", "configMap", "secret", "emptyDir", "downwardAPI", "projected", "persistentVolumeClaim", "ephemeral", "csi",
        "image",
    ]
    private static let reservedPorts: [(name: String, number: Int128)] = [
        ("client", 2379), ("peer", 2380), ("agent", 7302), ("metrics", 7303),
    ]
    private static let reservedPaths = [
        "/data", "/identity", "/quorate-agent", "/var/run/quorate", "/run/quorate", "/bin", "/lib", "/lib64", "/usr/bin",
        "/usr/lib",
        "/usr/local/bin", "/usr/local/sbin", "/usr/sbin", "/proc", "/sys", "/dev", "/etc/hosts", "/etc/resolv.conf",
    ]

    /// Each begins with a path in the template, such as `spec.containers[proxy].ports`.
    private(set) var violations: [String] = []
    private var volumes: Set<String> = []

    init(_ template: Node) {
        var containers: Set<String> = []
        for list in ["volumes", "initContainers", "containers"] {
            for (index, item) in (template["spec"]?[list]?.sequence ?? []).enumerated() {
                guard let name = item["name"]?.string, isLabel(name[...], isLowercase: true) else {
                    self.refuse("spec.\(list)[\(index)].name", "is required, and must be lower-case letters, digits and -")
                    continue
                }
                let path = "spec.\(list)[\(name)]"
                let isNew = list == "volumes" ? self.volumes.insert(name).inserted : containers.insert(name).inserted
                if !isNew { self.refuse(path, "has a name that is used twice") }
                switch (list, name) {
                case ("volumes", _): self.checkVolume(item, named: name, at: path)
                case ("containers", "member"): self.checkMember(item, at: path)
                case (_, "member"), (_, "install-agent"): self.refuse(path, "has a name that the operator uses: rename it")
                default: self.checkContainer(item, isInit: list == "initContainers", at: path)
                }
            }
        }
    }

    private mutating func checkVolume(_ volume: Node, named name: String, at path: String) {
        if ["data", "identity", "agent"].contains(name) || name.hasPrefix("certificate-") {
            self.refuse(path, "has a name that the operator uses: rename it")
        }
        self.allow(Self.volumeFields, in: volume, at: path)
        for source in self.items("sources", of: volume["projected"], at: "\(path).projected") {
            self.allow(
                ["configMap", "secret", "downwardAPI", "clusterTrustBundle"], in: source, at: "\(path).projected.sources")
        }
        let parts = volume["persistentVolumeClaim"]?["claimName"]?.string?.split(separator: "-") ?? []
        if parts.count >= 3, parts[0] == "data", isDigits(parts[parts.count - 1]) {
            self.refuse(path, "names a PVC like a member's, data-NAME-N: mount the volume data read-only instead")
        }
    }

    private mutating func checkMember(_ container: Node, at path: String) {
        // Not envFrom: its variables cannot be checked, and can change later.
        self.allow(["name", "env", "volumeMounts"], in: container, at: path)
        for name in self.items("env", of: container, at: path).compactMap({ $0["name"]?.string }) {
            if name.hasPrefix("ETCD_") {
                self.refuse("\(path).env[\(name)]", "is not allowed: configure etcd in spec.options, or its extraArgs")
            } else if name.hasPrefix("QUORATE_") || name.hasPrefix("LD_")
                || ["PATH", "TMPDIR", "HTTP_PROXY", "HTTPS_PROXY"].contains(name.uppercased())
            {
                self.refuse("\(path).env[\(name)]", "is not allowed, because the operator depends on it")
            }
        }
        for mount in self.items("volumeMounts", of: container, at: path) {
            self.checkSource(of: mount, at: path)
            let target = mount["mountPath"]?.string ?? ""
            let parts = target.split(separator: "/").filter { $0 != "." }
            let overlapped = Self.reservedPaths.first { zip($0.split(separator: "/"), parts).allSatisfy { $0 == $1 } }
            if !target.hasPrefix("/") || parts.contains("..") {
                self.refuse("\(path).volumeMounts", "needs an absolute mountPath without ..")
            } else if let overlapped {
                self.refuse("\(path).volumeMounts", "overlaps \(overlapped), which the member needs: choose another mountPath")
            }
        }
    }

    private mutating func checkContainer(_ container: Node, isInit: Bool, at path: String) {
        if container["image"]?.string == nil {
            self.refuse("\(path).image", "is required; to add to the container that runs etcd, use the name member")
        }
        self.allow(Self.containerFields + (isInit ? ["restartPolicy"] : []), in: container, at: path)
        for mount in self.items("volumeMounts", of: container, at: path) { self.checkSource(of: mount, at: path) }
        for port in self.items("ports", of: container, at: path) {
            self.allow(["name", "containerPort", "protocol"], in: port, at: "\(path).ports")
            for own in Self.reservedPorts where own.name == port["name"]?.string || own.number == port["containerPort"]?.int {
                self.refuse("\(path).ports", "must differ in name and number from the member's port \(own.name), \(own.number)")
            }
        }
        // The kubelet sends these requests from the node's network.
        let probes = ["livenessProbe", "readinessProbe", "startupProbe"].map { container[$0] }
        for handler in probes + ["postStart", "preStop"].map({ container["lifecycle"]?[$0] }) {
            if ["httpGet", "tcpSocket"].contains(where: { handler?[$0]?["host"] != nil }) {
                self.refuse(path, "must not set host in a probe or a lifecycle hook")
            }
        }
        if let security = container["securityContext"] { self.checkSecurity(security, at: "\(path).securityContext") }
    }

    private mutating func checkSecurity(_ security: Node, at path: String) {
        self.allow(Self.securityFields, in: security, at: path)
        for field in ["privileged", "allowPrivilegeEscalation"] where security[field]?.bool == true {
            self.refuse("\(path).\(field)", "must be false")
        }
        let added = self.items("add", of: security["capabilities"], at: "\(path).capabilities")
        if added.contains(where: { $0.string != "NET_BIND_SERVICE" }) {
            self.refuse("\(path).capabilities", "can add only NET_BIND_SERVICE")
        }
        if security["seccompProfile"]?["type"]?.string == "Unconfined" {
            self.refuse("\(path).seccompProfile", "must be RuntimeDefault or Localhost")
        }
    }

    private mutating func checkSource(of mount: Node, at path: String) {
        let name = mount["name"]?.string ?? ""
        if self.volumes.contains(name) || name == "data" && mount["readOnly"]?.bool == true { return }
        self.refuse("\(path).volumeMounts[\(name)]", "must name a volume of the template, or data with readOnly: true")
    }

    private mutating func items(_ field: String, of node: Node?, at path: String) -> [Node] {
        guard let value = node?[field] else { return [] }
        if value.sequence == nil { self.refuse("\(path).\(field)", "must be a list") }
        return value.sequence ?? []
    }

    private mutating func allow(_ fields: [String], in node: Node, at path: String) {
        guard let mapping = node.mapping else { return self.refuse(path, "must be a mapping") }
        for key in mapping.keys where !fields.contains(key) {
            self.refuse("\(path).\(key)", "is not allowed; the allowed fields are \(fields.joined(separator: ", "))")
        }
    }

    private mutating func refuse(_ path: String, _ reason: String) { self.violations.append("\(path) \(reason)") }
}
