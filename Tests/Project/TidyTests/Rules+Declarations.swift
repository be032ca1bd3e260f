extension Rules {
    private static let types: Set<String> = ["struct", "class", "enum", "protocol", "actor"]

    /// What a module declares is used: somebody names it, and not just to assign to it. The rule goes by names alone, so a
    /// declaration hides behind another of its name.
    static func dead(_ files: [SourceFile]) -> [Complaint] {
        let keywords = Self.types.union(["func", "var", "let", "typealias"])
        var mentions: [String: Int] = [:]
        for file in files where file.isSwift {
            let isComment = file.lines.map { $0.drop { $0 == UInt8(ascii: " ") }.starts(with: "//".utf8) }
            // With its literals: their interpolations are code.
            for word in SwiftText.words(in: file.text) where !isComment[word.line - 1] {
                let isMember = file.text[..<word.bytes.startIndex].last == UInt8(ascii: ".")
                if isMember, file.text[word.end...].starts(with: " = ".utf8) { continue }
                mentions[word.text, default: 0] += 1
            }
        }
        return files.filter { $0.module != nil }.flatMap { file in
            zip(file.code.words, file.code.words.dropFirst()).compactMap { keyword, name -> Complaint? in
                guard keywords.contains(keyword.text), mentions[name.text] == 1,
                    !Architecture.usedByLibraries.contains(name.text)
                else { return nil }
                return Complaint(path: file.path, line: name.line, message: "nobody uses \(name.text)")
            }
        }
    }

    /// The product is no library, so what other modules need is `package`.
    static func access(_ file: SourceFile) -> [Complaint] {
        guard file.isSwift, file.module != nil else { return [] }
        let modified = Self.types.union(["func", "var", "let", "typealias", "init", "static", "final", "import", "extension"])
        return zip(file.code.words, file.code.words.dropFirst()).compactMap { word, next in
            guard word.text == "public", modified.contains(next.text) else { return nil }
            return Complaint(path: file.path, line: word.line, message: "public; use package, or no modifier")
        }
    }

    /// Renaming a property of a `Codable` type changes a stored or transmitted format, so a test must pin its names.
    static func golden(_ files: [SourceFile]) -> [Complaint] {
        let tests = files.filter { $0.path.hasSuffix("GoldenTests.swift") }.map {
            String(decoding: $0.code.code, as: UTF8.self)
        }
        let pinned = Set(tests.flatMap { $0.split { !$0.isLetter && !$0.isNumber && $0 != "." } })
        return files.filter { $0.module != nil && $0.code.words.contains { $0.text == "Codable" } }.flatMap { file in
            var outer = ""
            return file.code.lines.enumerated().compactMap { index, line -> Complaint? in
                let words = line.split { !isWordByte($0) }.map { String(decoding: $0, as: UTF8.self) }
                guard let kind = words.dropLast().firstIndex(where: { Self.types.contains($0) || $0 == "extension" }) else {
                    return nil
                }
                let isNested = line.first == UInt8(ascii: " ")
                if !isNested { outer = words[kind + 1] }
                let name = isNested ? "\(outer).\(words[kind + 1])" : outer
                guard words.contains("Codable"), pinned.isDisjoint(with: ["\(name)", "\(name).self"]) else { return nil }
                return Complaint(path: file.path, line: index + 1, message: "\(name) has no JSON in a …GoldenTests.swift")
            }
        }
    }

    /// A type or function that a module exports at its top level says what it is.
    static func comments(_ file: SourceFile) -> [Complaint] {
        guard file.isSwift, file.module != nil else { return [] }
        let lines = file.lines
        return file.code.lines.enumerated().compactMap { index, line in
            guard line.first != UInt8(ascii: " ") else { return nil }
            let words = line.split { !isWordByte($0) }.map { String(decoding: $0, as: UTF8.self) }
            guard let kind = words.dropLast().firstIndex(where: { Self.types.contains($0) || $0 == "func" }),
                words[..<kind].contains(where: { $0 == "public" || $0 == "package" }), !words.contains("import"),
                lines[..<index].last(where: { $0.first != UInt8(ascii: "@") })?.starts(with: "//".utf8) != true
            else { return nil }
            return Complaint(path: file.path, line: index + 1, message: "\(words[kind + 1]) is exported without a comment")
        }
    }
}
