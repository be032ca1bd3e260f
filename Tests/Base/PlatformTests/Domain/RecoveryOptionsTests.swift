import Platform
import Testing

@Suite struct RecoveryOptionsTests {
    @Test("Defaults add nothing to hashes, stored operations and commands")
    func defaults() {
        #expect(RecoveryOptions().fields.isEmpty && RecoveryOptions().flags.isEmpty)
        #expect(RecoveryOptions(fields: ["allowDamagedLog": "false", "token": "t"]) == RecoveryOptions())
    }

    @Test("Every option has a stable field and a flag")
    func encodings() {
        let fields = ["timeline": "a1", "allowDamagedLog": "true"]
        let options = RecoveryOptions(fields: fields)
        #expect(fields.count == Mirror(reflecting: options).children.count, "a new option belongs in this test")
        #expect(options.timeline == "a1" && options.allowsDamagedLog && options.fields == fields)
        #expect(options.flags == ["--timeline", "a1", "--allow-damaged-log"])
        #expect(options.withoutTimeline.fields == ["allowDamagedLog": "true"])
    }
}
