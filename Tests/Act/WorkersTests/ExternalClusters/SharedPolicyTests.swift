internal import Backups
internal import Codecs
internal import FakeBackupStore
internal import Platform
internal import Resources
internal import Testing

@testable internal import Workers

/// A controller as far as the policy concerns it. It restarts after every turn.
private final class PolicyHost {
    var cluster: EtcdCluster
    var identities: [AgeIdentity]
    var key: PolicyKey?
    var inForce: BackupSpec? { self.cluster.effective.spec.backup }

    init(_ name: String, _ key: AgeIdentity, isMigrating: Bool = false) {
        var spec = EtcdClusterSpec()
        spec.external = ExternalSpec()
        spec.external?.endpoints = ["http://127.0.0.1:2379"]
        spec.backup = BackupSpec.onRequest
        spec.backup?.retention.keepLast = 10
        spec.backup?.encryption = BackupEncryptionSpec(recipients: ["\(key.recipient)"])
        spec.backup?.encryption?.identityFile = "/key"
        self.identities = [key]
        self.cluster = EtcdCluster(metadata: ObjectMeta(name: "cp"), spec: spec)
        self.cluster.metadata.uid = name
        self.cluster.status.backup.policy = BackupPolicyStatus()
        self.cluster.status.backup.policy?.isMigrating = isMigrating
        self.edit { _ in }
    }

    /// Edits the spec file.
    func edit(_ change: (inout EtcdClusterSpec) -> Void) {
        change(&self.cluster.spec)
        let note = SpecFileNote(file: "/cp.yaml", line: 1, spec: self.cluster.document["spec"])
        self.cluster.metadata.annotations[SpecFileNote.annotation] = note.text
    }

    func turn(_ files: MemoryFiles, at now: Timestamp) throws -> BackupPolicyStatus.Problem? {
        let name = self.cluster.metadata.uid
        var status = try #require(self.cluster.status.backup.policy)
        status.recordEdits(of: self.cluster.spec, isFromFile: self.cluster.hasRestrictedFieldsFromFile, host: name, at: now)
        self.cluster.status.backup.policy = status
        let result = PolicyExchange(cluster: self.cluster, identities: self.identities, key: self.key, host: name, now: now)
            .run(in: files)
        status.merge(result.policy)
        if result.isAgreed { status.isMigrating = false }
        self.cluster.status.backup.policy = status
        self.cluster = try EtcdCluster(json: self.cluster.json())
        return result.problem
    }
}

@Suite
final class SharedPolicyTests {
    private static let file = ".policy.cp.json"
    private let files = MemoryFiles()
    private let key: AgeIdentity
    private let otherKey: AgeIdentity
    private let a: PolicyHost
    private let b: PolicyHost
    private var seconds: Int64 = 1_800_000_000

    init() throws {
        self.key = try AgeIdentity.generate().identity
        self.otherKey = try AgeIdentity.generate().identity
        self.a = PolicyHost("a", self.key)
        self.b = PolicyHost("b", self.key)
    }

    @discardableResult
    private func turns(_ hosts: PolicyHost..., in files: MemoryFiles? = nil) throws -> [BackupPolicyStatus.Problem] {
        try hosts.compactMap {
            self.seconds += 1
            return try $0.turn(files ?? self.files, at: Timestamp(seconds: self.seconds))
        }
    }

    private func stored() throws -> StoredPolicy { try #require(try StoredPolicy.read(of: "cp", in: self.files).policy) }

    @Test("An edit and its revert reach every host, and an unchanged file undoes neither")
    func edits() throws {
        try self.turns(self.a, self.b)
        self.b.edit { $0.backup?.retention.keepLast = 500 }
        #expect(self.b.inForce?.retention.keepLast == 500, "a plan sees an edit that is not recorded")
        try self.turns(self.b, self.a)
        self.a.edit { $0.backup?.retention.daily = 9 }
        #expect(try self.turns(self.a, self.b, self.a) == [])
        #expect(self.a.inForce == self.b.inForce && self.a.inForce?.retention.daily == 9)
        #expect(
            self.a.cluster.policyDifferences == ["spec.backup.retention.keepLast is 500 (from b), but 10 in this host's spec"])
        #expect(self.a.cluster.effective.declared == self.a.cluster)
        self.seconds -= 3600
        self.b.edit { $0.backup?.retention.keepLast = 10 }
        try self.turns(self.b, self.a)
        #expect(self.a.cluster.policyDifferences == [])
        _ = self.files.takeCalls()
        try self.turns(self.a, self.b)
        #expect(self.files.takeCalls()[.put] ?? 0 == 0)
    }

