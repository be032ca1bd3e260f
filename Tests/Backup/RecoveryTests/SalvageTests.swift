import Backups
import EtcdFiles
import EtcdWire
import Mutations
import Platform
@testable import Recovery
import TestSupport
import Testing

/// Restores from a damaged database: exact without the flag, or with it, wrong only where the report says so.
@Suite struct SalvageTests {
    private static let seed = Environment.number("QUORATE_SEED").map { UInt64($0) } ?? 1
    private static let rounds = Environment.number("QUORATE_SALVAGES") ?? (isLongRun ? 3000 : 100)

    private let member: AgedMember
    private let pages: AgedMember.Pages

    init() throws {
        self.member = try AgedMember(seed: Self.seed)
        self.pages = try self.member.pages()
    }

    private static func zero(_ pages: Int..., in bytes: inout [UInt8]) {
        for page in pages where (page + 1) * AgedMember.pageSize <= bytes.count {
            bytes[page * AgedMember.pageSize..<(page + 1) * AgedMember.pageSize] = .init(
                repeating: 0, count: AgedMember.pageSize)
        }
    }

    private func disk(_ damage: (inout [UInt8]) -> Void) throws -> SimulatedDisk {
        let disk = self.member.disk.afterCrash(.everything)
        try disk.edit(AgedMember.database, damage)
        return disk
    }

    /// The leaf that has a revision.
    private func leaf(at revision: Int64) throws -> Int {
        try #require(self.pages.leaves.last { $0.revision <= revision }).page
    }

    private static func restore(
        _ sources: [String] = [AgedMember.path], on disk: SimulatedDisk, allowsLoss: Bool = false
    ) throws(RecoveryError) -> RestoreReport {
        var request = RestoreRequest(from: sources, to: "/new", bump: .by(0))
        request.allowsDamagedDatabase = allowsLoss
        return try Restore.run(request, disk: disk)
    }

    /// The keys that differ from the truth, although the report vouches for them.
    private static func uncovered(
        _ found: [[UInt8]: KeyValue], truth: [[UInt8]: KeyValue], _ report: SalvageReport?
    ) -> [String] {
        let suspects = report?.suspects.map(\.keys) ?? []
        let wrong = Set(found.keys).union(truth.keys).filter { key in
            guard found[key]?.value != truth[key]?.value || found[key]?.lease != truth[key]?.lease else { return false }
            guard let report else { return true }
            if suspects.contains(where: { $0.contains(key) }) { return false }
            // A key that is not there cannot be named, and neither can what was written after the end.
            guard let revision = truth[key]?.modRevision else { return report.endsAfter == nil }
            if let end = report.endsAfter, revision > end { return false }
            return found[key] != nil || !report.damagedRevisions.contains { $0.contains(revision) }
        }
        return wrong.map {
            "\(String(decoding: $0, as: UTF8.self)): \(found[$0]?.modRevision ?? 0), not \(truth[$0]?.modRevision ?? 0)"
        }
    }

    enum Provable: CaseIterable {
        case newerMeta, olderMeta, bothMetas, root, keyRoot, lastLeaf, loggedLeaves
    }

    @Test(arguments: Provable.allCases) func whatTheWALHasNeedsNoFlag(damage: Provable) throws {
        let logged = try self.leaf(at: self.member.firstLoggedRevision + 30)
        let disk = try self.disk { bytes in
            switch damage {
            case .newerMeta: Self.zero(self.pages.newerMeta, in: &bytes)
            case .olderMeta: Self.zero(1 - self.pages.newerMeta, in: &bytes)
            case .bothMetas: Self.zero(0, 1, in: &bytes)
            case .root: Self.zero(self.pages.root, in: &bytes)
            case .keyRoot: Self.zero(self.pages.keyRoot, in: &bytes)
            case .lastLeaf: Self.zero(self.pages.leaves[self.pages.leaves.count - 1].page, in: &bytes)
            case .loggedLeaves: Self.zero(logged, self.pages.leaves[self.pages.leaves.count - 20].page, in: &bytes)
            }
        }
        let before = try disk.contents(of: AgedMember.database)
        let report = try Self.restore(on: disk)
        let sound = try Self.restore(on: self.disk { _ in })
        #expect(report.hashKV == sound.hashKV && report.compactRevision == self.member.compactRevision)
        #expect(report.salvage == nil && report.losses.isEmpty)
        #expect(report.choices.first?.hasPrefix("\(AgedMember.database) is damaged, and was repaired without loss") == true)
        #expect(try AgedMember.keys(at: "/new", on: disk) == self.member.truth)
        #expect(try disk.contents(of: AgedMember.database) == before)
        #expect(try disk.list("/").allSatisfy { !$0.contains("salvage") })
    }

