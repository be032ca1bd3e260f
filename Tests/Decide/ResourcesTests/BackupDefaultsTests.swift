import Platform
import Resources
import Testing

@Suite struct BackupDefaultsTests {
    private static let week = Duration.seconds(7 * 86_400)

    private static func text(_ fields: String) -> [UInt8] {
        Array("apiVersion: quorate.dev/v1alpha1\nkind: EtcdCluster\nmetadata: {name: c}\nspec: {backup: {\(fields)}}\n".utf8)
    }

    private static func cluster(_ fields: String) throws -> EtcdCluster {
        let reading = Manifest.read(Self.text(fields), file: "c.yaml")
        try #require(reading.errors == [])
        var found: EtcdCluster?
        if case .cluster(let cluster)? = reading.documents.first?.resource { found = cluster }
        return try #require(found)
    }

    private static func backup(_ fields: String) throws -> BackupSpec { try #require(try Self.cluster(fields).spec.backup) }

    private static func parts(of backup: BackupSpec) -> Set<BackupPart> {
        let values: [BackupPart: Bool] = [
            .schedule: backup.schedule != nil, .archive: backup.archive != nil, .compression: backup.compression != nil,
            .verification: backup.verification != nil, .window: backup.retention.window != nil,
        ]
        return Set(values.filter(\.value).keys)
    }

    @Test("Naming a store turns every part on")
    func storeAlone() throws {
        let backup = try Self.backup("store: {s3: {bucket: etcd-backups}}")
        #expect(backup.schedule == "0 */6 * * *")
        #expect(backup.archive == ArchiveSpec())
        #expect(backup.compression == .zstd)
        #expect(backup.verification == VerificationSpec(schedule: "30 3 * * *"))
        #expect(backup.retention.window == Self.week)
    }

    @Test("Each part is turned off alone", arguments: [BackupPart.schedule, .archive, .compression, .verification, .window])
    func disable(part: BackupPart) throws {
        let rest = Self.parts(of: BackupSpec()).subtracting([part])
        #expect(rest.count == 4)
        #expect(Self.parts(of: try Self.backup("disable: [\(part.rawValue)]")) == rest)
    }

    @Test(
        "Other ways to turn a part off name the right one",
        arguments: ["archive: false", "compression: none", "schedule: off", "verification: no"])
    func otherSpellings(field: String) {
        let errors = Manifest.read(Self.text(field), file: "c.yaml").errors
        #expect(errors.count == 1)
        #expect(errors.first?.message.contains("disable: [\(field.prefix { $0 != ":" })]") == true)
    }

    @Test(
        "The default window yields only to the user's own rules for recent snapshots",
        arguments: [
            ("keepLast: 10, hourly: 0, daily: 0, weekly: 0, monthly: 0, yearly: 0", true), ("monthly: 12", true),
            ("keepLast: 8, daily: 3", true), ("keepLast: 12", true), ("hourly: 24", true), ("keepLast: 3", false),
            ("hourly: 24, daily: 7", false),
        ])
    func window(rules: String, hasWindow: Bool) throws {
        #expect(try Self.backup("retention: {\(rules)}").retention.window == (hasWindow ? Self.week : nil))
    }

    @Test("Monthly snapshots keep their WAL only if the spec asks for the WAL archive")
    func longRules() throws {
        let implied = try Self.backup("retention: {daily: 7, monthly: 12}").retention
        #expect(implied.window == Self.week && implied.walOnlyInWindow)
        let stated = try Self.backup("schedule: '@daily', archive: {}, retention: {daily: 7, monthly: 12}").retention
        #expect(stated == Retention(daily: 7, monthly: 12))
        let copied = try Self.backup("copies: [{name: far, store: {directory: {path: /far}}, retention: {yearly: 7}}]")
        #expect(copied.retention(ofCopy: "far").walOnlyInWindow && !copied.retention(ofCopy: nil).walOnlyInWindow)
    }

    @Test("The default schedule does not shorten a WAL archive that the spec asks for to a few hours")
    func archiveWithoutSchedule() throws {
        #expect(try Self.backup("archive: {}, retention: {keepLast: 3}").retention.window == Self.week)
    }

    @Test("A default is no edit of a shared policy, so it overrides no other host's setting")
    func sharedPolicy() throws {
        let values = try Self.cluster("").spec.policyValues
        #expect([PolicyField.schedule, .verification, .window, .disable].allSatisfy { values[$0] == "null" })
        #expect(try Self.cluster("").spec.setting([.disable: #"["schedule"]"#]).backup?.schedule == nil)
    }

    @Test("A plan calls disabling a part a risk, and returning to its default none")
    func risks() throws {
        let (plain, stated, off) = (
            try Self.cluster(""), try Self.cluster("archive: {}"), try Self.cluster("disable: [archive]")
        )
        #expect(ObjectDiff(from: plain, to: off).risks.map { $0.contains("no point-in-time recovery") } == [true])
        #expect(ObjectDiff(from: off, to: plain).risks == [])
        #expect(ObjectDiff(from: stated, to: plain).risks == [])
    }
}
