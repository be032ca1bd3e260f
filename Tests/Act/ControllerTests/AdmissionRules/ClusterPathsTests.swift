import Glibc
import Platform
import Resources
import Runtimes
import Testing

@testable import ClusterState
@testable internal import Controller

@Suite("Directories of two clusters")
struct ClusterPathsTests {
    private static func places(
        _ name: String, data: String, backups: String? = nil
    ) -> ClusterPaths {
        var spec = EtcdClusterSpec()
        spec.runtime.process.dataDirectory = data
        spec.backup = BackupSpec.onRequest
        spec.backup?.store.directory = DirectoryStoreSpec(path: backups ?? "/backups/\(name)")
        return ClusterPaths(EtcdCluster(metadata: ObjectMeta(name: name), spec: spec))
    }

    @Test("One is refused that is another's, lies in it or holds it, by whatever path; both clusters are named")
    func collisions() throws {
        var template = Array("/tmp/quorate-places-XXXXXX".utf8CString)
        let isMade = unsafe mkdtemp(&template) != nil
        try #require(isMade)
        let root = String(decoding: template.dropLast().map { UInt8(bitPattern: $0) }, as: UTF8.self)
        defer {
            for path in ["/link", "/a", ""] { _ = unsafe Glibc.remove(root + path) }
        }
        try RealDisk().makeDirectory(root + "/a")
        #expect(unsafe symlink(root + "/a", root + "/link") == 0)
        let first = Self.places("first", data: root + "/a/data")
        for path in ["/a/data", "/a", "/a/data/x", "/b/../a/./data", "/link/data", "/link/data/deep/er", "/link"] {
            let collisions = Self.places("second", data: root + path).collisions(with: first)
            #expect(collisions.map(\.field) == ["spec.runtime.process.dataDirectory"], "\(path)")
            #expect(
                collisions.first?.message.contains("default/first") == true && collisions[0].message.contains("default/second"))
        }
        for path in ["/a/data2", "/b", "/a/dat", "/link/other"] {
            #expect(Self.places("second", data: root + path).collisions(with: first).isEmpty, "\(path)")
        }
        let backups = Self.places("second", data: "/b", backups: root + "/link/data").collisions(with: first)
        #expect(backups.map(\.field) == ["spec.backup.store.directory.path"])
    }

    @Test("A cluster that is taken care of already is adopted by no other")
    func adoptions() {
        var other = EtcdCluster(metadata: ObjectMeta(name: "first"), spec: EtcdClusterSpec())
        other.status.clusterID = "c1"
        var member = MemberStatus(name: "first-1")
        member.endpoint = "http://10.0.0.1:2379"
        other.status.members = [member]
        func collision(_ id: String?, _ endpoint: String) -> ClusterPaths.Collision? {
            var adopt = AdoptSpec()
            (adopt.clusterID, adopt.endpoints) = (id, [endpoint])
            var spec = EtcdClusterSpec()
            spec.bootstrap = BootstrapSpec()
            spec.bootstrap?.adopt = adopt
            return ClusterPaths(EtcdCluster(metadata: ObjectMeta(name: "second"), spec: spec)).adoptionCollision(with: other)
        }
        #expect(collision(nil, "http://10.0.0.2:2379") == nil && collision("c2", "http://10.0.0.2:2379") == nil)
        let byID = collision("00c1", "http://10.0.0.2:2379")
        #expect(byID?.field == "spec.bootstrap.adopt.clusterID" && byID?.message.contains("default/first") == true)
        #expect(collision(nil, "http://10.0.0.1:2379")?.field == "spec.bootstrap.adopt.endpoints")
        #expect(ClusterPaths(other).adoptionCollision(with: other) == nil)
        // An external cluster cannot be released, and its backups are no obstacle.
        other.spec.external = ExternalSpec()
        #expect(collision("c1", "http://10.0.0.1:2379") == nil)
        other.spec.maintenance.compaction = .revision(retention: 10)
        #expect(collision("c1", "http://10.0.0.1:2379")?.message.contains("remove its spec.maintenance") == true)
    }

    @Test("What a spec says of pods stands in the cluster's place as a pod has it")
    func pods() throws {
        let text = #"""
            {"apiVersion":"quorate.dev/v1alpha1","kind":"EtcdCluster","metadata":{"name":"a"},"spec":{"runtime":{"kubernetes":{
            "storage":{"size":"1Gi","class":"fast"},"resources":{"requests":{"memory":"1Gi","cpu":0.5}},
            "tolerations":[{"operator":"Exists"}],"nodeSelector":{"b":"1","a":"2"},"imagePullPolicy":"Never",
            "labels":{"team":"x"},"clientService":{"type":"NodePort"}}}}}
            """#
        let cluster = try EtcdCluster(json: Array(text.utf8))
        let place = ClusterPaths(cluster).cluster
        #expect(place.runtime == .pods)
        let pods = try #require(place.pods)
        #expect(pods.image.isEmpty && pods.agentImagePullPolicy == "Never")
        #expect(pods.storageSize == 1 << 30 && pods.storageClass == "fast")
        #expect(pods.resources == #"{"requests":{"cpu":"0.5","memory":"1Gi"}}"#)
        #expect(pods.tolerations == #"[{"operator":"Exists"}]"# && pods.nodeSelector == #"{"a":"2","b":"1"}"#)
        #expect(pods.affinity == nil && pods.topologySpreadConstraints == nil && pods.imagePullSecrets == nil)
        #expect(pods.labels == ["team": "x"] && pods.clientServiceType == "NodePort")
        let plain = EtcdCluster(metadata: ObjectMeta(name: "a"), spec: EtcdClusterSpec())
        #expect(ClusterPaths(plain).cluster.runtime == .processes)
    }
}
