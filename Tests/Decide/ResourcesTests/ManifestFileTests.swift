internal import Glibc
import Platform
@testable import Resources
import Testing

/// The files beside the sources say what the sources say.
@Suite struct ManifestFileTests {
    /// With `UPDATE=1` in the environment the files are written instead.
    @Test(
        arguments: CustomResourceDefinitions.all + [EditorSchema.file] + Installation.files(version: Self.version)
            + Installation.chartFiles(version: Self.version))
    func filesAreInStep(file: CustomResourceDefinitions.File) throws {
        let name = "manifests/\(file.name)"
        if unsafe getenv("UPDATE") != nil { try Repository.write(Array(file.text.utf8), to: name) }
        #expect(
            try String(decoding: Repository.read(name), as: UTF8.self) == file.text,
            "run again with UPDATE=1")
    }

    /// The program's: `0.1.0`
    private static let version: String = {
        let source =
            (try? Repository.read("Sources/Base/Platform/Version.swift")).map { String(decoding: $0, as: UTF8.self) } ?? ""
        let lines = source.split(separator: "\n").filter { $0.contains("static let number = ") }
        return lines.first?.split(separator: "\"").dropFirst().first.map { String($0) } ?? ""
    }()

    @Test func definitionsAreWhole() throws {
        for file in CustomResourceDefinitions.all {
            let documents = Node.read(yaml: Array(file.text.utf8))
            #expect(documents.count == 1 && documents.flatMap(\.errors) == [])
            let version = documents[0].root?["spec"]?["versions"]?[0]
            #expect(version?["subresources"]?["status"] != nil)
            let fields = Schema.leaves(of: try Schema.read(file.text)["spec"], at: "spec")
            let known = ["etcdclusters.yaml": "spec.backup.store.directory.path", "etcdhosts.yaml": "spec.address"]
            #expect(fields.contains(known[file.name] ?? "spec.clusterRef"))
        }
        #expect(
            CustomResourceDefinitions.all.map(\.name) == [
                "etcdclusters.yaml", "etcdsnapshots.yaml", "etcdrestores.yaml", "etcddrills.yaml", "etcdhosts.yaml",
            ])
    }

    /// Each default of the schema is what an empty spec means.
    @Test func defaultsAreTheDefaults() throws {
        let schema = try Schema.read(CustomResourceDefinitions.all[0].text)
        let document = EtcdCluster(metadata: ObjectMeta(name: "a"), spec: EtcdClusterSpec()).document
        var checked = 0
        func walk(_ schema: Node?, _ value: Node?, _ path: String) {
            guard let value else { return }
            // Kubernetes alone has one for the runtime: elsewhere members are processes.
            if let fallback = schema?["default"], path != "spec.runtime" {
                #expect(fallback == value, "\(path)")
                checked += 1
            }
            for entry in schema?["properties"]?.mapping?.entries ?? [] {
                walk(entry.value, value[entry.key], "\(path).\(entry.key)")
            }
        }
        walk(schema["spec"], document["spec"], "spec")
        #expect(checked >= 12)
    }

    @Test(arguments: [
        ("smallest", ["scratch"]), ("orders", ["orders"]), ("fullest", ["fullest"]), ("standby", ["invoices"]),
        ("restore-into-new", ["orders-copy"]), ("s3", ["payments"]), ("kubernetes", ["orders"]),
        ("two-clusters", ["sessions", "inventory"]), ("adopt", ["adopted"]), ("adopt-on-kubernetes", ["carts"]),
        ("sidecars", ["catalog"]),
        ("external", ["control-plane"]), ("external-on-kubernetes", ["control-plane"]),
    ])
    func examplesAreRead(name: String, clusters: [String]) throws {
        let reading = Manifest.read(try Repository.read("examples/\(name).yaml"), file: "\(name).yaml")
        #expect(reading.errors == [] && reading.warnings == [])
        #expect(reading.resources.map(\.resource.metadata.name) == clusters)
    }

    /// The fullest example shows every field there is; those of a bucket, which takes the place of a directory, and of pods,
    /// which take that of machines, have their own, and so has a running cluster, which takes that of a snapshot.
    @Test func theFullestIsFull() throws {
        let others = [
            "s3": ["spec.backup.store.s3."], "machines": ["spec.tls."],
            "kubernetes": ["spec.runtime.kubernetes.", "spec.auth.rootPasswordSecret.", "spec.tls.", "spec.backup."],
            "adopt": ["spec.bootstrap.adopt."], "adopt-on-kubernetes": ["spec.bootstrap.adopt."],
            "adopt-bitnami": ["spec.auth.jwt."],
        ]
        let files = [
            "fullest", "s3", "machines", "kubernetes", "adopt", "adopt-on-kubernetes", "external", "external-on-kubernetes",
            "adopt-bitnami", "standby",
        ]
        let shown = try files.reduce(into: Set<String>()) { shown, name in
            let root = try #require(Node.read(yaml: try Repository.read("examples/\(name).yaml")).first?.root)
            let paths = Schema.paths(in: root["spec"], at: "spec")
            shown.formUnion(others[name].map { own in paths.filter { path in own.contains { path.hasPrefix($0) } } } ?? paths)
        }
        let all = Schema.leaves(
            of: try Schema.read(CustomResourceDefinitions.all[0].text)["spec"], at: "spec")
        // Of a restore's target only one field can stand there.
        let targets = all.filter { $0.hasPrefix("spec.bootstrap.restore.target.") }
        #expect(targets.count == 5 && targets.intersection(shown).count == 1)
        // What stands there as in a pod is Kubernetes' own: one use of it is enough.
        let parts = ["affinity", "topologySpreadConstraints", "tolerations", "securityContext", "podTemplate"].map {
            "spec.runtime.kubernetes.\($0)"
        }
        #expect(parts.allSatisfy { part in shown.contains { $0.hasPrefix(part) } })
        let ofPods = all.filter { field in parts.contains { field.hasPrefix($0) } }
        // Refused there: an authority needs no other.
        let refused = ["spec.bootstrap.adopt.authority.caFile"]
        // In comments, so that the examples for external clusters can be applied as they are.
        let optional = [
            "user", "passwordFile", "passwordSecret.name", "passwordSecret.key", "clusterID", "metricsURLs",
            "metricsURLs[]", "quota", "clearNoSpace", "hostFiles", "hostFiles[]",
        ].map { "spec.external.\($0)" }
        // A copy and a standby's source have the fields of the first store.
        let ofCopies = shown.filter { $0.hasPrefix("spec.backup.") }.flatMap { path in
            ["spec.backup.copies[].", "spec.standby."].map { "\($0)\(path.dropFirst("spec.backup.".count))" }
        }
        let missing = all.subtracting(shown).subtracting(ofCopies).subtracting(targets).subtracting(ofPods)
            .subtracting(refused + optional + ["spec.backup.heartbeat.urlSecret.name"])
        #expect(missing.isEmpty, "\(missing.sorted())")
    }

    /// Each document of the installation is one that Kubernetes knows, and none has more rights than the controller uses.
    @Test(arguments: Installation.files(version: "1.2.3"))
    func installationsAreWhole(file: CustomResourceDefinitions.File) throws {
        let documents = Node.read(yaml: Array(file.text.utf8))
        #expect(documents.flatMap(\.errors) == [])
        let roots = documents.compactMap(\.root)
        let kinds = roots.compactMap { $0["kind"]?.string }
        let isForAll = file.name == "install.yaml"
        let definitions = kinds.count { $0 == "CustomResourceDefinition" }
        #expect(kinds.count == roots.count && definitions == (file.name == "setup/setup.yaml" ? 4 : 0))
        if file.name == "roles.yaml" {
            #expect(kinds == ["ClusterRole", "ClusterRole"])
        } else if file.name.hasPrefix("setup/") {
            #expect(kinds.last == "PersistentVolumeClaim")
        } else {
            // `kubectl delete -f` of the operator must take no cluster and no backup with it.
            #expect(kinds.allSatisfy { $0.contains("Role") || ["ServiceAccount", "Service", "Deployment"].contains($0) })
            #expect(isForAll || !kinds.contains { $0.hasPrefix("Cluster") })
            let pod = roots.first { $0["kind"] == "Deployment" }?["spec"]?["template"]?["spec"]
            #expect(pod?["containers"]?[0]?["image"] == "quorate:1.2.3")
        }
        for rule in roots.flatMap({ $0["rules"]?.sequence ?? [] }) {
            let (resources, verbs) = (rule["resources"]?.sequence ?? [], rule["verbs"]?.sequence ?? [])
            #expect(!resources.isEmpty && !verbs.isEmpty && !(resources + verbs).contains("*"))
            if resources.contains("secrets") { #expect(!verbs.contains("list") && !verbs.contains("watch")) }
        }
    }

    /// Whoever follows the comments of a file finds each file that they name.
    @Test(arguments: Installation.files(version: "1.2.3"))
    func commentsNameFilesThatExist(file: CustomResourceDefinitions.File) {
        let comments = file.text.split(separator: "\n").prefix { $0.hasPrefix("#") }
        let named = comments.flatMap { $0.split(separator: " ") }.filter { $0.hasPrefix("manifests/") }
        let all = Set((CustomResourceDefinitions.all + Installation.files(version: "1.2.3")).map { "manifests/\($0.name)" })
        #expect(named.allSatisfy { all.contains(String($0)) }, "\(named)")
        #expect(file.name != "namespaced.yaml" || named.count == 7)
    }

    @Test(arguments: ["alerts.yaml", "grafana.json"])
    func theChartHasCopies(name: String) throws {
        let (original, copy) = (try Repository.read("manifests/\(name)"), "manifests/chart/files/\(name)")
        if unsafe getenv("UPDATE") != nil { try Repository.write(original, to: copy) }
        #expect(try Repository.read(copy) == original, "run again with UPDATE=1")
    }

    @Test func theUnitLetsMembersLive() throws {
        let unit = try String(decoding: Repository.read("manifests/quorate.service"), as: UTF8.self)
        #expect(unit.split(separator: "\n").contains("KillMode=process"))
    }
}

