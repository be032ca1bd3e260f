import Platform
import Resources

/// Makes values of every type with every field set now and then, all of it out of a seed.
struct Maker {
    private var random: SeededRandom

    init(seed: UInt64) {
        self.random = SeededRandom(seed: seed)
    }

    mutating func pick<Element>(_ elements: [Element]) -> Element {
        elements[Int.random(in: 0..<elements.count, using: &self.random)]
    }

    mutating func maybe<Value>(_ make: (inout Maker) -> Value) -> Value? {
        self.random.chance(0.6) ? make(&self) : nil
    }

    mutating func list<Value>(_ make: (inout Maker) -> Value) -> [Value] {
        (0..<Int.random(in: 0...3, using: &self.random)).map { _ in make(&self) }
    }

    mutating func text() -> String {
        self.pick([
            "", "a", "orders-1", "true", "1", "line\nline", "\u{0}\u{7F}", "\"'\\", "日本 😀",
            "\u{2028}\u{FEFF}", "a: b # c", "~",
        ])
    }

    mutating func label() -> String {
        self.pick(["a", "orders", "orders-2", "0x9", String(repeating: "n", count: 63)])
    }
    private mutating func store() -> BackupStoreSpec {
        var store = BackupStoreSpec()
        store.directory = self.maybe { DirectoryStoreSpec(path: $0.path()) }
        if store.directory == nil { store.s3 = self.bucket() }
        return store
    }
    private mutating func retention() -> Retention {
        var retention = Retention(keepLast: self.pick([1, 10, 100_000]))
        retention.hourly = self.pick([0, 24])
        retention.daily = self.pick([0, 7])
        retention.weekly = self.pick([0, 5])
        retention.monthly = self.pick([0, 12])
        retention.yearly = self.pick([0, 3])
        retention.window = self.maybe { _ in .seconds(14 * 86_400) }
        retention.walOnlyInWindow = retention.window != nil && self.pick([true, false])
        return retention
    }
    private mutating func copy() -> BackupCopySpec {
        var copy = BackupCopySpec(name: self.label())
        copy.store = self.store()
        copy.retention = self.maybe { $0.retention() }
        copy.maxLag = self.pick([.seconds(30), .seconds(600)])
        return copy
    }
    private mutating func copyStatus() -> BackupCopyStatus {
        var copy = BackupCopyStatus(name: self.text(), store: self.text())
        copy.storeID = self.maybe { $0.text() }
        copy.ready = self.pick([.true, .false, .unknown])
        copy.reason = ConditionReason(self.text())
        copy.message = self.text()
        copy.lastSnapshotTime = self.maybe { $0.time() }
        copy.recoveryWindow = self.maybe { RecoveryWindow(earliest: $0.time(), latest: $0.time()) }
        copy.recoveryWindow?.byRevision = self.maybe { RevisionWindow(revision: $0.int(), time: $0.time()) }
        copy.lagSeconds = self.maybe { $0.int() }
        copy.verification = self.maybe { $0.verification() }
        copy.verification?.disabledAt = self.maybe { $0.time() }
        copy.verification?.pendingSince = self.maybe { $0.time() }
        return copy
    }
    private mutating func heartbeat(isInPods: Bool) -> HeartbeatSpec {
        var heartbeat = HeartbeatSpec()
        heartbeat.urlFile = isInPods ? nil : self.maybe { $0.path() }
        if heartbeat.urlFile == nil { heartbeat.urlSecret = SecretNameSpec(name: self.label()) }
        heartbeat.interval = self.pick([.seconds(60), .seconds(300)])
        return heartbeat
    }
    private mutating func bucket() -> S3StoreSpec {
        var store = S3StoreSpec(bucket: self.pick(["abc", "etcd-backups", "a.b-c.d"]))
        store.endpoint = self.maybe { $0.pick(["https://s3.example.com", "http://127.0.0.1:9000", "https://[::1]:1"]) }
        store.prefix = self.maybe { $0.pick(["", "default/orders", "A_b.c"]) }
        store.region = self.maybe { $0.pick(["auto", "eu-central-1"]) }
        store.credentialsFile = self.maybe { $0.path() }
        if store.credentialsFile == nil { store.credentialsSecret = self.maybe { SecretNameSpec(name: $0.label()) } }
        store.addressing = self.maybe { $0.pick(S3Addressing.allCases) }
        store.caFile = self.maybe { $0.path() }
        if store.caFile == nil { store.caSecret = self.maybe { SecretNameSpec(name: $0.label()) } }
        store.serverSideEncryption = self.maybe { $0.pick(S3ServerSideEncryption.allCases) }
        if store.serverSideEncryption == .kms { store.kmsKeyID = self.maybe { $0.label() } }
        return store
    }
    private mutating func path() -> String {
        self.pick(["./data", "/var/lib/x", "a b/ü", "-", "{}"])
    }
    mutating func time() -> Timestamp {
        Timestamp(
            nanoseconds: self.pick([
                0, 1, 1_795_000_000_123_456_789, -5, 1_700_000_000_000_000_000, 999_999_999,
            ]))
    }
    mutating func int<Number: FixedWidthInteger>() -> Number {
        self.pick([0, 1, 1000, .max, .min, .max - 1])
    }
    mutating func span() -> Duration {
        .nanoseconds(
            self.pick([
                1_000_000_000, 1_500_000_000, 3_600_000_000_001, 90_061_000_000_000,
                315_360_000_000_000_000,
            ]))
    }

