/// A place that breaks a rule, written as compilers write it.
struct Complaint: Hashable, CustomStringConvertible {
    var path: String
    /// From 1.
    var line: Int
    var message: String

    var description: String { "\(self.path):\(self.line): \(self.message)" }
}

/// What every file is held to. Each rule but `names` and `dead` looks at one file.
enum Rules {
    static let longestFile = 600

    /// A module imports nothing from a higher layer, and only what its target names.
    /// - Parameter layers: The layer of each of our modules.
    static func layering(_ file: SourceFile, manifest: Manifest, layers: [String: String]) -> [Complaint] {
        guard file.isSwift, let module = file.module, let layer = file.layer else { return [] }
        guard let rank = Architecture.ranks[layer] else {
            return [Complaint(path: file.path, line: 1, message: "\(layer) is not a layer")]
        }
        return Self.imports(file).compactMap { imported, line in
            let message: String
            if Architecture.never.contains(where: { file.isIn($0.key) && $0.value.contains(imported) }) {
                message = "\(module) must not import \(imported)"
            } else if let other = layers[imported], Architecture.ranks[other, default: .max] > rank {
                message = "\(module) (\(layer)) imports \(imported) from the higher layer \(other)"
            } else if !Architecture.toolchain.contains(imported), !manifest.offers(imported, to: module) {
                message = "\(module) imports \(imported), which its target does not name"
            } else {
                return nil
            }
            return Complaint(path: file.path, line: line, message: message)
        }
    }

    /// Foundation is left out; its Essentials are for modules that need them. Benchmarks are no part of the program.
    static func foundation(_ file: SourceFile) -> [Complaint] {
        guard file.isSwift, file.components.first != "Benchmarks" else { return [] }
        return Self.imports(file).compactMap { found in
            if ["Foundation", "FoundationNetworking", "FoundationInternationalization", "FoundationXML"].contains(found.module)
            {
                return Complaint(path: file.path, line: found.line, message: "imports \(found.module)")
            }
            if found.module == "FoundationEssentials", let module = file.module,
                !Architecture.usesFoundation.contains(where: file.isIn)
            {
                return Complaint(path: file.path, line: found.line, message: "\(module) imports FoundationEssentials")
            }
            return nil
        }
    }

    /// Modules that are pure take no clock, randomness, input or output, and no tasks.
    static func purity(_ file: SourceFile) -> [Complaint] {
        guard file.isSwift, Architecture.pure.contains(where: file.isIn), !Architecture.impure.contains(where: file.isIn) else {
            return []
        }
        let banned: Set<String> = [
            "Foundation", "FoundationEssentials", "Glibc", "Task", "TaskGroup", "async", "await", "actor", "Date", "Clock",
            "ContinuousClock", "SuspendingClock", "SystemClock", "WallClock", "random", "shuffled", "randomElement",
            "SystemRandomNumberGenerator", "print", "Disk",
        ]
        return file.code.words.compactMap { word in
            banned.contains(word.text)
                ? Complaint(path: file.path, line: word.line, message: "\(word.text) in a pure module") : nil
        }
    }

    /// What stops a program with no word of why, or disappears from a release build, or writes where no one asked.
    static func bannedCalls(_ file: SourceFile) -> [Complaint] {
        guard file.isSwift else { return [] }
        let text = file.code
        return text.words.compactMap { word in
            let message: String?
            switch word.text {
            case "assert" where text.follows(word, "("), "assertionFailure" where text.follows(word, "("):
                message = "\(word.text) says nothing in a release build; precondition does"
            case "try" where text.follows(word, "!"): message = "try! stops with no word of why"
            case "fatalError" where text.follows(word, "()"): message = "fatalError with no message"
            case "print"
            where text.follows(word, "(") && file.module != nil && !Architecture.printing.contains(where: file.isIn):
                message = "print outside the command"
            default: message = nil
            }
            return message.map { Complaint(path: file.path, line: word.line, message: $0) }
        }
    }

    /// What the compiler is asked to take on trust says why it may.
    static func unproven(_ file: SourceFile) -> [Complaint] {
        guard file.isSwift else { return [] }
        let lines = file.lines.map { String(decoding: $0, as: UTF8.self) }
        return file.code.lines.enumerated().compactMap { index, code in
            let code = String(decoding: code, as: UTF8.self)
            guard code.contains("@unchecked Sendable") || code.contains("nonisolated(unsafe)") else { return nil }
            if lines[index].contains("//") || index > 0 && lines[index - 1].contains("//") { return nil }
            return Complaint(path: file.path, line: index + 1, message: "unchecked, and no comment says why it is safe")
        }
    }

