@testable import APIServer
import ClusterState
internal import Platform
import Resources
import Testing

@Suite struct AdmissionTests {
    private let now = Timestamp(seconds: 1_795_388_576)

    private func desired(_ replicas: Int = 3) -> EtcdCluster {
        var cluster = EtcdCluster(metadata: ObjectMeta(name: "orders"), spec: EtcdClusterSpec())
        cluster.spec.replicas = replicas
        return cluster
    }

    private func stored() throws -> EtcdCluster {
        var cluster = try Admission.apply(existing: nil, desired: self.desired(), now: self.now, uid: "u1")
        cluster.metadata.resourceVersion = "7"
        return cluster
    }

    @Test func anEditSendsNoKubernetesDataToABucketUnasked() throws {
        var (old, new) = (try self.stored(), self.desired())
        new.spec.backup = BackupSpec.onRequest
        new.spec.backup?.store.s3 = S3StoreSpec(bucket: "backups")
        #expect(EtcdCluster.refusals(changing: old, to: new).isEmpty)
        old.status.holdsKubernetesData = true
        #expect(EtcdCluster.refusals(changing: old, to: new).map(\.path) == ["spec.backup.store"])
        var stated = new
        stated.spec.backup?.disabled = [.encryption]
        #expect(EtcdCluster.refusals(changing: old, to: stated).isEmpty)
        old.spec = new.spec
        new.spec.replicas = 5
        #expect(EtcdCluster.refusals(changing: old, to: new).isEmpty, "its backups already go there")
    }

    @Test func anEditOpensNoPortUnasked() throws {
        var (old, new) = (try self.stored(), self.desired())
        func refused() -> [String] { EtcdCluster.refusals(changing: old, to: new).map(\.path) }
        let files = CertificateFiles(certFile: "/a.crt", keyFile: "/a.key", caFile: nil)
        new.spec.tls = TLSSpec()
        new.spec.tls?.client = files
        new.spec.tls?.peer = files
        #expect(refused().isEmpty, "on loopback")
        old.spec.runtime.process.host = "192.0.2.10"
        new.spec.runtime.process.host = "192.0.2.10"
        #expect(refused() == ["spec.tls.client.caFile"])
        new.spec.auth = AuthSpec(rootPasswordFile: "/admin.txt")
        #expect(refused() == ["spec.tls.peer.caFile"])
        new.spec.auth = nil
        new.spec.tls?.allowClearText = true
        #expect(refused() == ["spec.tls.peer.caFile"])
        old.spec = new.spec
        new.spec.replicas = 5
        #expect(refused().isEmpty, "it is open already")
    }

    @Test func fillsInWhatTheServerKnows() throws {
        var request = self.desired()
        request.metadata.uid = "mine"
        request.metadata.generation = 99
        request.metadata.deletionTimestamp = self.now
        request.status.phase = .running
        let cluster = try Admission.apply(existing: nil, desired: request, now: self.now, uid: "u1")
        #expect(cluster.metadata.uid == "u1")
        #expect(cluster.metadata.generation == 1)
        #expect(cluster.metadata.creationTimestamp == self.now)
        #expect(cluster.metadata.deletionTimestamp == nil)
        #expect(cluster.metadata.finalizers == [membersFinalizer])
        #expect(cluster.status == EtcdClusterStatus())
    }

    @Test func theGenerationCountsChangesOfTheSpecAlone() throws {
        let stored = try self.stored()
        #expect(try Admission.apply(existing: stored, desired: self.desired(), now: self.now, uid: "u2") == stored)
        var labelled = self.desired()
        labelled.metadata.labels = ["team": "a"]
        let second = try Admission.apply(existing: stored, desired: labelled, now: self.now, uid: "u2")
        #expect(second.metadata.generation == 1 && second.metadata.labels == ["team": "a"])
        let third = try Admission.apply(existing: second, desired: self.desired(5), now: self.now, uid: "u2")
        #expect(third.metadata.generation == 2 && third.metadata.uid == "u1" && third.spec.replicas == 5)
        #expect(third.metadata.labels == ["team": "a"])
    }

    @Test func theControllersOwnStays() throws {
        var stored = try self.stored()
        stored.metadata.annotations = ["quorate.dev/base": "/data", "note": "old"]
        stored.status.phase = .running
        var request = self.desired()
        request.metadata.annotations = ["quorate.dev/base": "/tmp", "quorate.dev/other": "x"]
        request.status.phase = .deleting
        let replaced = try Admission.replace(stored, with: request)
        #expect(replaced.metadata.annotations == ["quorate.dev/base": "/data"])
        #expect(replaced.metadata.finalizers == stored.metadata.finalizers)
        #expect(replaced.status == stored.status)
        let status = try Admission.replaceStatus(stored, with: request)
        #expect(status.status.phase == .deleting && status.metadata == stored.metadata && status.spec == stored.spec)
    }

    @Test func changesOfWhatWasAreRefused() throws {
        let stored = try self.stored()
        var old = self.desired()
        old.metadata.resourceVersion = "6"
        #expect(throws: AdmissionError.self) { try Admission.replace(stored, with: old) }
        old.metadata.resourceVersion = "7"
        #expect(throws: Never.self) { try Admission.replace(stored, with: old) }
        old.metadata.uid = "u0"
        #expect(throws: AdmissionError.self) { try Admission.replace(stored, with: old) }
    }

