import TestSupport
import Testing

@testable import Platform

@Suite("The JSON of Platform")
struct PlatformGoldenTests {
    @Test("Stored and transmitted types keep their names")
    func names() throws {
        try golden(Timestamp.self, #"{"nanoseconds": 1}"#)
    }
}