    /// A file that is longer than this has more than one job.
    static func sizes(_ file: SourceFile) -> [Complaint] {
        let count = file.lines.count - (file.lines.last?.isEmpty == true ? 1 : 0)
        guard file.isSwift, !file.isGenerated, count > Self.longestFile else { return [] }
        return [Complaint(path: file.path, line: count, message: "\(count) lines in one file")]
    }

    /// The repository speaks of itself alone, and holds wherever it is cloned to.
    static func wording(_ file: SourceFile) -> [Complaint] {
        // Put together here so that this file does not hold them.
        var paths = ["wo" + "rk", "ro" + "ot"].map { "/" + $0 }
        // The service's sandbox hides root's home directory on the user's host.
        if file.path.contains("/ServiceConfinement") { paths.removeLast() }
        let phrases = ["iss" + "ue #", "-Oun" + "checked"]
        return file.lines.enumerated().flatMap { index, bytes -> [Complaint] in
            let line = String(decoding: bytes, as: UTF8.self)
            let found =
                paths.filter { Self.names(path: $0, in: line) } + phrases.filter { line.lowercased().contains($0.lowercased()) }
            return found.map { Complaint(path: file.path, line: index + 1, message: "\($0) has no place here") }
        }
    }

    /// Whether a line names an absolute path that begins with `path`.
    private static func names(path: String, in line: String) -> Bool {
        let (line, path) = (Array(line.utf8), Array(path.utf8))
        guard line.count >= path.count else { return false }
        return (0...(line.count - path.count)).contains { start in
            guard line[start...].starts(with: path) else { return false }
            let end = start + path.count
            let continues = start > 0 && (isWordByte(line[start - 1]) || [0x2E, 0x7D, 0x29].contains(line[start - 1]))
            return !continues && (end == line.count || !isWordByte(line[end]))
        }
    }

    /// One name means one thing: no two modules give the same name to an exported type.
    static func names(_ files: [SourceFile]) -> [Complaint] {
        var modules: [String: String] = [:]
        return files.flatMap { file -> [Complaint] in
            guard file.isSwift, let module = file.module else { return [] }
            return Self.publicTypes(file).compactMap { name, line in
                let first = modules[name] ?? module
                modules[name] = first
                guard first != module, !Architecture.sharedNames.contains(name) else { return nil }
                return Complaint(path: file.path, line: line, message: "\(first) exports a type \(name) too")
            }
        }
    }

    /// The public and package types that a file declares at its top level.
    private static func publicTypes(_ file: SourceFile) -> [(name: String, line: Int)] {
        let kinds: Set<String> = ["struct", "class", "enum", "protocol", "actor", "typealias"]
        return file.code.lines.enumerated().compactMap { index, line in
            guard let start = line.first, start != UInt8(ascii: " ") else { return nil }
            let words = line.split { !isWordByte($0) }.map { String(decoding: $0, as: UTF8.self) }
            guard let access = words.firstIndex(where: { $0 == "public" || $0 == "package" }) else { return nil }
            let rest = words[(access + 1)...].drop { ["final", "indirect", "nonisolated"].contains($0) }
            guard let kind = rest.first, kinds.contains(kind) else { return nil }
            return rest.dropFirst().first.map { ($0, index + 1) }
        }
    }

    /// The modules that a file imports.
    static func imports(_ file: SourceFile) -> [(module: String, line: Int)] {
        let kinds: Set<String> = ["struct", "class", "enum", "protocol", "func", "var", "let", "typealias"]
        return file.code.lines.enumerated().compactMap { index, line in
            let words = line.split { !isWordByte($0) }.map { String(decoding: $0, as: UTF8.self) }
            guard let keyword = words.firstIndex(of: "import") else { return nil }
            let rest = words[(keyword + 1)...].drop { kinds.contains($0) }
            return rest.first.map { ($0, index + 1) }
        }
    }
}

extension SwiftText {
    /// Whether these characters come right after a word.
    fileprivate func follows(_ word: Word, _ text: String) -> Bool {
        self.code[word.end...].starts(with: text.utf8)
    }
}
