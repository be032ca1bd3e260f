import Platform
import Testing

@Suite("Times as other programs print them")
struct PastedTimeTests {
    @Test(arguments: [
        "2026-11-22T14:03:00Z", "2026-11-22t14:03:00z", "2026-11-22T15:03:00.000000+0100", "2026-11-22 14:03:00 UTC",
        "2026-11-22 14:03:00 +0000 UTC", "2026-11-22 09:03:00,000-05", "2026-11-22T19:33+05:30", "20261122t140300z",
        "2026-11-22 15:03:00 +0100 CET",
    ])
    func accepted(text: String) {
        #expect(Timestamp(pasted: text) == Timestamp(seconds: 1_795_356_180))
    }

    @Test(arguments: [
        "", "2026-11-22", "2026-11-22 14:03:00", "2026-11-22 14:03:00 CET", "2026-11-22 14:03:00 UTC+1", "2026-02-30T14:03:00Z",
        "2026-11-22T14:03:00.Z", "2026-11-22T14:03:00+1", "2026-11-22T14:03:00+010", "2026-11-22T14:03:0Z",
        "9999-12-31T23:59:59Z",
    ])
    func refused(text: String) {
        #expect(Timestamp(pasted: text) == nil)
    }
}