@Suite struct ResourceSchemaTests {
    /// `kubectl explain` shows each description by itself, without those around it.
    @Test(arguments: ResourceSchema.all) func everyFieldIsDescribed(resource: ResourceSchema) {
        #expect(Self.unclear(.mapping(resource.schema), at: resource.kind) == [])
        #expect(resource.schema["properties"]?["spec"]?["properties"] != nil)
    }

    /// Where Kubernetes has the types it answers `kubectl explain`, by the definitions.
    @Test(arguments: CustomResourceDefinitions.all)
    func everyFieldOfADefinitionIsDescribed(file: CustomResourceDefinitions.File) throws {
        let root = try #require(Node.read(yaml: Array(file.text.utf8)).first?.root)
        let schema = try #require(root["spec"]?["versions"]?[0]?["schema"]?["openAPIV3Schema"])
        // These it describes itself.
        let own = ["apiVersion", "kind", "metadata"].map { "\(file.name).\($0)" }
        #expect(Self.unclear(schema, at: file.name).filter { line in !own.contains { line.hasPrefix("\($0):") } } == [])
    }

    /// The fields whose descriptions are no sentences that can stand alone, with what they say.
    private static func unclear(_ schema: Node, at path: String) -> [String] {
        let note = schema["description"]?.string ?? ""
        let words = note.split(separator: " ")
        // Whoever begins so goes on with a sentence that nobody sees.
        let halves: Set<Substring> = ["Of", "By", "With", "In", "Near", "Away", "It", "Its", "And", "Or"]
        let isClear = words.count > 3 && !halves.contains(words[0]) && note.first?.isUppercase == true && note.hasSuffix(".")
        let inner = schema["items"] ?? schema["additionalProperties"] ?? schema
        let below = inner["properties"]?.mapping?.entries.flatMap { self.unclear($0.value, at: "\(path).\($0.key)") } ?? []
        return (isClear ? [] : ["\(path): \(note)"]) + below
    }
}