    mutating func target() -> RestoreTarget {
        self.pick([
            .latest, .revision(1), .revision(.max), .time(self.time()), .beforeDelete("/a/b"), .beforeDelete("日本 \\xff"),
        ])
    }

    mutating func metadata() -> ObjectMeta {
        var meta = ObjectMeta(name: self.label())
        meta.namespace = self.label()
        meta.uid = self.text()
        meta.resourceVersion = self.pick(["", "12"])
        meta.generation = self.int()
        meta.creationTimestamp = self.maybe { $0.time() }
        meta.deletionTimestamp = self.maybe { $0.time() }
        meta.finalizers = self.list { $0.text() }
        for _ in 0..<3 {
            meta.labels[self.pick(["a", "b.c", "example.com/x_y"])] = self.pick([
                "", "v", "a.b-c", "true",
            ])
        }
        for _ in 0..<3 { meta.annotations[self.pick(["a", "b.c", "example.com/x_y"])] = self.text() }
        return meta
    }

    mutating func cluster() -> EtcdCluster {
        var cluster = EtcdCluster(metadata: self.metadata(), spec: self.spec())
        cluster.status = self.status()
        return cluster
    }

    private mutating func jwt() -> JWTSpec {
        var jwt = JWTSpec()
        jwt.secretName = self.label()
        jwt.secretKey = self.label()
        jwt.signMethod = self.pick(JWTSpec.SignMethod.allCases)
        jwt.ttl = self.pick([.seconds(1), .seconds(600), .seconds(86_400)])
        return jwt
    }

    private mutating func certificateFiles() -> CertificateFiles {
        CertificateFiles(certFile: self.path(), keyFile: self.path(), caFile: self.maybe { $0.path() })
    }

    private mutating func adoption(isInPods: Bool) -> AdoptSpec {
        var adoption = AdoptSpec()
        adoption.endpoints = ["http://127.0.0.1:2379", "https://[::1]:2379", "https://db-1:1"].prefix(self.pick([1, 3])).map(
            \.self)
        adoption.clusterID = self.maybe { $0.pick(["1", "cdf818194e3a8c32"]) }
        adoption.inPlace = self.pick([true, false])
        adoption.keepLastMember = self.pick([true, false])
        guard !isInPods else {
            adoption.clientSecret = self.maybe { SecretNameSpec(name: $0.label()) }
            adoption.authoritySecret = self.maybe { SecretNameSpec(name: $0.label()) }
            adoption.passwordSecret = self.maybe { SecretKeySpec(name: $0.label()) }
            return adoption
        }
        adoption.client = self.maybe { $0.certificateFiles() }
        adoption.authority = self.maybe { CertificateFiles(certFile: $0.path(), keyFile: $0.path(), caFile: nil) }
        adoption.passwordFile = self.maybe { $0.path() }
        return adoption
    }