    @Test("A replacement host inherits the policy with the identity, and only with that")
    func totalLoss() throws {
        self.a.edit {
            $0.backup?.retention.keepLast = 3
            $0.external?.hostFiles = ["/pki"]
        }
        try self.turns(self.a)
        let found = try StoredPolicy.inherit(into: self.b.cluster, from: self.files, identities: [self.key])
        #expect(found == .inherited(self.a.cluster.spec, requiredFiles: ["/pki"]))
        #expect(try StoredPolicy.inherit(into: self.b.cluster, from: self.files, identities: []) == .notAuthenticated)
        self.b.identities = []
        #expect(try self.turns(self.b) == [.notAuthenticated])
        #expect(self.b.inForce?.retention.keepLast == 10)
        self.b.identities = [self.key]
        try self.turns(self.b)
        #expect(self.b.cluster.effective.spec == self.a.cluster.spec && self.b.cluster.effective.hasTrustedHostFiles)
    }

    @Test("An upgrade keeps what any host kept, in either order", arguments: [false, true])
    func migration(isReversed: Bool) throws {
        let (x, y) = (PolicyHost("x", self.key, isMigrating: true), PolicyHost("y", self.key, isMigrating: true))
        x.edit { $0.backup?.retention.keepLast = 500 }
        y.edit {
            $0.backup?.schedule = "0 * * * *"
            $0.backup?.encryption?.recipients.append("\(self.otherKey.recipient)")
        }
        try self.turns(isReversed ? y : x, x, y, x)
        for backup in [x.inForce, y.inForce] {
            #expect(backup?.retention.keepLast == 500 && backup?.schedule != nil && backup?.encryption?.recipients.count == 2)
        }
    }

    @Test("A policy that is deleted, damaged or rolled back is repaired", arguments: ["deleted", "damaged", "older"])
    func repair(fault: String) throws {
        try self.turns(self.a)
        let older = try self.stored()
        self.a.edit { $0.backup?.retention.keepLast = 500 }
        try self.turns(self.a)
        switch fault {
        case "deleted": try self.files.remove([Self.file])
        case "damaged": self.files.edit(Self.file) { $0.removeLast(20) }
        default: try older.write(to: self.files, if: .always)
        }
        try self.turns(self.b)
        #expect(try self.turns(self.a, self.b) == [])
        #expect([self.a, self.b].allSatisfy { $0.inForce?.retention.keepLast == 500 })
    }

    @Test("A policy by an unknown key, or of another store, is not applied", arguments: [false, true])
    func foreignPolicy(hasSameKey: Bool) throws {
        try self.turns(self.a)
        var policy = try #require(BackupPolicy(text: try self.stored().text))
        policy.set(.recipients, to: "[\"\(self.otherKey.recipient)\"]", revision: .max, host: "x")
        if hasSameKey {
            policy.id = "other"
            policy.origin = "/other"
        }
        var file = StoredPolicy(of: "cp", text: policy.text)
        file.authenticate(as: [hasSameKey ? self.key : self.otherKey], to: [self.key.recipient])
        try file.write(to: self.files, if: .always)
        #expect(try self.turns(self.a) == [.notAuthenticated])
        #expect(self.a.inForce == self.a.cluster.spec.backup)
    }

    @Test("After a change of the key, only the new one changes the policy")
    func rotation() throws {
        let new = ["\(self.otherKey.recipient)"]
        try self.turns(self.a, self.b)
        self.a.identities.append(self.otherKey)
        self.a.edit { $0.backup?.encryption?.recipients = new }
        #expect(try self.turns(self.a, self.b) == [.notAuthenticated])
        #expect(self.b.inForce?.encryption?.recipients == new)
        self.b.identities = [self.otherKey]
        #expect(try self.turns(self.b) == [])
        var policy = try #require(BackupPolicy(text: try self.stored().text))
        policy.set(.keepLast, to: "1", revision: 1, host: "x")
        var file = StoredPolicy(of: "cp", text: policy.text)
        file.authenticate(as: [self.key], to: [self.otherKey.recipient])
        try file.write(to: self.files, if: .always)
        #expect(try self.turns(self.a, self.b) == [.notAuthenticated, .notAuthenticated])
    }

    @Test("Neither a client of the API nor a host without encryption changes another host's recipients")
    func recipients() throws {
        try self.turns(self.a, self.b)
        self.a.cluster.spec.backup?.encryption?.recipients.append("\(self.otherKey.recipient)")
        #expect(try self.turns(self.a, self.b) == [.notFromSpecFile])
        #expect(!self.a.cluster.effective.hasTrustedHostFiles && self.b.inForce == self.b.cluster.spec.backup)
        self.a.edit { $0.backup?.encryption?.recipients = [] }
        try self.turns(self.a, self.b)
        #expect(self.b.inForce == self.b.cluster.spec.backup)
    }

