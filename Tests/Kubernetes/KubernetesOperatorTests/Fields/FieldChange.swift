/// A change of one spec field, and where its effect shows. Values are YAML.
struct FieldChange {
    enum Evidence {
        /// In the controller's actions or status, compared with the same scenario without the change.
        case model(ModelRun.Scenario)
        /// In the objects that Kubernetes has.
        case objects
        /// In the store, encoding and credentials that every action is given.
        case paths
        /// It is read from the spec at each use, by code that no model covers.
        case readAtEachUse
    }

    var path: String
    var value: String
    var evidence: Evidence
    /// What the spec has before, as the entries of a mapping.
    var given: String
    /// Whether it stands for all fields below it, which are passed on or reported as one.
    var isWhole: Bool

    init(_ path: String, _ value: String, _ evidence: Evidence = .model(.idle), given: String = "", isWhole: Bool = false) {
        self.path = path
        self.value = value
        self.evidence = evidence
        self.given = given
        self.isWhole = isWhole
    }

    static let all = members + security + backups + stores + policies + pods

    private static let hours = Evidence.model(.timePasses(minutes: 60))
    private static let years = Evidence.model(.timePasses(minutes: 366 * 1440))
    private static let scheduled = "backup: {schedule: '0 * * * *', retention: {keepLast: 1}}"

    private static let members: [Self] = [
        Self("replicas", "1"), Self("paused", "true"), Self("engine.type", "Etcd"), Self("engine.version", "'3.6'"),
        Self("hibernated", "true"),
        Self("standby", "{store: {directory: {path: /other}}}", .paths, given: scheduled, isWhole: true),
        Self("engine.binaryDirectory", "/opt", .model(.crash)), Self("storage.quota", "3Gi"),
        Self("runtime.process.host", "127.0.0.2"), Self("runtime.process.dataDirectory", "/srv"),
        Self("runtime.ports.client", "3001"), Self("runtime.ports.peer", "3002"),
        Self("runtime.hosts.names", "[a, b, d]"), Self("runtime.hosts.spreadBy", "rack"),
        Self("options.heartbeatInterval", "50ms"), Self("options.electionTimeout", "2s"), Self("options.snapshotCount", "77"),
        Self("options.maxRequestBytes", "2Mi"), Self("options.maxTxnOps", "7"),
        Self("options.watchProgressNotifyInterval", "5s"), Self("options.extraArgs", "[--log-level=warn]"),
    ]

    private static let security: [Self] =
        [
            Self("tls.allowClearText", "true"), Self("tls.certificateLifetime", "24h"),
            Self("tls.authorityLifetime", "43800h", .model(.timePasses(minutes: 3 * 366 * 1440))),
            Self("tls.dnsNames", "[etcd.example.com]"), Self("tls.ipAddresses", "[192.0.2.1]"),
            Self("tls.clientSecret.name", "own"), Self("tls.peerSecret.name", "own"),
            Self("auth.rootPasswordFile", "/password"), Self("auth.rootPasswordSecret.name", "root"),
            Self("auth.rootPasswordSecret.key", "k", .readAtEachUse, given: "auth: {rootPasswordSecret: {name: root}}"),
        ]
        + [("secretName", "other"), ("secretKey", "key.pem"), ("signMethod", "ES256"), ("ttl", "1h")].map {
            Self("auth.jwt.\($0)", $1, given: "auth: {rootPasswordSecret: {name: root}, jwt: {secretName: jwt}}")
        }
        + ["client", "peer"].flatMap { side in
            ["certFile", "keyFile", "caFile"].map {
                Self("tls.\(side).\($0)", "/other", given: "tls: {\(side): {certFile: /c, keyFile: /k, caFile: /a}}")
            }
        }

    private static let backups: [Self] =
        [
            Self("backup.schedule", "'0 0 1 1 *'", hours, given: scheduled),
            Self("backup.disable", "[schedule]", hours, given: scheduled),
            Self("backup.timeZone", "Asia/Tokyo", given: scheduled), Self("backup.suspend", "true", hours, given: scheduled),
            Self("backup.archive.maxLag", "1s", .readAtEachUse, given: scheduled),
            Self("backup.archive.spoolLimit", "1Gi", .readAtEachUse, given: "backup: {archive: {}}"),
            Self("backup.replica.history", "2h", .readAtEachUse, given: "backup: {archive: {}, replica: {}}"),
            Self("backup.verification.schedule", "'0 * * * *'", hours, given: scheduled),
            Self(
                "backup.verification.level", "Checksum", hours,
                given: "backup: {schedule: '0 * * * *', verification: {schedule: '0 * * * *'}}"),
            Self("backup.retention.window", "3d", years, given: scheduled),
            Self("backup.retention.walOnlyInWindow", "true", .paths, given: "backup: {retention: {window: 3d}}"),
            Self("backup.copies", "[{name: b, store: {directory: {path: /b}}}]", .paths, given: scheduled, isWhole: true),
            Self("backup.heartbeat", "{urlSecret: {name: url}}", .readAtEachUse, given: scheduled, isWhole: true),
            Self("backup.sharedWith", "[staging]", .readAtEachUse, given: scheduled),
            Self("backup.compression", "zstd", .readAtEachUse, given: scheduled),
        ]
        + ["keepLast", "hourly", "daily", "weekly", "monthly", "yearly"].map {
            Self("backup.retention.\($0)", "3", years, given: scheduled)
        }