    private mutating func pods() -> KubernetesRuntimeSpec {
        let whole = KubernetesRuntimeTests.whole
        var pods = KubernetesRuntimeSpec()
        pods.image = self.maybe { $0.pick(["quorate:1", "a.b:5000/c@sha256:00"]) }
        pods.imagePullPolicy = self.maybe { $0.pick(ImagePullPolicy.allCases) }
        pods.storage.size = self.pick([64 << 20, 10 << 30, 100_000_000_000, .max])
        pods.storage.storageClass = self.maybe { $0.pick(["fast", "a.b-c"]) }
        pods.resources = self.maybe { _ in whole.resources } ?? nil
        pods.affinity = self.maybe { _ in whole.affinity } ?? nil
        pods.topologySpreadConstraints = self.maybe { _ in whole.topologySpreadConstraints } ?? nil
        pods.tolerations = self.maybe { _ in whole.tolerations } ?? nil
        pods.imagePullSecrets = self.maybe { _ in whole.imagePullSecrets } ?? nil
        pods.securityContext = self.maybe { _ in whole.securityContext } ?? nil
        pods.podTemplate = self.maybe { _ in whole.podTemplate } ?? nil
        pods.additionalMetadata = self.maybe { _ in whole.additionalMetadata } ?? nil
        pods.priorityClassName = self.maybe { $0.label() }
        pods.serviceAccountName = self.maybe { $0.label() }
        for _ in 0..<2 { pods.nodeSelector[self.pick(["a", "example.com/x_y"])] = self.pick(["", "true"]) }
        for _ in 0..<2 { pods.labels[self.pick(["a", "b.c"])] = self.pick(["", "v"]) }
        for _ in 0..<2 { pods.annotations[self.pick(["a", "b.c"])] = self.text() }
        pods.clientService.type = self.pick(ClientServiceSpec.Kind.allCases)
        if pods.clientService.type != .clusterIP { pods.clientService.nodePort = self.maybe { _ in 32_379 } }
        if pods.clientService.type == .loadBalancer {
            pods.clientService.loadBalancerSourceRanges = ["10.0.0.0/8", "fd00::/8"]
        }
        for _ in 0..<2 { pods.clientService.annotations[self.pick(["a", "b.c"])] = self.text() }
        return pods
    }

