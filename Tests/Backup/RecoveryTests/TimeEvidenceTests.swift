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
                "between 2026-11-22T23:02:00Z, when the member that proposed it had started, and "
                    + "2026-11-22T23:02:56Z, when the WAL archive recorded it",
                "nothing was written after it until 2026-11-22T23:03:00Z, according to the WAL archive",
                "12 later entries are not restored, although some may have been written before the target; the "
                    + "next timestamp is 2026-11-22T23:03:05Z: a.wal was last written to",
            ])
        (proof.nextAt, proof.undecided) = (nil, 1)
        #expect(proof.sentences.last == "1 later entry is not restored, although it may have been written before the target")
    }
}
