import Platform
import Resources
import Testing

/// What is wrong is told with its place, its field and what was expected.
@Suite struct ManifestErrorTests {
    @Test func readsAsTheManualSays() {
        let reading = Manifest.read(manifest("backup:\n  schedule: \"61 * * * *\""))
        #expect(
            reading.errors.map(\.description) == [
                #"orders.yaml:6:15: spec.backup.schedule: "61 * * * *": minute must be 0-59"#
            ])
        #expect(reading.resources.isEmpty)
    }

    @Test(arguments: [
        ("replicas: three", #"5:13: spec.replicas: "three": must be a whole number, 1 to 9"#),
        ("tls: true", "5:8: spec.tls: true: must be a mapping; write tls: {} to enable it with the defaults"),
        ("tls:", "5:7: spec.tls: is empty: write {} for the defaults, or remove the line"),
        ("replicas: 3.5", "5:13: spec.replicas: 3.5: must be a whole number, 1 to 9"),
        ("replicas: 10", "5:13: spec.replicas: 10: must be 1 to 9"),
        ("replicas: -1", "5:13: spec.replicas: -1: must be 1 to 9"),
        ("replicas:", "5:12: spec.replicas: is empty: give a value, or remove the line"),
        ("replicas: [3]", "5:13: spec.replicas: a list: must be a whole number, 1 to 9"),
        ("replica: 3", "5:3: spec.replica: unknown field; did you mean replicas?"),
        ("Replicas: 3", "5:3: spec.Replicas: unknown field; did you mean replicas?"),
        ("engine: Etcd", #"5:11: spec.engine: "Etcd": must be a mapping"#),
        ("engine: {type: etcd}", #"5:18: spec.engine.type: "etcd": must be Native or Etcd; did you mean Etcd?"#),
        (
            "engine: {type: Native, version: '3.4'}",
            #"5:35: spec.engine.version: "3.4": the native engine supports etcd 3.5 to 3.7: set version to "3.5", "3.6" "#
                + #"or "3.7", omit it, or use type: Etcd"#
        ),
        ("engine: {version: 3.5}", #"5:21: spec.engine.version: 3.5: must be a string; write "3.5""#),
        (
            "engine: {version: '3.8'}",
            #"5:21: spec.engine.version: "3.8": must be 3.4, 3.5, 3.6 or 3.7, or with a patch such as 3.5.1"#
        ),
        ("engine: {versoin: '3.5'}", "5:12: spec.engine.versoin: unknown field; did you mean version?"),
        (
            "engine: {zzz: 1}",
            "5:12: spec.engine.zzz: unknown field; the known fields are binaryDirectory, type, version"
        ),
        (
            "runtime: {hosts: {}, kubernetes: {}}\ntls: {}",
            "5:36: spec.runtime.kubernetes: members run either in pods or on hosts: remove hosts or kubernetes"
        ),
        (
            "runtime:\n  process:\n    host: a b",
            #"7:13: spec.runtime.process.host: "a b": must be an IP address or a host name"#
        ),
        (
            "runtime: {process: {host: 0.0.0.0}}",
            #"5:29: spec.runtime.process.host: "0.0.0.0": must be an address at which members can be reached"#
        ),
        (
            "runtime: {process: {dataDirectory: ''}}",
            #"5:38: spec.runtime.process.dataDirectory: "": must not be empty"#
        ),
        ("storage: {quota: 0}", "5:20: spec.storage.quota: 0: must be 1 or more"),
        (
            "storage: {quota: 2}",
            "5:20: spec.storage.quota: 2: is only 2 bytes; did you mean 2Gi? Use at least 16Mi"
        ),
        (
            "storage: {quota: 8192}",
            "5:20: spec.storage.quota: 8192: is only 8192 bytes; did you mean 8192Mi? Use at least 16Mi"
        ),
        (
            "storage: {quota: '1e9'}",
            #"5:20: spec.storage.quota: "1e9": must be a number of bytes such as 2Gi, 100Mi or 1G, without an exponent"#
        ),
        (
            "storage: {quota: 2 Gi}",
            #"5:20: spec.storage.quota: "2 Gi": must be a number of bytes such as 2Gi, 100Mi or 1G, without spaces"#
        ),
        (
            "storage: {quota: 2GB}",
            #"5:20: spec.storage.quota: "2GB": must be a number of bytes such as 2Gi, 100Mi or 1G: there "#
                + #"is no unit "GB"; did you mean G?"#
        ),
        (
            "storage: {quota: 99999999999999999999}",
            "5:20: spec.storage.quota: 99999999999999999999: must be a number of bytes such as 2Gi, 100Mi or 1G"
        ),
        ("storage: {quota: 9000000Ti}", #"5:20: spec.storage.quota: "9000000Ti": is too large"#),
        (
            "options: {heartbeatInterval: 100}",
            "5:32: spec.options.heartbeatInterval: 100: must be a duration such as 100ms, 1h30m or 7d"
        ),
        (
            "options: {electionTimeout: 51s}",
            #"5:30: spec.options.electionTimeout: "51s": must be 5ms to 50s"#
        ),
        (
            "options: {electionTimeout: 499ms}",
            #"5:30: spec.options.electionTimeout: "499ms": electionTimeout must be at least 5 times heartbeatInterval, 500ms"#
        ),
        (
            "options: {heartbeatInterval: 300ms}",
            #"5:32: spec.options.heartbeatInterval: "300ms": electionTimeout must be at least 5 times "#
                + #"heartbeatInterval, 1s500ms"#
        ),
        ("options: {snapshotCount: 0}", "5:28: spec.options.snapshotCount: 0: must be 1 to 1000000000"),
        ("tls: {client: {certFile: a.crt}}", "5:17: spec.tls.client.keyFile: required"),
        ("auth: {rootPasswordSecret: {}}", "5:30: spec.auth.rootPasswordSecret.name: required"),
        (
            "tls: {authorityLifetime: 1h, certificateLifetime: 1h}",
            "5:28: spec.tls.authorityLifetime: \"1h\": authorityLifetime must be at least 5 times certificateLifetime, 5h"
        ),
        (
            "backup: {archive: {maxLag: 5}}",
            "5:30: spec.backup.archive.maxLag: 5: must be a duration such as 100ms, 1h30m or 7d"
        ),
        ("backup: {store: {directory: {}}}", "5:31: spec.backup.store.directory.path: required"),
        (
            "backup: {schedule: '* * * *'}",
            #"5:22: spec.backup.schedule: "* * * *": must have five fields (minute hour day-of-month "#
                + #"month day-of-week), not 4"#
        ),
        (
            "backup: {timeZone: ../etc}",
            #"5:22: spec.backup.timeZone: "../etc": must be a time zone such as Europe/Berlin or UTC"#
        ),
        ("backup: {suspend: maybe}", #"5:21: spec.backup.suspend: "maybe": must be true or false"#),
        (
            "backup: {retention: {keepLast: 0}}",
            "5:34: spec.backup.retention.keepLast: 0: must be 1 to 100000"
        ),
        (
            "maintenance: {compaction: {mode: Periodic}}",
            "5:29: spec.maintenance.compaction.retention: required"
        ),
        (
            "maintenance: {compaction: {mode: Periodic, retention: 10}}",
            "5:57: spec.maintenance.compaction.retention: 10: must be a duration such as 1h if mode is Periodic"
        ),
        (
            "maintenance: {compaction: {mode: Revision, retention: 1h}}",
            #"5:57: spec.maintenance.compaction.retention: "1h": must be a number of revisions such as "#
                + #"10000 if mode is Revision"#
        ),
        (
            "maintenance: {defragmentation: {minFragmentation: 45}}",
            "5:53: spec.maintenance.defragmentation.minFragmentation: 45: must be a percentage; write 45%"
        ),
        (
            "maintenance: {defragmentation: {minFragmentation: 101%}}",
            #"5:53: spec.maintenance.defragmentation.minFragmentation: "101%": must be 0% to 100%"#
        ),
        (
            "recovery: {quorumLoss: {mode: Automatc}}",
            #"5:33: spec.recovery.quorumLoss.mode: "Automatc": must be Manual, Approve or Automatic; did you mean Automatic?"#
        ),
        ("recovery: {quorumLoss: 5m}", #"5:26: spec.recovery.quorumLoss: "5m": must be a mapping"#),
        (
            "recovery: {quorumLos: {}}",
            "5:14: spec.recovery.quorumLos: unknown field; did you mean quorumLoss?"
        ),
        (
            "recovery: {memberLoss: {replaceAfter: 0s}}",
            #"5:41: spec.recovery.memberLoss.replaceAfter: "0s": must be 1s to 87600h"#
        ),
        (
            "recovery: {memberLoss: {replaceAfter: 5 m}}",
            #"5:41: spec.recovery.memberLoss.replaceAfter: "5 m": must be a duration such as 100ms, 1h30m or "#
                + "7d, without spaces"
        ),
        (
            "recovery: {memberLoss: {replaceAfter: 1w}}",
            #"5:41: spec.recovery.memberLoss.replaceAfter: "1w": must be a duration such as 100ms, 1h30m or "#
                + #"7d: there is no unit "w""#
        ),
        (
            "recovery: {memberLoss: {replaceAfter: 1.5h}}",
            #"5:41: spec.recovery.memberLoss.replaceAfter: "1.5h": must be a duration such as 100ms, 1h30m "#
                + #"or 7d, in whole numbers"#
        ),
        (
            "bootstrap: {adopt: {endpoints: []}}",
            "5:34: spec.bootstrap.adopt.endpoints: give at least one client URL of the running cluster"
        ),
        (
            "bootstrap: {adopt: {endpoints: ['http://a:1'], passwordFile: x, passwordSecret: {name: y}}}",
            "5:83: spec.bootstrap.adopt.passwordSecret: "
                + "give either passwordFile or, on Kubernetes, passwordSecret"
        ),
        (
            "bootstrap: {adopt: {endpoints: ['http://a:1'], clientSecret: {}}}",
            "5:64: spec.bootstrap.adopt.clientSecret.name: required"
        ),
        (
            "runtime: {kubernetes: {}}\nbootstrap: {adopt: {endpoints: ['http://a:1'], passwordFile: x}}",
            "6:14: spec.bootstrap: on Kubernetes, a spec cannot name the operator's files: in bootstrap.adopt, use "
                + "clientSecret, authoritySecret and passwordSecret instead of client, authority and passwordFile"
        ),
        (
            "bootstrap: {adopt: {endpoints: ['10.0.0.5:2379']}}",
            #"5:35: spec.bootstrap.adopt.endpoints[0]: "10.0.0.5:2379": "#
                + "must be a client URL with a port, such as https://10.0.0.5:2379"
        ),
        (
            "bootstrap: {adopt: {endpoints: ['http://a:1'], clusterID: XYZ}}",
            #"5:61: spec.bootstrap.adopt.clusterID: "XYZ": "#
                + "must be a cluster ID as etcd prints it: 1 to 16 hexadecimal digits in lower case"
        ),
        (
            "bootstrap: {restore: {from: 'ftp://b/x'}}",
            #"5:31: spec.bootstrap.restore.from: "ftp://b/x": must be a path, or a URI that starts with file:/// or "#
                + #"s3://"#
        ),
        (
            "bootstrap: {restore: {target: {}}}",
            "5:33: spec.bootstrap.restore.target.latest: "
                + "give exactly one of latest: true, endOfArchive: true, revision, time, beforeDelete"
        ),
        (
            "bootstrap: {restore: {target: {revision: 9, time: 2026-11-22T14:03:22Z}}}",
            "5:44: spec.bootstrap.restore.target.revision: 9: "
                + "give exactly one of latest: true, endOfArchive: true, revision, time, beforeDelete"
        ),
        (
            "bootstrap: {restore: {target: {latest: false}}}",
            "5:42: spec.bootstrap.restore.target.latest: false: must be true; for another target, set that field "
                + "instead"
        ),
        (
            "bootstrap: {restore: {target: {revision: 0}}}",
            "5:44: spec.bootstrap.restore.target.revision: 0: must be 1 or more"
        ),
        (
            "bootstrap: {restore: {target: {time: yesterday}}}",
            #"5:40: spec.bootstrap.restore.target.time: "yesterday": must be a time such as 2026-11-22T23:02:56Z"#
        ),
        (
            "bootstrap: {restore: {target: {beforeDelete: ''}}}",
            #"5:48: spec.bootstrap.restore.target.beforeDelete: "": is not a key"#
        ),
        (
            "bootstrap: {restore: {target: {beforedelete: /a}}}",
            "5:34: spec.bootstrap.restore.target.beforedelete: unknown field; did you mean beforeDelete?"
        ),
        (
            "bootstrap: {restore: {target: {marker: deploy}}}",
            "5:42: spec.bootstrap.restore.target.marker: not supported yet: give a revision, a time or beforeDelete"
        ),
        ("paused: 1", "5:11: spec.paused: 1: must be true or false"),
        (
            "deletionPolicy: Remove",
            #"5:19: spec.deletionPolicy: "Remove": must be Retain, SnapshotThenDelete or Delete"#
        ),
        ("replicas: 3\nreplicas: 5", #"6:3: spec: "replicas" is given twice, first in line 5"#),
        ("replicas: *three", "5:13: spec.replicas: the anchor &three is not defined before this alias"),
    ])
    func tells(spec: String, expected: String) {
        let reading = Manifest.read(manifest(spec))
        #expect(reading.errors.first?.description == "orders.yaml:" + expected)
        #expect(reading.errors.count == 1)
        #expect(reading.resources.isEmpty)
    }

    @Test(arguments: [
        ("a: 1", "1:1: kind: required: EtcdCluster, EtcdSnapshot, EtcdRestore or EtcdDrill"),
        ("- 1", "1:1: a list: must be a mapping with apiVersion, kind, metadata and spec"),
        (
            "kind: EtcdClutser",
            #"1:7: kind: "EtcdClutser": must be EtcdCluster, EtcdSnapshot, EtcdRestore or EtcdDrill; did you mean EtcdCluster?"#
        ),
        (
            "kind: EtcdSnapshot\napiVersion: v1\nmetadata: {name: a}\nspec: {clusterRef: b}",
            #"2:13: apiVersion: "v1": must be quorate.dev/v1alpha1"#
        ),
        (
            "kind: EtcdSnapshot\napiVersion: quorate.dev/v1alpha1\nmetadata: {name: A_b}\nspec: {clusterRef: b}",
            #"3:18: metadata.name: "A_b": must be 1 to 63 lower-case letters, digits and -, with a "#
                + #"letter or digit first and last"#
        ),
        (
            "kind: EtcdSnapshot\napiVersion: quorate.dev/v1alpha1\nmetadata: {name: a, whatever: x}\nspec: {clusterRef: b}",
            "3:21: metadata.whatever: unknown field; the known fields are annotations, creationTimestamp, "
                + "deletionTimestamp, finalizers, generation, labels, managedFields, name, namespace, resourceVersion, "
                + "uid"
        ),
        (
            "kind: EtcdSnapshot\napiVersion: quorate.dev/v1alpha1\nmetadata: {name: a, labels: {-x: y}}\nspec: {clusterRef: b}",
            "3:30: metadata.labels.-x: must be a name of at most 63 letters, digits, -, _ and ., with an "
                + "optional prefix such as"
                + " example.com/"
        ),
        (
            "kind: EtcdSnapshot\napiVersion: quorate.dev/v1alpha1\nmetadata: {name: a, labels: {x: 1}}\nspec: {clusterRef: b}",
            #"3:33: metadata.labels.x: 1: must be a string; write "1""#
        ),
        (
            "kind: EtcdSnapshot\napiVersion: quorate.dev/v1alpha1\nmetadata: {name: a}\nspec: {}",
            "4:7: spec.clusterRef: required"
        ),
        (
            "kind: EtcdSnapshot\napiVersion: quorate.dev/v1alpha1\nmetadata: {name: a}",
            "1:1: spec: required"
        ),
        (
            "kind: EtcdRestore\napiVersion: quorate.dev/v1alpha1\nmetadata: {name: a}\nspec: {clusterRef: b, mode: NewCluster}",
            "4:29: spec.mode: not supported yet: the cluster is restored in place; for a new one use spec.bootstrap.restore"
        ),
        ("a: [", "2:1: did not find expected node content, while parsing a flow node"),
    ])
    func tellsOfDocuments(text: String, expected: String) {
        let reading = Manifest.read(text + "\n")
        #expect(reading.errors.map(\.description) == ["orders.yaml:" + expected])
        #expect(reading.resources.isEmpty)
    }

    @Test func tellsAllAtOnceInTheOrderOfTheText() {
        let reading = Manifest.read(
            """
            apiVersion: quorate.dev/v1
            kind: EtcdCluster
            metadata: {name: Orders}
            spec:
              replicas: 12
              engine: {type: Other, version: 3.5}
              backup:
                schedule: "0 24 * * *"
                retain: {keepLast: 3}
            ---
            apiVersion: quorate.dev/v1alpha1
            kind: EtcdCluster
            metadata: {name: good}
            spec: {}
            ---
            apiVersion: quorate.dev/v1alpha1
            kind: EtcdCluster
            metadata: {name: bad}
            spec: {tls: {a: b}}
            """)
        #expect(
            reading.errors.map { "\($0.line):\($0.column) \($0.path)" } == [
                "1:13 apiVersion", "3:18 metadata.name", "5:13 spec.replicas", "6:18 spec.engine.type",
                "6:34 spec.engine.version",
                "8:15 spec.backup.schedule", "9:5 spec.backup.retain", "19:14 spec.tls.a",
            ])
        // The document between them is whole, and is told as well; whoever applies a file looks at the errors first.
        #expect(reading.resources.map(\.resource.metadata.name) == ["good"])
        #expect(reading.resources.map(\.mark.line) == [11])
    }

    @Test func namesTimeZonesThatNobodyKnows() {
        let text = manifest(
            """
            backup: {schedule: "0 3 * * *", timeZone: Europe/Berln}
            maintenance:
              defragmentation: {schedule: "0 3 * * *", timeZone: Mars/Base}
            """)
        let bytes = Array(text.utf8)
        let reading = Manifest.read(bytes, file: "orders.yaml", knowsZone: { _ in false })
        let verdict = "is not a time zone that this host knows: see /usr/share/zoneinfo"
        #expect(
            reading.errors.map(\.description) == [
                #"orders.yaml:5:45: spec.backup.timeZone: "Europe/Berln": \#(verdict)"#,
                #"orders.yaml:7:56: spec.maintenance.defragmentation.timeZone: "Mars/Base": \#(verdict)"#,
            ])
        #expect(reading.resources.isEmpty)
        #expect(Manifest.read(bytes, file: "orders.yaml", knowsZone: { _ in true }).errors.isEmpty)
        #expect(Manifest.read(bytes, file: "orders.yaml").errors.isEmpty)
        // What has no zone's form is one error, not two.
        let formless = Array(manifest("backup: {timeZone: ../etc}").utf8)
        #expect(Manifest.read(formless, file: "orders.yaml", knowsZone: { _ in false }).errors.count == 1)
    }

    @Test func saysWhatDocumentsAreAbout() {
        let reading = Manifest.read(
            manifest("replicas: 12") + "---\na: [1]\n---\n" + manifest("replicas: 1", metadata: "{name: b, namespace: n}"))
        #expect(
            reading.named == [
                ResourceIdentity(kind: "EtcdCluster", namespace: "default", name: "orders"),
                ResourceIdentity(kind: "EtcdCluster", namespace: "n", name: "b"),
            ])
    }

    @Test func refusesOneNameTwice() {
        let text = manifest("replicas: 1") + "---\n" + manifest("replicas: 3")
        let reading = Manifest.read(text)
        #expect(
            reading.errors.map(\.description) == [
                #"orders.yaml:9:18: metadata.name: EtcdCluster "orders" is already defined in line 3"#
            ])
        let elsewhere =
            manifest("replicas: 1") + "---\n"
            + manifest("replicas: 3", metadata: "{name: orders, namespace: b}")
        #expect(Manifest.read(elsewhere).errors.isEmpty)
        #expect(Manifest.read(elsewhere).resources.count == 2)
    }

    @Test(arguments: [
        (
            "replicas: 4",
            "5:13: spec.replicas: 4: an even number of members tolerates no more failures than 3"
        ),
        (
            "storage: {quota: 9Gi}",
            #"5:20: spec.storage.quota: "9Gi": etcd warns above 8Gi: members start and recover slowly"#
        ),
        (
            "storage: {quota: 8Mi}",
            #"5:20: spec.storage.quota: "8Mi": is too small, and would soon make the cluster read-only: use at "#
                + #"least 16Mi"#
        ),
        (
            "recovery: {quorumLoss: {mode: Automatic}}",
            "5:13: spec.recovery: quorumLoss.mode is Automatic, but without spec.backup there is nothing to "
                + "restore from"
        ),
        (
            "backup: {timeZone: UTC, disable: [schedule, verification]}",
            #"5:22: spec.backup.timeZone: "UTC": has no effect without schedule"#
        ),
    ])
    func warns(spec: String, expected: String) {
        let reading = Manifest.read(manifest(spec))
        #expect(reading.errors.isEmpty && reading.resources.count == 1)
        #expect(reading.warnings.map(\.description) == ["orders.yaml:" + expected])
    }

    /// What `get -o yaml` prints can be applied again; what only the controller sets does not count.
    @Test func passesOverWhatTheControllerSets() throws {
        var cluster = EtcdCluster(metadata: ObjectMeta(name: "orders"), spec: EtcdClusterSpec())
        cluster.metadata.uid = "u"
        cluster.metadata.generation = 7
        cluster.metadata.resourceVersion = "12"
        cluster.status.readyReplicas = 3
        let reading = Manifest.read(cluster.yaml())
        #expect(reading.errors.isEmpty)
        #expect(
            reading.warnings.map(\.path) == [
                "metadata.uid", "metadata.resourceVersion", "metadata.generation", "status",
            ])
        let expected = EtcdCluster(metadata: ObjectMeta(name: "orders"), spec: EtcdClusterSpec())
        #expect(reading.resources.map(\.resource) == [.cluster(expected)])
    }

    @Test func anEmptyFileHasNothingInIt() {
        for text in ["", "# nothing\n", "---\n", "---\n---\n"] {
            let reading = Manifest.read(text)
            #expect(reading.resources.isEmpty && reading.errors.isEmpty, "\(text)")
        }
    }
}