    mutating func spec() -> EtcdClusterSpec {
        var spec = EtcdClusterSpec()
        spec.replicas = self.pick([1, 3, 8, 9])
        spec.engine.type = self.pick([nil, .etcd, .native])
        spec.engine.version = self.pick(
            spec.engine.type == .native ? ["3.5", "3.6", "3.7"] : ["3.4", "3.5", "3.6", "3.7", "3.5.1", "3.4.23"])
        spec.engine.binaryDirectory = self.maybe { $0.path() }
        spec.runtime.process.host = self.pick([
            "127.0.0.1", "::1", "localhost", "db-1.example.com", "fe80::1:2", "10.0.0.255",
        ])
        spec.runtime.process.dataDirectory = self.maybe { $0.path() }
        spec.storage.quota = self.pick([1, 1023, 1 << 20, 2 << 30, .max, 1_000_000_000, 3 << 60])
        spec.options.heartbeatInterval = .milliseconds(self.pick([1, 100, 999, 10_000]))
        spec.options.electionTimeout = .milliseconds(50_000)
        spec.options.snapshotCount = self.pick([1, 10_000, 1_000_000_000])
        spec.options.maxRequestBytes = self.maybe { $0.pick([1024, 50 << 20]) }
        spec.options.maxTxnOps = self.maybe { $0.pick([1, 1_000_000]) }
        spec.options.watchProgressNotifyInterval = self.maybe { $0.pick([.milliseconds(100), .seconds(600)]) }
        spec.options.extraArgs = self.list { $0.pick(["--log-level=warn", "--pre-vote"]) }
        spec.tls = self.maybe { make in
            var tls = TLSSpec()
            tls.allowClearText = make.pick([true, false])
            tls.certificateLifetime = make.pick([.seconds(30), .seconds(3600)])
            tls.authorityLifetime = make.pick([.seconds(18_000), .seconds(87_600 * 3_600)])
            let secret = CertificateFiles(secret: SecretNameSpec(name: make.label()))
            tls.client = make.maybe { $0.random.chance(0.3) ? secret : $0.certificateFiles() }
            tls.peer = make.maybe { $0.random.chance(0.3) ? secret : $0.certificateFiles() }
            if tls.client == nil {
                tls.dnsNames = make.pick([[], ["etcd.example.com", "*.example.org"]])
                tls.ipAddresses = make.pick([[], ["10.0.0.100", "fd00::1"]])
            }
            return tls
        }
        spec.auth = self.maybe { AuthSpec(rootPasswordFile: $0.path()) }
        if self.random.chance(0.3) {
            spec.runtime.kubernetes = self.pods()
            if spec.auth != nil {
                spec.auth = AuthSpec(rootPasswordSecret: SecretKeySpec(name: self.label()))
                spec.auth?.jwt = self.maybe { $0.jwt() }
            }
        } else if spec.tls != nil {
            spec.runtime.hosts = self.maybe { make in
                var hosts = HostsSpec()
                hosts.names = make.list { $0.label() }
                hosts.spreadBy = make.pick(["zone", "rack"])
                return hosts
            }
        }
        if spec.runtime.kubernetes == nil { spec.runtime.ports = self.maybe { _ in MemberPorts() } }
        let isInPods = spec.runtime.kubernetes != nil
        spec.backup = self.maybe { make in
            var backup = BackupSpec.onRequest
            backup.store = make.maybe { $0.store() } ?? BackupStoreSpec()
            backup.copies = make.maybe { [$0.copy()] } ?? []
            backup.replica = make.maybe { $0.replica() }
            backup.heartbeat = make.maybe { $0.heartbeat(isInPods: isInPods) }
            backup.schedule = make.maybe { $0.pick(["* * * * *", "@daily", "*/30 1,2-4 * JAN-MAR mon"]) }
            backup.timeZone = make.maybe {
                $0.pick(["UTC", "Europe/Berlin", "Etc/GMT+3", "America/Argentina/Salta"])
            }
            backup.supersedes = make.maybe { $0.pick(["0f3d", "7c1e2a90-55b1-4c0e-9d53-2f6a8b1c4e77"]) }
            backup.sharedWith = make.list { $0.label() }
            backup.compression = make.maybe { _ in .zstd }
            backup.encryption = make.maybe { make in
                var encryption = BackupEncryptionSpec(
                    recipients: ["age1qqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqq5cu47z"])
                encryption.identityFile = make.maybe { $0.path() }
                if encryption.identityFile == nil {
                    encryption.identitySecret = make.maybe { IdentitySecretSpec(name: $0.label()) }
                }
                return encryption
            }
            backup.suspend = make.pick([true, false])
            backup.archive = make.maybe { make in
                var archive = ArchiveSpec()
                archive.maxLag = make.pick([.milliseconds(500), .seconds(5), .seconds(3600)])
                archive.spoolLimit = make.pick([64 << 20, 2 << 30])
                return archive
            }
            backup.verification = make.maybe { make in
                var verification = VerificationSpec(schedule: make.pick(["0 5 * * *", "@weekly"]))
                verification.level = make.pick(VerificationSpec.Level.allCases)
                return verification
            }
            backup.retention = make.retention()
            return backup
        }
        spec.maintenance.compaction = self.maybe { make in
            make.pick([.periodic(retention: make.span()), .revision(retention: make.pick([1, .max]))])
        }
        spec.maintenance.defragmentation = self.maybe { make in
            var defragmentation = DefragmentationSpec()
            defragmentation.schedule = make.maybe { _ in "0 4 * * *" }
            defragmentation.timeZone = make.maybe { _ in "Asia/Kolkata" }
            defragmentation.minFragmentation = make.pick([0, 45, 100])
            defragmentation.minReclaim = make.pick([0, 1, 100 << 20, .max])
            return defragmentation
        }
        spec.recovery.quorumLossMode = self.pick(RecoverySpec.Mode.allCases)
        spec.recovery.quorumLossWaitFor = self.span()
        spec.recovery.memberLossReplaceAfter = self.span()
        spec.recovery.keepRemoved = self.maybe { $0.pick([.seconds(3600), .seconds(7 * 86_400), .seconds(100_000)]) }
        let hasBackup = spec.backup != nil
        spec.bootstrap = self.maybe { make in
            var bootstrap = BootstrapSpec()
            bootstrap.adopt = make.maybe { $0.adoption(isInPods: isInPods) }
            guard bootstrap.adopt == nil else { return bootstrap }
            if hasBackup { bootstrap.mode = make.maybe { _ in .auto } }
            bootstrap.restore = make.maybe { make in
                var source = RestoreSource(from: make.maybe { $0.pick(["file:///a/b", "./x"]) }, target: make.target())
                source = make.pick([source, RestoreSource()])
                if source == RestoreSource() { source.isEndOfArchive = make.pick([true, false]) }
                source.options.allowsDamagedLog = make.pick([true, false])
                source.options.timeline = make.maybe { $0.pick(["a1", "6b02f5a1c41d9e07"]) }
                source.requestID = make.maybe { $0.text() }
                return source
            }
            return bootstrap
        }
        spec.paused = self.pick([true, false])
        spec.hibernated = self.pick([true, false])
        if let store = spec.backup?.store, store != BackupStoreSpec() {
            spec.standby = self.maybe { _ in StandbySpec() }
            spec.standby?.store = store
            spec.standby?.maxLag = self.pick([.seconds(30), .seconds(300)])
        }
        spec.deletionPolicy = self.pick(DeletionPolicy.allCases)
        return self.pick([true, true, true, false]) ? spec : self.externalSpec(backup: spec.backup)
    }

