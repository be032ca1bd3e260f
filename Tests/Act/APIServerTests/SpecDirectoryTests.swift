import ControllerTestSupport
import Platform
import Resources
import TestSupport
import Testing

@testable import APIServer

@Suite("Directories of specs from Git")
struct SpecDirectoryTests {
    @Test("A cluster differs from its file once a snapshot that the file pins is unpinned")
    func withdrawnPin() async throws {
        let desk = try await SpecDesk()
        let text = """
            apiVersion: quorate.dev/v1alpha1
            kind: EtcdCluster
            metadata: {name: orders, annotations: {\(PinRequest.pinAnnotation): before-upgrade.snapshot}}
            spec: {replicas: 1}

            """
        try await desk.write(text, to: "/specs/orders.yaml")
        var cluster = try #require(try await desk.cluster("orders"))
        let note = try #require(SpecFileNote(cluster.metadata.annotations[SpecFileNote.annotation]))
        #expect(note.differences(from: cluster) == [])
        cluster.metadata.annotations[PinRequest.pinAnnotation] = nil
        #expect(note.differences(from: cluster) == ["the pin of before-upgrade is withdrawn, but still in /specs/orders.yaml"])
    }

    @Test("A file that moves to a skipped subdirectory is reported once, and --recursive finds it")
    func moved() async throws {
        let desk = try await SpecDesk()
        for name in ["prod/eu", "docs"] { try desk.disk.makeDirectory("/specs/\(name)") }
        try await desk.write("site_name: a", to: "/specs/docs/mkdocs.yml")
        try await desk.write(spec("orders", ""), to: "/specs/old.yaml")
        // While the file under its new name is pending, the cluster has not lost its file.
        desk.writers.set(.open)
        try desk.disk.rename("/specs/old.yaml", to: "/specs/orders.yaml")
        await desk.look()
        desk.writers.set(.closed)
        await desk.look()
        #expect(try await desk.events("EtcdCluster/orders", "SpecFileMissing").isEmpty)

        try desk.disk.rename("/specs/orders.yaml", to: "/specs/prod/eu/orders.yaml")
        for _ in 0..<3 { await desk.look() }
        #expect(try await desk.events("EtcdCluster/orders", "SpecFileMissing").count == 1)
        let warnings = desk.log.all.filter { $0.contains("skipped") }
        #expect(warnings == ["subdirectories with specs are skipped: /specs/prod; add --recursive to read them"])
        await desk.restart(isRecursive: true)
        #expect(try await desk.note()?.file == "/specs/prod/eu/orders.yaml")
    }

    @Test("A swapped link is followed; hidden directories, loops and backup stores are not")
    func links() throws {
        let (directory, disk) = (try TemporaryDirectory(), RealDisk())
        var folder = SpecFolder([directory.path], isRecursive: true, writers: FakeWriters(), disk: disk, log: LogLines().logger)
        try disk.link("\(directory.path)/loop", to: ".")
        try disk.link("\(directory.path)/prod", to: "..data")
        for name in ["a", "b"] {
            try disk.makeDirectory("\(directory.path)/..\(name)/store")
            for file in ["c.yaml", "store/.owners.json", "store/c.json"] {
                let handle = try disk.open("\(directory.path)/..\(name)/\(file)", .create)
                try handle.write(Array(spec(name, "").utf8), at: 0)
                try handle.close()
            }
            try disk.link("\(directory.path)/..new", to: "..\(name)")
            try disk.rename("\(directory.path)/..new", to: "\(directory.path)/..data")
            _ = folder.look(now: SystemClock().now() + .seconds(1), uptime: .zero)
            #expect(folder.documents.map { "\($0.identity.name) \($0.file)" } == ["\(name) \(directory.path)/prod/c.yaml"])
        }
    }

    @Test(
        "Files of other tools are skipped",
        arguments: [
            #"{"extends": ["config:recommended"]}"#, "{\n// a comment\n\"a\": [}", "resources: [orders.yaml]",
            "apiVersion: kustomize.config.k8s.io/v1beta1\nkind: Kustomization\npatches: [{target: {kind: EtcdCluster}}]",
            "apiVersion: v2\nname: quorate", "- {op: add, path: /spec/replicas, value: 5}",
            "apiVersion: v1\nkind: Service\nspec: {}\n---\n\(spec("orders", ""))",
        ])
    func foreign(text: String) {
        let reading = Manifest.read(Array(text.utf8), file: "f", skipsForeign: true)
        #expect(reading.errors.isEmpty && reading.foreignNote != nil)
    }

    @Test(
        "A mistyped spec is an error",
        arguments: [
            "apiVersion: quorate.dev/v1alpha1\nkind: Cluster", "apiVersion: qourate.io/v1\nkind: Etcd",
            "apiVersion: v1\nkind: etcdclustr", "metadata: {name: a}\nspec: {}", "ApiVersion: quorate.dev/v1alpha1",
            "kind: EtcdCluster\nspec: {", "kind:EtcdCluster", "- kind: EtcdCluster", "\(spec("orders", ""))---\nretention: {}",
        ])
    func mistyped(text: String) {
        let reading = Manifest.read(Array(text.utf8), file: "f", skipsForeign: true)
        #expect(!reading.errors.isEmpty && reading.foreignNote == nil)
    }
}
