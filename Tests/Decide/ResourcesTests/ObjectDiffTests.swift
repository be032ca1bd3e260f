import Resources
import Testing

@Suite("What applying a manifest changes")
struct ObjectDiffTests {
    private static func cluster(_ fields: String) throws -> EtcdCluster {
        let text = "apiVersion: quorate.dev/v1alpha1\nkind: EtcdCluster\nmetadata: {name: c}\nspec: {\(fields)}"
        let resource = Manifest.read(Array(text.utf8), file: "spec").resources.first?.resource
        let cluster: EtcdCluster? = if case .cluster(let cluster)? = resource { cluster } else { nil }
        return try #require(cluster, "\(fields)")
    }

    @Test(
        "Less protection is a risk, and more is not",
        arguments: [
            ("backup: {}", "", "spec.backup is removed"),
            ("backup: {}", "backup: {disable: [schedule]}", "no snapshots are scheduled"),
            ("backup: {}", "backup: {disable: [archive]}", "point-in-time recovery"),
            ("backup: {copies: [{name: far, store: {directory: {path: /far}}}]}", "backup: {}", "spec.backup.copies"),
            ("backup: {retention: {keepLast: 9}}", "backup: {retention: {keepLast: 2}}", "keepLast is lowered"),
            ("backup: {}", "backup: {suspend: true}", "suspend"),
            (
                "backup: {archive: {}, retention: {window: 7d}}", "backup: {archive: {}, retention: {window: 1d}}",
                "window is lowered"
            ),
            ("backup: {archive: {}}", "backup: {archive: {maxLag: 1m}}", "maxLag"), ("", "replicas: 1", "replicas"),
            ("", "recovery: {keepRemoved: 1d}", "keepRemoved"),
            ("backup: {}", "backup: {}, recovery: {quorumLoss: {mode: Automatic}}", "without approval"),
            ("auth: {rootPasswordFile: /password}", "", "auth disable"), ("", "deletionPolicy: Delete", "deletionPolicy"),
            ("tls: {}", "tls: {allowClearText: true}", "without a certificate"),
            ("engine: {type: Etcd, version: '3.4'}", "engine: {type: Etcd}", "cannot be downgraded"),
        ])
    func risks(stronger: String, weaker: String, risk: String) throws {
        let (stronger, weaker) = (try Self.cluster(stronger), try Self.cluster(weaker))
        #expect(ObjectDiff(from: stronger, to: weaker).risks.contains { $0.contains(risk) })
        #expect(ObjectDiff(from: weaker, to: stronger).risks == [])
    }

    @Test("A request is a risk once, and a new cluster's requests are listed")
    func requests() throws {
        let cluster = try Self.cluster("backup: {}")
        var requesting = cluster
        requesting.metadata.annotations = [BackupRemovalRequest.annotation: "u1 a=1", "team": "shop"]
        #expect(
            ObjectDiff(from: cluster, to: requesting).risks == ["the request remove-backups removes the backups that it names"])
        let values = [
            ("u1 nightly", false), ("u1 nightly=2027-01-04T20:00:54Z", false), ("a=1 b=2", false), ("u1 a=1,b=2", false),
            ("", false), ("u1 nightly a=1", true), ("u1 a1@b2", true), ("u1 a1@b2<=3", true),
        ]
        for (value, isWellFormed) in values {
            var other = cluster
            other.metadata.annotations = [BackupRemovalRequest.annotation: value]
            #expect(ObjectDiff(from: cluster, to: other).risks.isEmpty != isWellFormed, "\(value)")
            #expect(RequestAnnotation.ignored(on: other).isEmpty == isWellFormed, "\(value)")
        }
        #expect(ObjectDiff(from: requesting, to: requesting).risks == [])
        #expect(ObjectDiff(from: requesting, to: cluster).risks == [])
        #expect(ObjectDiff(from: nil, to: try Self.cluster("backup: {supersedes: u1}")).risks.count == 1)
        #expect(
            ObjectDiff(from: nil, to: requesting).fields.map(\.path) == [
                "metadata.annotations.\(BackupRemovalRequest.annotation)"
            ])
    }

    @Test("Only an unchanged object leaves a plan with nothing to do")
    func summary() throws {
        let cluster = try Self.cluster("")
        var labeled = cluster
        labeled.metadata.labels["team"] = "shop"
        let snapshot = EtcdSnapshot(metadata: ObjectMeta(name: "s"), spec: EtcdSnapshotSpec(clusterRef: "c"))
        let restore = EtcdRestore(metadata: ObjectMeta(name: "r"), spec: EtcdRestoreSpec(clusterRef: "c"))
        var approved = restore
        approved.spec.approved = true
        func summary(_ diff: ObjectDiff) -> String {
            var plan = Plan(steps: [], blocked: [], summary: Plan.nothingToDo)
            plan.account(for: [diff])
            return plan.summary
        }
        #expect(summary(ObjectDiff(from: cluster, to: cluster)) == Plan.nothingToDo)
        #expect(summary(ObjectDiff(from: cluster, to: labeled)) == "The spec needs no steps.")
        #expect(summary(ObjectDiff(from: nil, to: snapshot)).contains("etcdsnapshot/s"))
        #expect(summary(ObjectDiff(from: restore, to: approved)).contains("etcdrestore/r"))
        let risky =
            [(nil, restore), (nil, approved), (restore, approved), (approved, approved)] as [(EtcdRestore?, EtcdRestore)]
        #expect(risky.map { ObjectDiff(from: $0, to: $1).risks.count } == [0, 1, 1, 0])
    }
}
