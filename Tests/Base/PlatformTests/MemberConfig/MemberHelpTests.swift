import Testing

@testable import Platform

@Suite struct MemberHelpTests {
    @Test("The help lists exactly the flags that have an effect")
    func flags() {
        let lines = MemberSettings.help.split(separator: "\n")
        let words = lines.filter { $0.hasPrefix("--") }.flatMap { line in line.split { $0 == " " || $0 == "," } }
        let listed = words.filter { $0.hasPrefix("--") }.map { String($0.dropFirst(2)) }
        var expected: Set = [MemberSetting.configurationFile.name]
        for setting in MemberSetting.all where !setting.isOnlyInFile {
            if case .used = setting.support { expected.insert(String(setting.name.trimmingPrefix("experimental-"))) }
        }
        #expect(expected.symmetricDifference(listed) == [])
        #expect(lines.filter { $0.count > 70 } == [])
    }
}