    private mutating func externalSpec(backup: BackupSpec?) -> EtcdClusterSpec {
        var (spec, external) = (EtcdClusterSpec(), ExternalSpec())
        external.endpoints = ["https://10.0.0.5:2379"]
        external.clusterID = self.maybe { _ in "cdf818194e3a8c32" }
        external.user = self.label()
        external.metricsURLs = self.pick([[], ["http://127.0.0.1:2381"]])
        external.quota = self.maybe { _ in 8 << 30 }
        external.clearNoSpace = self.pick([true, false])
        if self.pick([true, false]) {
            for field in ExternalSpec.fileFields { external[keyPath: field.value] = self.path() }
        } else {
            external.clientSecret = SecretNameSpec(name: self.label())
            external.passwordSecret = SecretKeySpec(name: self.label())
        }
        if backup?.encryption?.recipients.isEmpty == false { external.hostFiles = ["/etc/kubernetes/pki"] }
        (spec.external, spec.backup) = (external, backup)
        return spec
    }

    mutating func artifact() -> SnapshotArtifact {
        SnapshotArtifact(
            uri: self.text(), sizeBytes: self.int(), sha256: self.text(), revision: self.int(),
            raftIndex: self.int(),
            raftTerm: self.int(), clusterID: self.text(), takenAt: self.time(), member: self.text())
    }

    private mutating func member() -> MemberStatus {
        var member = MemberStatus(name: self.text())
        member.id = self.text()
        member.role = self.text()
        member.state = self.pick(MemberState.allCases)
        member.version = self.text()
        member.engine = self.pick(["Etcd", "Native"])
        member.dbSize = self.int()
        member.dbSizeInUse = self.int()
        member.raftIndex = self.int()
        member.raftTerm = self.int()
        member.endpoint = self.text()
        member.peerURL = self.text()
        member.host = self.text()
        member.zone = self.maybe { $0.text() }
        member.pid = self.maybe { $0.int() }
        member.dataDirectory = self.text()
        member.unhealthySince = self.maybe { $0.time() }
        member.disruption = self.pick([nil, .restarting, .defragmenting])
        member.errors = self.list { $0.text() }
        member.runsOldProgram = self.pick([true, false])
        member.isUnreachable = self.pick([true, false])
        member.hasDifferentData = self.pick([true, false])
        return member
    }

    private mutating func job() -> JobStatus {
        var job = JobStatus(type: self.pick(JobKind.allCases), target: self.text(), startedAt: self.time())
        job.message = self.text()
        job.doneBytes = self.maybe { $0.int() }
        job.totalBytes = self.maybe { $0.int() }
        job.bytesPerSecond = self.maybe { $0.int() }
        return job
    }

    mutating func blocked() -> BlockedAction {
        BlockedAction(
            action: self.text(), reason: self.text(), since: self.time(), unblockedWhen: self.text(),
            isTransient: self.pick([true, false]))
    }

    private mutating func verification() -> VerificationStatus {
        var status = VerificationStatus()
        status.lastScheduledTime = self.maybe { $0.time() }
        status.nextScheduledTime = self.maybe { $0.time() }
        status.runs = self.int()
        status.underWay = self.maybe { VerificationStatus.Order(snapshot: $0.text(), since: $0.time()) }
        status.underWay?.copy = self.maybe { $0.text() }
        status.proofs = self.list { make in
            var proof = SnapshotVerification(
                snapshot: make.text(), number: make.int(), takenAt: make.time(), revision: make.int(),
                result: make.pick(SnapshotVerification.Result.allCases), time: make.time(),
                restoreMilliseconds: make.maybe { $0.int() }, message: make.text())
            proof.replayedRevision = make.maybe { $0.int() }
            proof.damagedSegments = make.list { make in
                var segment = DamagedSegment(path: make.text(), lastEntry: make.int(), message: make.text())
                (segment.lastTime, segment.lostThrough) = (make.maybe { $0.time() }, make.maybe { $0.int() })
                return segment
            }
            return proof
        }
        return status
    }