    @Test("An edit of an outdated list changes only the entries that it names")
    func lists() {
        #expect(PolicyField.recipients.value(#"["B"]"#, editedFrom: #"["A"]"#, to: #"["A","C"]"#) == #"["B","C"]"#)
        #expect(PolicyField.recipients.value(#"["A"]"#, editedFrom: #"["A","B"]"#, to: #"["B"]"#) == #"["B"]"#)
        let edited = #"[{"name":"x","maxLag":"1m"}]"#
        #expect(PolicyField.copies.value(#"[{"name":"x"}]"#, editedFrom: "null", to: edited) == edited)
    }

    @Test("The last policy applies during an outage, and edits are shared after it, also through a copy")
    func outage() throws {
        try self.turns(self.a, self.b)
        self.a.edit { $0.backup?.retention.keepLast = 500 }
        try self.turns(self.a, self.b)
        self.files.fail { _, _ in .refusal(.refused) }
        self.b.edit { $0.backup?.retention.daily = 9 }
        #expect(try self.turns(self.b) == [.notStored])
        #expect(self.b.inForce?.retention.keepLast == 500)
        #expect(try self.turns(self.b, self.a, in: MemoryFiles()) == [])
        #expect(self.a.inForce == self.b.inForce)
    }

    private func hostKey(_ name: String) -> PolicyKey? {
        PolicyKey(pem: Array("PRIVATE KEY\n\(String(repeating: name, count: 40))\n".utf8))
    }

    @Test("Upgraded hosts without an identity share the policy, also across a rotation of their key")
    func withoutIdentity() throws {
        for host in [self.a, self.b] {
            host.identities = []
            host.key = self.hostKey("old")
            host.cluster.status.backup.policy?.isMigrating = true
        }
        self.b.edit { $0.backup?.retention.keepLast = 500 }
        #expect(try self.turns(self.a, self.b, self.a) == [])
        #expect(self.a.inForce == self.b.cluster.spec.backup)
        self.a.key = self.hostKey("new")
        #expect(try self.turns(self.a, self.b) == [])
        for key in [self.a.key, self.b.key] {
            let found = try StoredPolicy.inherit(into: self.a.cluster, from: self.files, identities: [], key: key)
            #expect(found == .inherited(self.b.cluster.spec, requiredFiles: []))
        }
        self.b.edit { $0.backup?.encryption?.recipients.append("\(self.otherKey.recipient)") }
        self.a.edit { $0.backup?.retention.daily = 9 }
        #expect(try self.turns(self.b, self.a) == [.notAuthenticated])
        #expect(self.a.inForce?.encryption?.recipients == ["\(self.key.recipient)"])
        self.b.key = self.a.key
        #expect(try self.turns(self.b, self.a, self.b) == [])
        #expect(self.a.inForce?.encryption?.recipients.count == 2 && self.b.inForce?.retention.daily == 9)
    }

    @Test("A stored host MAC authenticates only its text", arguments: ["text", "other"])
    func hostSample(text: String) throws {
        let mac = "4561829f6328f9be6bf98d7c8bfcfade016c886d8f96dfa2689fb8907d6a4ee4"
        _ = try self.files.put(Self.file, Array(#"{"policy":"\#(text)","hostMacs":["\#(mac)"]}"#.utf8), if: .always)
        #expect(try self.stored().isAuthentic(for: self.hostKey("old")) == (text == "text"))
    }

    @Test("The stored sample is authentic")
    func sample() throws {
        let identities = try AgeIdentity.all(in: Array(Self.sampleKey.utf8), from: "the sample")
        _ = try self.files.put(Self.file, Array(Self.sampleFile.utf8), if: .always)
        var spec = self.a.cluster.spec
        spec.backup?.retention.keepLast = 500
        let found = try StoredPolicy.inherit(into: self.a.cluster, from: self.files, identities: identities)
        #expect(found == .inherited(spec, requiredFiles: []))
    }

    private static let sampleKey = "AGE-SECRET-KEY-1E8PPVM0PU0V8CLRLDVC9DSEQSQ65XYL5SG3S58863ZR6VPJ5RJHS630JYT"
    private static let sampleFile = #"""
        {
         "policy": "{\"id\":\"1\",\"settings\":[{\"field\":\"backup.retention.keepLast\",\"value\":\"500\",\"revision\":1}]}",
         "macs": [
          {
           "author": "age1kqtm3a8f3vv8aafzrjhl5ylx2jt2836h5s6p654f0s39h7jncazs0fg9dz",
           "reader": "age1kqtm3a8f3vv8aafzrjhl5ylx2jt2836h5s6p654f0s39h7jncazs0fg9dz",
           "mac": "aa8bb56dbe7ce68de735db3f525b379af182377e63b7d3b6e31808ebd368f0fb"
          }
         ]
        }
        """#
}