    @Test func membersAreNotLeftBehind() throws {
        var stored = try self.stored()
        var moved = self.desired()
        moved.spec.runtime.process.dataDirectory = "/elsewhere"
        #expect(throws: Never.self) { try Admission.replace(stored, with: moved) }
        stored.status.clusterID = "abc"
        let error = #expect(throws: AdmissionError.self) { try Admission.replace(stored, with: moved) }
        #expect(error?.description.contains("spec.runtime.process.dataDirectory") == true)
    }

    @Test func membersStayInTheirPods() throws {
        var request = self.desired()
        request.spec.runtime.kubernetes = KubernetesRuntimeSpec()
        var stored = try Admission.apply(existing: nil, desired: request, now: self.now, uid: "u1")
        // One that leaves the runtime out means the one that there is.
        #expect(try Admission.apply(existing: stored, desired: self.desired(), now: self.now, uid: "u2") == stored)
        var moved = self.desired()
        (moved.spec.runtime.hosts, moved.spec.tls) = (HostsSpec(), TLSSpec())
        #expect(throws: Never.self) { try Admission.replace(stored, with: moved) }
        stored.status.token = "t"
        let error = #expect(throws: AdmissionError.self) { try Admission.replace(stored, with: moved) }
        #expect(error?.description.contains("spec.runtime.kubernetes: cannot be changed") == true)
        request.spec.runtime.kubernetes?.storage.size = 9 << 30
        let smaller = #expect(throws: AdmissionError.self) { try Admission.replace(stored, with: request) }
        #expect(smaller?.description.contains("PVCs can only grow, and this cluster's have 10Gi") == true)
        request.spec.runtime.kubernetes?.storage.size = 11 << 30
        request.spec.runtime.kubernetes?.image = "quorate:2"
        #expect(try Admission.replace(stored, with: request).spec.runtime == request.spec.runtime)
    }

    @Test func anEngineThatIsLeftOutStays() throws {
        var old = self.desired()
        old.spec.engine.type = .etcd
        let stored = try Admission.apply(existing: nil, desired: old, now: self.now, uid: "u1")
        // Whatever new clusters are made with.
        #expect(try Admission.apply(existing: stored, desired: self.desired(), now: self.now, uid: "u2") == stored)
        var native = self.desired()
        native.spec.engine.type = .native
        let moved = try Admission.apply(existing: stored, desired: native, now: self.now, uid: "u2")
        #expect(moved.spec.engine.type == .native && moved.metadata.generation == 2)
        #expect(try Admission.apply(existing: moved, desired: self.desired(), now: self.now, uid: "u2") == moved)
        #expect(try self.stored().spec.engine.type == Engine.standard)
    }

    @Test func whatANewerEtcdWroteIsNotGivenToAnOlder() throws {
        var stored = try self.stored()
        stored.status.clusterID = "abc"
        stored.status.members = [MemberStatus(name: "orders-1"), MemberStatus(name: "orders-2")]
        var older = self.desired()
        (older.spec.engine.type, older.spec.engine.version) = (.etcd, "3.4")
        // Nobody ran yet, or all ran what is asked for.
        #expect(throws: Never.self) { try Admission.replace(stored, with: older) }
        stored.status.members[1].version = "3.4.23"
        #expect(throws: Never.self) { try Admission.replace(stored, with: older) }
        stored.status.members[0].version = "3.5.1"
        let error = #expect(throws: AdmissionError.self) { try Admission.replace(stored, with: older) }
        #expect(error?.description.contains("spec.engine.version: etcd 3.4 cannot read what 3.5.1 wrote") == true)
    }

    @Test func releasesAreNotLeaptOver() throws {
        var stored = try self.stored()
        stored.status.clusterID = "abc"
        stored.status.members = [MemberStatus(name: "orders-1"), MemberStatus(name: "orders-2")]
        for index in stored.status.members.indices {
            (stored.status.members[index].version, stored.status.members[index].engine) = ("3.5.21", "Native")
        }
        var wanted = self.desired()
        (wanted.spec.engine.type, wanted.spec.engine.version) = (.etcd, "3.7")
        let error = #expect(throws: AdmissionError.self) { try Admission.replace(stored, with: wanted) }
        #expect(error?.description.contains("spec.engine.version: etcd upgrades one minor version at a time") == true)
        wanted.spec.engine.version = "3.6"
        #expect(throws: Never.self) { try Admission.replace(stored, with: wanted) }
    }

    @Test func deletionWaitsForFinalizers() throws {
        var stored = try self.stored()
        guard case .mark(let marked) = Admission.delete(stored, now: self.now) else {
            Issue.record("removed with a finalizer left")
            return
        }
        #expect(marked.metadata.deletionTimestamp == self.now)
        guard case .mark(let again) = Admission.delete(marked, now: self.now + .seconds(9)) else { return }
        #expect(again == marked)
        var request = self.desired()
        request.metadata.finalizers = ["more.dev/work"]
        #expect(throws: AdmissionError.self) { try Admission.replace(marked, with: request) }
        stored.metadata.finalizers = []
        guard case .remove = Admission.delete(stored, now: self.now) else {
            Issue.record("kept with no finalizer left")
            return
        }
    }
}
