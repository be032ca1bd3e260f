import Backups
import Platform
import Testing

@testable import Recovery

/// When a restored state was there, as people read it.
@Suite struct TimeEvidenceTests {
    private static func at(_ second: Int64) -> Timestamp { Timestamp(seconds: 1_795_388_576 + second) }

    @Test func everyFactIsSaidOnce() {
        var proof = RestoreReport.TimeEvidence(notAfter: Self.at(0), evidence: "the WAL archive recorded it")
        #expect(proof.sentences == ["by 2026-11-22T23:02:56Z, when the WAL archive recorded it"])
        (proof.notBefore, proof.quietUntil) = (Self.at(-56), Self.at(4))
        (proof.nextAt, proof.nextEvidence, proof.undecided) = (Self.at(9), "a.wal was last written to", 12)
        #expect(
            proof.sentences == [
                "by 2026-11-22T23:02:56Z, when the WAL archive recorded it",
                "it was still the latest state at 2026-11-22T23:03:00Z, according to the WAL archive",
                "any writes between then and the target are not restored; the "
                    + "next timestamp is 2026-11-22T23:03:05Z: a.wal was last written to",
            ])
        (proof.nextAt, proof.undecided) = (nil, 1)
        #expect(proof.sentences.last == "any writes between then and the target are not restored")
    }

    @Test("A target after the end of the backups is reported as a possible loss")
    func targetAfterEnd() async throws {
        let disk = SimulatedDisk(seed: 1)
        let backups = try await ScriptedBackups(in: "/b", disk: disk, segmentBytes: 1 << 20)
        for bytes in 1...2 { try backups.put("k", bytes: bytes) }
        for (seconds, isLoss) in [(0, false), (30, true)] {
            let request = RestoreRequest(from: [backups.path], to: "/out", target: .time(backups.now + .seconds(seconds)))
            let losses = try Restore.resolve(request, disk: disk).losses
            #expect(losses.contains { $0.contains("before the target") } == isLoss, "\(losses)")
        }
    }

    @Test("A report leaves later entries in doubt only if the archive does not show the cluster idle until the target")
    func idleUntilTarget() async throws {
        let disk = SimulatedDisk(seed: 1)
        let backups = try await ScriptedBackups(in: "/b", disk: disk, segmentBytes: 1 << 20)
        try backups.put("k", bytes: 1)
        let (index, written) = (backups.index, backups.now)
        try backups.put("k", bytes: 2)
        func sentences(after seconds: Int) throws -> String {
            var request = RestoreRequest(from: [backups.path], to: "/out", target: .time(written + .seconds(seconds)))
            request.timeMarks = [TimeMark(index: index, time: written + .seconds(5))]
            return try #require(try Restore.resolve(request, disk: disk).time).sentences.joined(separator: "; ")
        }
        let (idle, unknown) = (try sentences(after: 3), try sentences(after: 8))
        #expect(idle.contains("nothing was written after it") && !idle.contains("not restored"), "\(idle)")
        #expect(unknown.contains("not restored") && !unknown.contains("nothing was written after it"), "\(unknown)")
    }
}