    mutating func status() -> EtcdClusterStatus {
        var status = EtcdClusterStatus()
        status.observedGeneration = self.int()
        status.phase = self.pick(ClusterPhase.allCases)
        status.clusterID = self.maybe { $0.text() }
        status.timelineID = self.maybe { $0.text() }
        status.rollbackID = self.maybe { $0.text() }
        status.replacedClusterID = self.maybe { $0.text() }
        status.backup.policy = self.maybe { $0.backupPolicy() }
        status.backup.storeID = self.maybe { $0.text() }
        status.backup.writer = self.maybe {
            BackupWriter(uid: $0.text(), term: $0.int(), host: $0.text(), isPassive: $0.pick([true, false]))
        }
        status.backup.writer?.standbyHosts = self.list { $0.text() }
        status.backup.writer?.stoppedHosts = self.list { $0.text() }
        status.token = self.maybe { $0.text() }
        status.leader = self.maybe { $0.text() }
        status.readyReplicas = self.int()
        status.selector = self.maybe { $0.text() }
        status.revision = self.int()
        status.members = self.list { $0.member() }
        status.lastMemberNumber = self.int()
        status.moveAttempts = self.int()
        status.hibernation = self.maybe { $0.hibernation() }
        status.standby = self.maybe { $0.standby() }
        status.site = self.maybe { $0.site() }
        status.acceptedRequests = self.maybe { $0.list { $0.text() } }
        status.defaults = self.maybe { $0.list { $0.pick(ClusterDefault.allCases) } }
        status.holdsKubernetesData = self.pick([false, true])
        status.alarms = self.list { $0.pick(ClusterAlarm.allCases) }
        status.jobs = self.list { $0.job() }
        status.backup.lastSnapshot = self.maybe { $0.artifact() }
        status.backup.oldestSnapshot = self.maybe { $0.time() }
        status.backup.lastVerified = self.maybe { $0.time() }
        status.backup.lastScheduledTime = self.maybe { $0.time() }
        status.backup.nextScheduledTime = self.maybe { $0.time() }
        status.backup.missedRuns = self.int()
        status.backup.findings = self.list { $0.finding() }
        status.backup.copies = self.list { $0.copyStatus() }
        status.backup.replica = self.maybe { $0.replicaStatus() }
        status.backup.completedUnpins = self.list { $0.text() }
        status.backup.restoreSnapshots = self.list { $0.text() }
        status.backup.foundSnapshots = self.list { $0.text() }
        status.backup.pendingRemovals = self.list { $0.pendingRemoval() }
        status.backup.lastFailure = self.maybe { $0.text() }
        status.backup.failedSnapshots = self.int()
        status.backup.recoveryWindow = self.maybe { RecoveryWindow(earliest: $0.time(), latest: $0.time()) }
        status.backup.recoveryWindow?.byRevision = self.maybe { RevisionWindow(revision: $0.int(), time: $0.time()) }
        status.backup.archiveLag = self.maybe { ArchiveLag(revisions: $0.int(), seconds: $0.int()) }
        status.backup.verification = self.maybe { $0.verification() }
        status.backup.verification?.disabledAt = self.maybe { $0.time() }
        status.backup.verification?.pendingSince = self.maybe { $0.time() }
        status.backup.lastAgreement = self.maybe { DataAgreement(timelineID: $0.text(), revision: $0.int(), time: $0.time()) }
        var divergence = DivergenceStatus(member: self.text(), timelineID: self.text(), foundAt: self.time())
        divergence.lastAgreement = status.backup.lastAgreement
        divergence.affectsArchive = self.pick([false, true])
        status.backup.divergences = self.pick([[], [divergence]])
        status.maintenance.lastCompactedRevision = self.int()
        status.maintenance.isQuotaRaised = self.pick([false, true])
        status.maintenance.compaction.inForce = self.pick([nil, .periodic(retention: .seconds(60))])
        status.maintenance.compaction.pending = self.pick([nil, .revision(retention: 10)])
        status.maintenance.compaction.pendingUntil = self.maybe { $0.time() }
        status.maintenance.keepRemoved.inForce = self.pick([nil, .seconds(86_400)])
        status.maintenance.keepRemoved.pending = self.pick([nil, .seconds(3600)])
        status.maintenance.keepRemoved.pendingUntil = self.maybe { $0.time() }
        status.maintenance.lastCompactionTime = self.maybe { $0.time() }
        status.maintenance.defragmentationCycle = self.maybe { $0.time() }
        for _ in 0..<3 { status.maintenance.lastDefragmentation[self.text()] = self.time() }
        status.maintenance.request = self.maybe { make in
            var request = MaintenanceRequestStatus.blank
            request.value = make.text()
            request.compactTo = make.maybe { $0.int() }
            request.defragment = make.pick([[], ["a-1"]])
            request.handled = make.pick([[], ["1 compact"]])
            request.refusal = make.maybe { $0.text() }
            return request
        }
        status.tls = self.maybe { make in
            var tls = TLSStatus()
            for isAdopted in [true, false] {
                var authority = AuthorityStatus(
                    id: make.text(), ends: make.time(), signsSince: make.maybe { $0.time() },
                    neededUntil: make.maybe { $0.time() })
                authority.isAdopted = isAdopted
                tls.authorities.append(authority)
            }
            tls.certificateExpiry = make.maybe { $0.time() }
            return tls
        }
        status.operation = self.maybe { make in
            var operation = OperationStatus(
                type: make.pick(OperationType.allCases), step: make.text(), startedAt: make.time(),
                intent: make.text(),
                member: make.maybe { $0.text() })
            for _ in 0..<3 { operation.details[make.text()] = make.text() }
            return operation
        }
        status.lastRestore = self.maybe { LastRestore(name: $0.text(), startRevision: $0.int()) }
        status.lastRestore?.movedAsideAs = self.maybe { $0.text() }
        status.lastRestore?.sourceClusterID = self.maybe { $0.text() }
        status.lastRestore?.predecessorUID = self.maybe { $0.text() }
        status.lastRestore?.skippedBackups = self.list { make in
            var skipped = SkippedBackups(clusterID: make.text(), revision: make.int(), lastEntry: make.int())
            skipped.keptUntil = make.maybe { $0.time() }
            return skipped
        }
        status.completedRestores = status.lastRestore == nil ? [] : [self.text()]
        status.leftBehind = status.lastRestore.map { ["orders-1": $0.name] } ?? [:]
        status.adoption = self.maybe { make in
            var adoption = AdoptionStatus(source: make.adoption(isInPods: make.pick([true, false])))
            adoption.members = make.list { make in
                var member = FormerMember(id: make.text(), name: make.text(), peerURLs: make.list { $0.text() })
                member.clients = make.list { $0.text() }
                member.removedAt = make.maybe { $0.time() }
                return member
            }
            adoption.listed = make.list { $0.text() }
            adoption.clientsLeft = make.list { $0.text() }
            adoption.completedAt = make.maybe { $0.time() }
            adoption.withdrawnAt = make.maybe { $0.time() }
            return adoption
        }
        status.restart = self.maybe { make in
            var restart = RestartStatus(order: make.text())
            for _ in 0..<2 { restart.waiting[make.text()] = make.int() }
            restart.refusal = make.maybe { $0.text() }
            return restart
        }
        status.rollout = self.maybe { make in
            var previous = StartSettings()
            (previous.version, previous.binaryDirectory) = (make.text(), make.maybe { $0.text() })
            (previous.quotaBytes, previous.snapshotCount, previous.flags) = (make.int(), make.int(), make.list { $0.text() })
            var rollout = RolloutStatus(generation: make.int(), member: make.text(), since: make.time(), previous: previous)
            rollout.failure = make.maybe { $0.text() }
            return rollout
        }
        status.blocked = self.list { $0.blocked() }
        status.conditions = self.list { make in
            Condition(
                type: make.text(), status: make.pick(Condition.Status.allCases), reason: ConditionReason(make.text()),
                message: make.text(),
                observedGeneration: make.int(), lastTransitionTime: make.time())
        }
        return status
    }
}
