internal import Testing

@Suite("Reasons of conditions and findings are typed")
struct ReasonTests {
    /// `ConditionReason` accepts literals, for the reasons that are only displayed, so the compiler would not notice a typo.
    @Test func noSourceComparesOneWithALiteral() throws {
        let sources = try SourceTree.files().filter { $0.isSwift && $0.module != nil }
        let catalogue = sources.filter { $0.path.contains("/Resources/Problems/") }
        let known = Set(
            catalogue.flatMap {
                String(decoding: $0.text, as: UTF8.self).matches(of: /"([A-Z][A-Za-z]+)"/).map { String($0.1) }
            })
        #expect(known.contains("QuorumLost") && known.contains("StoreFull"))
        for file in sources {
            for line in file.lines.map({ String(decoding: $0, as: UTF8.self) }) where line.contains("= \"") {
                let literals = line.matches(of: /reason [=!]= "(\w+)"/).map { String($0.1) }
                #expect(known.isDisjoint(with: literals), "\(file.path): use the constant in \(line)")
            }
        }
    }
}
