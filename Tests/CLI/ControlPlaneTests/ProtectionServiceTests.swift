internal import ControlPlane
internal import Platform
internal import Synchronization
internal import Testing

@Suite("Installing the service that protects a control plane")
struct ProtectionServiceTests {
    private let system = ModelHost()
    private let files = [
        ProtectionService.File("/etc/quorate/cp.agekey", [1], purpose: "identity", isSecret: true),
        ProtectionService.File("/etc/quorate/cp.yaml", [2], purpose: "spec", isSecret: false),
    ]

    private var commands: [String] { self.system.state.withLock { $0.commands } }

    @Test("A preview changes nothing")
    func preview() throws {
        #expect(try ProtectionService(files: self.files, on: self.system).steps.count == 4)
        #expect(self.system.simulated.operationCount == 0 && self.commands == ["systemctl cat quorate.service"])
    }

    @Test("Secrets stay private, and a second run neither writes a file nor restarts the service")
    func repeated() throws {
        try ProtectionService(files: self.files, on: self.system).install()
        #expect(self.commands.last == "systemctl restart quorate.service" && !self.commands.contains { $0.contains("agekey") })
        let operations = self.system.simulated.operationCount
        try ProtectionService(files: self.files, on: self.system).install()
        #expect(self.system.simulated.operationCount == operations && self.commands.last == "systemctl start quorate.service")
    }
}