    private static let recipients = "[age1qqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqq5cu47z]"

    private static let stores: [Self] =
        changes(
            of: "backup", .paths, given: scheduled,
            ["store.directory.path": "/b", "supersedes": "1a", "encryption.recipients": recipients])
        + changes(
            of: "backup.encryption", .paths, given: "backup: {encryption: {recipients: \(recipients)}}",
            ["identityFile": "/i", "identitySecret.name": "i"])
        + changes(
            of: "backup.encryption", .paths,
            given: "backup: {encryption: {recipients: \(recipients), identitySecret: {name: i}}}", ["identitySecret.key": "k"])
        + changes(
            of: "backup.store.s3", .paths, given: "backup: {store: {s3: {bucket: first, serverSideEncryption: 'aws:kms'}}}",
            [
                "endpoint": "'https://s3.example.com'", "bucket": "second", "prefix": "p", "region": "eu-west-1",
                "credentialsFile": "/c", "credentialsSecret.name": "c", "addressing": "Path", "caFile": "/a",
                "serverSideEncryption": "AES256", "kmsKeyId": "k", "caSecret.name": "ca",
            ])

    private static let policies: [Self] =
        [
            Self(
                "maintenance.compaction", "{mode: Revision, retention: 5}", hours,
                given: "maintenance: {compaction: {retention: 9h}}", isWhole: true),
            Self("maintenance.compaction.retention", "1m", hours, given: "maintenance: {compaction: {retention: 9h}}"),
            Self("recovery.quorumLoss.waitFor", "1s", .model(.quorumLost)),
            Self("recovery.quorumLoss.mode", "Automatic", .model(.disksLost), given: "recovery: {quorumLoss: {waitFor: 1s}}"),
            Self("recovery.memberLoss.replaceAfter", "1s", .model(.memberHangs)),
            Self("recovery.keepRemoved", "1h", .model(.memberHangs), given: "recovery: {memberLoss: {replaceAfter: 1s}}"),
            Self("deletionPolicy", "Delete", .model(.deleted)),
            Self("bootstrap.mode", "Auto", .model(.recreated), given: scheduled),
            Self("bootstrap.restore", "{from: /backups}", isWhole: true),
            Self("external", "{endpoints: ['http://127.0.0.1:2379']}", given: "tls: null", isWhole: true),
            Self("bootstrap.adopt", "{endpoints: ['http://127.0.0.1:2379']}", isWhole: true),
        ]
        + changes(
            of: "maintenance.defragmentation", hours, given: "maintenance: {defragmentation: {schedule: '0 * * * *'}}",
            ["schedule": "'0 0 1 1 *'", "timeZone": "Asia/Tokyo", "minFragmentation": "99%", "minReclaim": "1Gi"])

    private static let pods: [Self] =
        changes(
            of: "runtime.kubernetes", .objects,
            [
                "image": "other", "imagePullPolicy": "Never", "storage.size": "20Gi", "storage.class": "fast",
                "topologySpreadConstraints": "[{maxSkew: 2, topologyKey: rack, whenUnsatisfiable: ScheduleAnyway}]",
                "tolerations": "[{operator: Exists}]", "imagePullSecrets": "[{name: pull}]", "priorityClassName": "high",
                "serviceAccountName": "etcd", "labels": "{team: a}", "annotations": "{team: a}",
                "nodeSelector": "{kubernetes.io/hostname: node-1}", "resources.requests": "{cpu: 1}",
                "additionalMetadata.labels": "{team: b}", "additionalMetadata.annotations": "{team: b}",
                "resources.limits": "{cpu: 2}", "clientService.type": "LoadBalancer", "clientService.annotations": "{team: a}",
            ])
        + changes(
            of: "runtime.kubernetes.clientService", .objects,
            given: "runtime: {kubernetes: {clientService: {type: LoadBalancer}}}",
            ["nodePort": "32379", "loadBalancerSourceRanges": "[192.0.2.0/24]"]) + [
            Self("runtime.kubernetes.podTemplate", "{spec: {containers: [{name: a, image: a}]}}", .objects, isWhole: true),
            Self("runtime.kubernetes.affinity", "{podAntiAffinity: {}}", .objects, isWhole: true),
            Self("runtime.kubernetes.securityContext", "{runAsUser: 7}", .objects, isWhole: true),
        ]

    private static func changes(
        of parent: String, _ evidence: Evidence, given: String = "", _ values: KeyValuePairs<String, String>
    ) -> [Self] {
        values.map { Self("\(parent).\($0.key)", $0.value, evidence, given: given) }
    }
}
