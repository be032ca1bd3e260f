import Member
import MemberCore
import Platform
import Testing

@Suite("The number of learners that a cluster may have")
struct LearnerSettingTests {
    private func learners(_ arguments: [String]) throws(MemberConfigurationError) -> Int {
        try MemberSettings(arguments: arguments, environment: [:]) { (path) throws(DiskError) in
            throw DiskError(operation: "open", path: path, code: 2, reason: "No such file or directory")
        }.configuration.maximumLearners
    }

    @Test("is one, or what the flag says by its name in 3.6 or before")
    func flag() throws {
        #expect(try self.learners([]) == 1)
        #expect(try self.learners(["--max-learners=3"]) == 3)
        #expect(try self.learners(["--experimental-max-learners", "2"]) == 2)
        #expect(throws: MemberConfigurationError.self) { try self.learners(["--max-learners=many"]) }
    }
}
