internal import Platform

/// What kubeconfig files say together: of two that set one thing, the first counts.
struct Kubeconfig {
    /// An entry, and the folder at which its relative paths start.
    private struct Entry {
        var node: Node
        var folder: String
    }

    private let paths: [String]
    private var currentContext: String?
    /// By the name of the list, and that of the entry.
    private var entries: [String: [String: Entry]] = ["clusters": [:], "users": [:], "contexts": [:]]

    init(environment: [String: String], _ files: CredentialFiles) throws(KubernetesError) {
        let named = (environment["KUBECONFIG"] ?? "").split(separator: ":").map(String.init)
        self.paths = named.isEmpty ? ["\(environment["HOME"] ?? "")/.kube/config"] : named
        let found = self.paths.filter { files.has($0) }
        guard !found.isEmpty else {
            throw self.fault("there is no such file; KUBECONFIG in the environment can name another")
        }
        for path in found {
            let document = Node.read(yaml: try files.bytes(path), duplicateKeys: .keepLast).first
            if let error = document?.errors.first { throw KubernetesError(.invalid, "\(path): \(error)") }
            guard let root = document?.root else { continue }
            if let name = root["current-context"]?.string, !name.isEmpty, self.currentContext == nil {
                self.currentContext = name
            }
            let folder = path.lastIndex(of: "/").map { String(path[..<$0]) } ?? "."
            for list in ["clusters", "users", "contexts"] {
                for entry in root[list]?.sequence ?? [] {
                    guard let name = entry["name"]?.string, self.entries[list]?[name] == nil else { continue }
                    let content = entry[String(list.dropLast())] ?? .null
                    self.entries[list]?[name] = Entry(node: content, folder: folder)
                }
            }
        }
    }

    func access(
        context name: String?, _ files: CredentialFiles,
        run: @escaping @Sendable (KubernetesAccess.Program) throws(KubernetesError) -> [UInt8]
    ) throws(KubernetesError) -> KubernetesAccess {
        guard let name = name ?? self.currentContext else {
            throw self.fault("no current-context; kubectl config use-context sets one")
        }
        let context = try self.entry("contexts", name)
        let cluster = try self.entry("clusters", context.node["cluster"]?.string ?? "")
        guard let server = cluster.node["server"]?.string, server.hasPrefix("https://") || server.hasPrefix("http://") else {
            throw self.fault("the cluster of context \(name) has no server that begins with https://")
        }
        var sources = Credentials.Sources()
        sources.authorities = try self.source(cluster, "certificate-authority")
        if let user = context.node["user"]?.string, !user.isEmpty {
            let authorities = Credentials(sources, files).authorities
            try self.readUser(try self.entry("users", user), user, cluster.node, authorities, &sources, run)
        }
        let credentials = Credentials(sources, files)
        try credentials.check()
        var access = KubernetesAccess(
            server: server.hasSuffix("/") ? String(server.dropLast()) : server,
            namespace: context.node["namespace"]?.string ?? "default", credentials: credentials)
        if let name = cluster.node["tls-server-name"]?.string, !name.isEmpty { access.serverName = name }
        if let url = cluster.node["proxy-url"]?.string, !url.isEmpty {
            do { access.proxy = try HTTPProxy(url) } catch { throw self.fault("the proxy-url of context \(name): \(error)") }
        }
        access.isUnverified = cluster.node["insecure-skip-tls-verify"]?.yaml11Bool ?? false
        return access
    }

    private func readUser(
        _ user: Entry, _ name: String, _ cluster: Node, _ authorities: String?, _ sources: inout Credentials.Sources,
        _ run: @escaping @Sendable (KubernetesAccess.Program) throws(KubernetesError) -> [UInt8]
    ) throws(KubernetesError) {
        // Left out, `as` would give more rights than were meant.
        for field in ["auth-provider", "username", "as", "as-uid", "as-groups"] where user.node[field] != nil {
            throw self.fault("user \(name) has \(field), which is not supported; use exec, a token or a certificate")
        }
        sources.certificate = try self.source(user, "client-certificate")
        sources.key = try self.source(user, "client-key")
        if let file = user.node["tokenFile"]?.string, !file.isEmpty {
            sources.token = .file(self.path(file, user.folder))
        } else if let token = user.node["token"]?.string, !token.isEmpty {
            sources.token = .text(token)
        } else if let exec = user.node["exec"], !exec.isNull {
            let program = try self.program(exec, name, cluster, user.folder, authorities)
            sources.program = { () throws(KubernetesError) in try run(program) }
        }
    }

    /// `client.authentication.k8s.io`: the program learns in a variable what is wanted.
    private func program(
        _ exec: Node, _ user: String, _ cluster: Node, _ folder: String, _ authorities: String?
    ) throws(KubernetesError) -> KubernetesAccess.Program {
        guard let command = exec["command"]?.string, !command.isEmpty else {
            throw self.fault("exec of user \(user) has no command")
        }
        var spec: Mapping = ["interactive": false]
        if exec["provideClusterInfo"]?.bool == true { spec["cluster"] = Self.execCluster(cluster, authorities) }
        let info: Node = .mapping([
            "apiVersion": exec["apiVersion"] ?? "client.authentication.k8s.io/v1", "kind": "ExecCredential",
            "spec": .mapping(spec),
        ])
        var environment = ["KUBERNETES_EXEC_INFO": String(decoding: info.json(), as: UTF8.self)]
        for variable in exec["env"]?.sequence ?? [] {
            if let name = variable["name"]?.string { environment[name] = variable["value"]?.string ?? "" }
        }
        let arguments = (exec["args"]?.sequence ?? []).map { $0.string ?? $0.source ?? "" }
        // A name without a slash is one of the PATH.
        return KubernetesAccess.Program(
            command: [command.contains("/") ? self.path(command, folder) : command] + arguments, environment: environment)
    }

    private static func execCluster(_ cluster: Node, _ authorities: String?) -> Node {
        var told = Mapping()
        for name in ["server", "tls-server-name", "insecure-skip-tls-verify"] { told[name] = cluster[name] }
        told["certificate-authority-data"] = authorities.map { .string(Base64.encode(Array($0.utf8))) }
        return .mapping(told)
    }

    /// The data in the file itself counts more than a path.
    private func source(_ entry: Entry, _ name: String) throws(KubernetesError) -> Credentials.Source? {
        if let data = entry.node["\(name)-data"]?.string, !data.isEmpty {
            guard let bytes = Base64.decode(data.utf8.filter { $0 > 0x20 }) else {
                throw self.fault("\(name)-data is not base64")
            }
            return .text(String(decoding: bytes, as: UTF8.self))
        }
        guard let path = entry.node[name]?.string, !path.isEmpty else { return nil }
        return .file(self.path(path, entry.folder))
    }

    private func path(_ path: String, _ folder: String) -> String { path.hasPrefix("/") ? path : "\(folder)/\(path)" }

    private func entry(_ list: String, _ name: String) throws(KubernetesError) -> Entry {
        guard let entry = self.entries[list]?[name] else {
            let known = (self.entries[list] ?? [:]).keys.sorted().joined(separator: ", ")
            throw self.fault("\(list) has no \"\(name)\"; there is \(known.isEmpty ? "none" : known)")
        }
        return entry
    }

    private func fault(_ words: String) -> KubernetesError {
        KubernetesError(.invalid, "\(self.paths.joined(separator: ":")): \(words)")
    }
}