    @Test(arguments: [0.5, 1.2]) func whatABackupHasNeedsNoFlag(share: Double) throws {
        let leaf = try self.leaf(at: Int64(Double(self.member.compactRevision) * share))
        let disk = try self.disk { Self.zero(leaf, in: &$0) }
        let error = #expect(throws: RecoveryError.self) { try Self.restore(on: disk) }
        #expect(error?.file == AgedMember.database && error?.what.contains("--allow-damaged-database") == true)
        let report = try Self.restore([AgedMember.path, AgedMember.lateBackup], on: disk)
        #expect(report.salvage == nil && report.choices.first?.hasSuffix("taken from \(AgedMember.lateBackup)") == true)
        #expect(try AgedMember.keys(at: "/new", on: disk) == self.member.truth)
    }

    /// A key in it may have been deleted before the compaction, which leaves no trace.
    @Test func aBackupFromBeforeTheCompactionProvesNothing() throws {
        let leaf = try self.leaf(at: self.member.compactRevision / 2)
        let disk = try self.disk { Self.zero(leaf, in: &$0) }
        let sources = [AgedMember.path, AgedMember.earlyBackup]
        #expect(throws: RecoveryError.self) { try Self.restore(sources, on: disk) }
        let report = try #require(try Self.restore(sources, on: disk, allowsLoss: true).salvage)
        let found = try AgedMember.keys(at: "/new", on: disk)
        #expect(self.member.truth.allSatisfy { found[$0.key]?.value == $0.value.value })
        #expect(report.suspectCounts[.mayBeStale] == nil)
        #expect(Self.uncovered(found, truth: self.member.truth, report) == [])
    }

