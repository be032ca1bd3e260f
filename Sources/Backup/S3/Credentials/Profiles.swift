internal import Platform

/// The profiles of `~/.aws/config` and `~/.aws/credentials`: settings by profile name.
struct Profiles: Sendable {
    private(set) var all: [String: [String: String]] = [:]
    /// The `endpoint_url` of each service, such as `s3`, by the name of the `[services NAME]` section.
    private(set) var endpoints: [String: [String: String]] = [:]

    /// Adds the profiles of a file. Its settings replace those of files that were added before.
    /// - Throws: The number of the line that is wrong, never its contents.
    mutating func add(_ text: String) throws(CredentialsError) {
        var profile: String?
        var services: String?
        var nestedName = ""
        // A setting without a value, such as `s3 =`, owns the lines below it that are indented further.
        var nestedIndent: Int?
        for (index, whole) in text.split(omittingEmptySubsequences: false, whereSeparator: \.isNewline).enumerated() {
            // As in the AWS SDK for Go, a comment may follow white space.
            let comment = [" #", " ;", "\t#", "\t;"].compactMap { whole.firstRange(of: $0)?.lowerBound }.min()
            // Files that were joined keep their byte order marks.
            let line = trimmed(whole[..<(comment ?? whole.endIndex)].drop { $0 == "\u{FEFF}" })
            guard let first = line.first, first != "#", first != ";" else { continue }
            let indent = whole.prefix(while: \.isWhitespace).count
            if let nestedIndent, indent > nestedIndent {
                let parts = line.split(separator: "=", maxSplits: 1).map(trimmed)
                if let services, parts.count == 2, parts[0] == "endpoint_url" {
                    self.endpoints[services, default: [:]][nestedName] = Self.unquoted(parts[1])
                }
                continue
            }
            nestedIndent = nil
            if first == "[" {
                guard line.last == "]" else { throw CredentialsError("line \(index + 1): expected [PROFILE]") }
                // The config file writes `[profile NAME]`, and has other sections such as `[sso-session NAME]`.
                let words = line.dropFirst().dropLast().split(whereSeparator: \.isWhitespace)
                profile = words.count == 1 || words.count == 2 && words[0] == "profile" ? words.last.map(String.init) : nil
                services = words.count == 2 && words[0] == "services" ? String(words[1]) : nil
                if let profile { self.all[profile] = self.all[profile] ?? [:] }
                continue
            }
            guard let separator = line.firstIndex(where: { $0 == "=" || $0 == ":" }) else {
                throw CredentialsError("line \(index + 1): expected NAME = VALUE")
            }
            let value = trimmed(line[separator...].dropFirst())
            if value.isEmpty {
                nestedIndent = indent
                nestedName = trimmed(line[..<separator]).lowercased()
            }
            guard let profile, !value.isEmpty else { continue }
            self.all[profile]?[trimmed(line[..<separator]).lowercased()] = Self.unquoted(value)
        }
    }

    private static func unquoted(_ value: String) -> String {
        guard value.count >= 2, let quote = value.first, quote == "\"" || quote == "'", value.last == quote else {
            return value
        }
        let inner = value.dropFirst().dropLast()
        return inner.contains(quote) ? value : String(inner)
    }

    /// Splits the command line of `credential_process` at white space outside quotes.
    static func words(of command: String) -> [String] {
        var words: [String] = []
        var (word, quote): (String?, Character?)
        for character in command {
            if character == quote {
                quote = nil
            } else if quote == nil, character == "\"" || character == "'" {
                quote = character
                word = word ?? ""
            } else if quote == nil, character.isWhitespace {
                if let word { words.append(word) }
                word = nil
            } else {
                word = (word ?? "") + String(character)
            }
        }
        return words + (word.map { [$0] } ?? [])
    }
}
