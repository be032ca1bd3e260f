import Platform
import Testing

struct HelperProgramTests {
    @Test func killsAProgramThatHangs() {
        #expect(throws: HelperProgram.Failure.timedOut) {
            try HelperProgram(["sleep", "3600"]).run(timeout: .milliseconds(50))
        }
    }
}