    @Test func aLostSectorInAValueIsNoRepairWithoutLoss() throws {
        let rows = self.member.truth.values.filter { $0.modRevision < self.member.compactRevision && $0.value.count > 2000 }
        let row = try #require(rows.min { $0.modRevision < $1.modRevision })
        let bytes = try self.member.disk.contents(of: AgedMember.database)
        let page = try self.leaf(at: row.modRevision) * AgedMember.pageSize
        let sector = (try #require(bytes[page...].firstRange(of: row.value)).lowerBound / 512 + 1) * 512
        let disk = try self.disk { bytes in
            bytes[sector..<sector + 512] = .init(repeating: 0, count: 512)
            Self.zero(self.pages.keyRoot, in: &bytes)
        }
        #expect(throws: RecoveryError.self) { try Self.restore(on: disk) }
        let report = try #require(try Self.restore(on: disk, allowsLoss: true).salvage)
        #expect(Self.uncovered(try AgedMember.keys(at: "/new", on: disk), truth: self.member.truth, report) == [])
    }

    /// Its older meta page and its free pages have the far higher indexes of the cluster that it was restored from.
    @Test func aRestoredDatabaseIsNotTakenForItsPredecessor() throws {
        let disk = try self.disk { _ in }
        let first = try Restore.run(RestoreRequest(from: [AgedMember.path], to: "/restored", bump: .by(0)), disk: disk)
        try disk.edit("/restored/member/snap/db") { Self.zero(self.pages.leaves[5].page, in: &$0) }
        let report = try Self.restore(["/restored"], on: disk, allowsLoss: true)
        #expect(report.index == 1 && report.revision == first.revision && report.salvage?.endsAfter == nil)
        #expect(Self.uncovered(try AgedMember.keys(at: "/new", on: disk), truth: self.member.truth, report.salvage) == [])
    }

    @Test func twoDamagedMembersRepairEachOther() throws {
        let (first, second) = (self.pages.leaves[5].page, self.pages.leaves[30].page)
        let disk = try self.disk { _ in }
        try disk.writeAndSync(try disk.contents(of: AgedMember.database), to: "/other.db")
        try disk.edit(AgedMember.database) { Self.zero(first, in: &$0) }
        try disk.edit("/other.db") { Self.zero(second, in: &$0) }
        #expect(try Self.restore([AgedMember.path, "/other.db"], on: disk).salvage == nil)
        #expect(try AgedMember.keys(at: "/new", on: disk) == self.member.truth)
    }

    @Test func anOlderBackupDoesNotSilentlyReplaceATruncatedDatabase() throws {
        let end = self.pages.leaves.map(\.page).reduce(0, max) * AgedMember.pageSize
        let disk = try self.disk { $0.removeLast($0.count - end + 100) }
        let sources = [AgedMember.database, AgedMember.earlyBackup]
        let error = #expect(throws: RecoveryError.self) { try Self.restore(sources, on: disk) }
        #expect(error?.what.contains("--allow-damaged-database") == true)
        let report = try Self.restore(sources, on: disk, allowsLoss: true)
        #expect(report.revision > self.member.firstLoggedRevision)
        #expect(Self.uncovered(try AgedMember.keys(at: "/new", on: disk), truth: self.member.committed, report.salvage) == [])
    }

    @Test func aWALWithTheWholeHistoryReplacesAnUnreadableDatabase() throws {
        let made = try Fabricated(seed: 1, steps: 40, applied: .max)
        try made.disk.edit(AgedMember.database) { $0 = .init(repeating: 0, count: $0.count) }
        #expect(throws: RecoveryError.self) { try Self.restore(on: made.disk) }
        let report = try Self.restore(on: made.disk, allowsLoss: true)
        #expect(report.hashKV == made.hashes[UInt64(made.entries.count)]?.hash)
    }

    /// The older state alone would lack the last transaction.
    @Test func anOlderStateWithoutTheWALNeedsTheFlag() throws {
        let disk = try self.disk { Self.zero(self.pages.newerMeta, in: &$0) }
        #expect(throws: RecoveryError.self) { try Self.restore([AgedMember.database], on: disk) }
        let report = try Self.restore([AgedMember.database], on: disk, allowsLoss: true)
        #expect(try AgedMember.keys(at: "/new", on: disk) == self.member.committed)
        #expect(report.salvage?.endsAfter == report.revision)
    }

    /// The lost transaction may have enabled it.
    @Test func disabledAuthenticationIsReportedIfItsPageMayBeOutOfDate() throws {
        func warns(_ source: String, without page: Int) throws -> Bool {
            let report = try Self.restore([source], on: self.disk { Self.zero(page, in: &$0) }, allowsLoss: true)
            return report.omitted.contains { $0.contains("DISABLED") }
        }
        #expect(try warns(AgedMember.database, without: self.pages.root))
        #expect(try warns(AgedMember.database, without: self.pages.newerMeta))
        #expect(try !warns(AgedMember.path, without: self.pages.root))
        #expect(try !warns(AgedMember.database, without: self.pages.leaves[5].page))
    }

    @Test func theRefusalOfAMissingWALNamesTheFlagThatAcceptsIt() throws {
        let disk = try self.disk { _ in }
        try disk.deleteTree("\(AgedMember.path)/member/wal")
        let error = #expect(throws: RecoveryError.self) { try Self.restore(on: disk) }
        #expect(error?.what.contains("WAL is not here") == true && error?.what.contains("--allow-damaged-log") == true)
        var request = RestoreRequest(from: [AgedMember.path], to: "/new")
        request.allowsDamagedLog = true
        #expect(try Restore.run(request, disk: disk).omitted.contains { $0.contains("has no WAL") })
    }

    @Test func theReportNamesTheLostRevisionsAndWhatBecameOfUsers() throws {
        let place = try #require(self.pages.leaves.firstIndex { $0.revision > self.member.compactRevision + 10 })
        let disk = try self.disk { bytes in
            for leaf in self.pages.leaves[place..<place + 5] { Self.zero(leaf.page, in: &bytes) }
        }
        let report = try Self.restore(on: disk, allowsLoss: true)
        let damaged = try #require(report.salvage?.damagedRevisions.first)
        #expect(report.salvage?.damagedRevisions.count == 1 && damaged.contains(self.pages.leaves[place].revision))
        #expect(damaged.upperBound <= self.pages.leaves[place + 5].revision && report.salvage?.lostRevisions.isEmpty == false)
        #expect(report.omitted.contains("users: all 1 are restored") && report.omitted.contains("roles: all 1 are restored"))
        #expect(report.node["salvage"]?["suspectKeys"]?[0]?["reason"] == "mayBeStale")
        var request = RestoreRequest(from: [AgedMember.path], to: "/earlier", target: .revision(report.revision - 5))
        request.allowsDamagedDatabase = true
        #expect(#expect(throws: RecoveryError.self) { try Restore.run(request, disk: disk) }?.code == .refused)
    }

    /// Damage that the format can show: pages or headers that are lost, pages in the wrong place, and an early end.
    private static func damage(_ bytes: inout [UInt8], _ pages: AgedMember.Pages, _ random: inout SeededRandom) -> String {
        let size = AgedMember.pageSize
        let pool = [[0, 1, pages.root, pages.keyRoot], pages.branches, pages.leaves.map(\.page)]
        let page = pool.randomElement(using: &random)?.randomElement(using: &random) ?? 0
        guard (page + 1) * size <= bytes.count else { return "nothing" }
        switch Int.random(in: 0..<10, using: &random) {
        case 0:
            let end = pages.leaves.map(\.page).reduce(0, max) * size * .random(in: 70..<100, using: &random) / 100
            bytes.removeLast(max(0, bytes.count - end))
            return "cut at \(end)"
        case 1, 2:
            for offset in 0..<32 { bytes[page * size + offset] = .random(in: 0...255, using: &random) }
            return "noise in \(page)"
        case 3:
            let source = Int.random(in: 2..<bytes.count / size, using: &random)
            bytes[page * size..<(page + 1) * size] = bytes[source * size..<(source + 1) * size]
            return "\(source) over \(page)"
        default:
            Self.zero(page, in: &bytes)
            return "zeros in \(page)"
        }
    }

    @Test func everyWrongKeyIsCoveredByTheReport() throws {
        var (member, pages, random) = (self.member, self.pages, SeededRandom(seed: Self.seed))
        var (exact, lossy) = (0, 0)
        for round in 0..<Self.rounds {
            if round % 50 == 49 {
                member = try AgedMember(seed: random.next())
                pages = try member.pages()
            }
            let disk = member.disk.afterCrash(.everything)
            var damage: [String] = []
            try disk.edit(AgedMember.database) { bytes in
                for _ in 0..<[1, 1, 2, 4, 12][round % 5] { damage.append(Self.damage(&bytes, pages, &random)) }
            }
            let hasLog = random.chance(0.8)
            let backups = [[], [], [AgedMember.earlyBackup], [AgedMember.lateBackup]].randomElement(using: &random) ?? []
            let sources = [hasLog ? AgedMember.path : AgedMember.database] + (hasLog ? backups : [])
            let comment: Comment = "seed \(Self.seed), round \(round), \(sources): \(damage)"
            let report: RestoreReport
            do { report = try Self.restore(sources, on: disk, allowsLoss: true) } catch {
                Issue.record(error, comment)
                continue
            }
            if report.salvage == nil { exact += 1 } else { lossy += 1 }
            #expect(try Verify.run("/new", disk: disk).isSound, comment)
            let (found, truth) = (try AgedMember.keys(at: "/new", on: disk), hasLog ? member.truth : member.committed)
            #expect(Self.uncovered(found, truth: truth, report.salvage) == [], "\(comment): \(report.losses)")
            #expect(truth.count { found[$0.key]?.value == $0.value.value } > truth.count / 3, comment)
        }
        #expect(exact > Self.rounds / 10 && lossy > Self.rounds / 10)
    }

    /// etcd starts on what is left of its own database, and has every key that the report vouches for.
    @Test(.enabled(if: !EtcdVersion.enabled.isEmpty, "no etcd is installed"), arguments: EtcdVersion.matrix)
    func etcdServesTheResult(version: EtcdVersion) async throws {
        let member = try await EtcdProcess.start(EtcdBinary.find(version))
        try await member.put((100..<400).map { ("/k/\($0)", String(repeating: "v", count: 500)) })
        let snapshot = try await member.saveSnapshot()
        member.kill()
        let file = try RealDisk().open(snapshot, .readWrite)
        let bytes = try file.read(at: 0, count: Int(try file.size()))
        let page = try #require(bytes.firstRange(of: Array("/k/250".utf8))).lowerBound / 4096
        try file.write(Array(repeating: 0, count: 4096), at: Int64(page) * 4096)
        try file.close()
        let (reborn, report) = try await Reborn.start(version, { $0.allowsDamagedDatabase = true }, from: [snapshot])
        let keys = try await reborn.etcdctl("get", "--prefix", "/k/", "--keys-only").split(separator: "\n")
        #expect((290..<300).contains(keys.count) && !keys.contains("/k/250"))
        #expect(report.salvage?.damagedRevisions == [3...3])
        try await reborn.etcdctl("put", "/k/250", "again")
    }

    /// Also damage that nothing can show, such as in a value.
    @Test func anyBytesGiveASoundResultOrARefusal() throws {
        let member = try AgedMember(seed: Self.seed, steps: 150)
        let bytes = try member.disk.contents(of: AgedMember.database)
        let marks = stride(from: 0, to: bytes.count, by: AgedMember.pageSize).flatMap { stride(from: $0, to: $0 + 96, by: 8) }
        let older = try member.disk.contents(of: AgedMember.lateBackup)
        let specimen = Specimen(bytes, older: older, marks: marks, unit: AgedMember.pageSize)
        var (random, salvaged) = (SeededRandom(seed: Self.seed), 0)
        for round in 0..<Self.rounds * 3 {
            let (disk, mutation) = (member.disk.afterCrash(.everything), Mutation.draw(specimen, &random))
            try disk.edit(AgedMember.database) { $0 = mutation.damage(specimen) }
            let comment: Comment = "seed \(Self.seed), round \(round): \(mutation)"
            do throws(RecoveryError) {
                if try Self.restore(on: disk, allowsLoss: true).salvage != nil { salvaged += 1 }
            } catch {
                #expect(error.what.hasSuffix("No key can be read in this file"), "\(comment): \(error)")
                continue
            }
            #expect(try Verify.run("/new", disk: disk).isSound, comment)
        }
        #expect(salvaged > Self.rounds / 10)
    }
}
