internal import Testing

extension Rules {
    /// The files that turn the text of another program, or of a status that an earlier version stored, into a type.
    private static let textReaders = [
        "EtcdError+Kind.swift", "KubernetesError+Status.swift", "LegacyStatus.swift", "UsageError.swift",
    ]

    /// No logic reads prose: no message is searched for words, and no reason is compared with a literal. The rule goes by the
    /// names of variables, so it finds only the usual forms.
    static func prose(_ file: SourceFile) -> [Complaint] {
        guard file.isSwift, file.module != nil, !Self.textReaders.contains(where: { file.path.hasSuffix("/\($0)") }) else {
            return []
        }
        let messages: Set<String> = ["message", "description", "why", "summary", "title", "remedy", "unblockedWhen"]
        let searches: Set<String> = ["contains", "hasPrefix", "hasSuffix", "firstRange", "ranges", "replacing"]
        let comparisons = [" == \"", " != \""]
        return zip(file.code.words, file.code.words.dropFirst()).compactMap { owner, member -> Complaint? in
            let isSearch = messages.contains(owner.text) && searches.contains(member.text)
            // A type may interpret its own reason, such as one that Kubernetes sent.
            let isCompared = messages.contains(member.text) || member.text == "reason" && owner.text != "self"
            guard isSearch || isCompared, file.text[member.bytes.startIndex - 1] == UInt8(ascii: ".") else { return nil }
            let rest = file.text[member.end...]
            guard let opening = (isSearch ? ["(\"", "(of: \""] : comparisons).first(where: { rest.starts(with: $0.utf8) })
            else {
                return nil
            }
            // Punctuation is a matter of layout, such as whether a sentence has its full stop.
            let literal = rest.dropFirst(opening.utf8.count).prefix { $0 != UInt8(ascii: "\"") && $0 != UInt8(ascii: "\\") }
            guard literal.contains(where: isWordByte) else { return nil }
            return Complaint(
                path: file.path, line: member.line, message: "logic reads \(owner.text).\(member.text) as text; give it a type")
        }
    }
}

@Suite("No logic reads prose")
struct ProseTests {
    @Test func theSourcesKeepTheRule() throws {
        let complaints = try SourceTree.files().flatMap(Rules.prose)
        #expect(complaints.isEmpty, "\n\(complaints.map(\.description).joined(separator: "\n"))")
    }

    @Test(arguments: [
        (#"if error.reason == "Refused" {}"#, false),
        (#"if failure?.reason != "Refused" {}"#, false),
        (#"if error.message.contains("not found") {}"#, false),
        (#"let at = why.firstRange(of: "because")"#, false),
        (#"if $0.summary == "Nothing to do." {}"#, false),
        (#"events.filter { $0.reason == "Refused" }"#, false),
        (#"if error.reason == .refused {}"#, true),
        (#"var isCompleted: Bool { self.reason == "Completed" }"#, true),
        (#"if message.hasSuffix(".") || $0.message == "" {}"#, true),
        (#"// error.message.contains("not found")"#, true),
        (#"if path.hasPrefix("status") {}"#, true),
    ])
    func theRuleCanFail(text: String, isGood: Bool) {
        #expect(Rules.prose(SourceFile(path: "Sources/Act/Controller/A.swift", text: text)).isEmpty == isGood)
    }
}
