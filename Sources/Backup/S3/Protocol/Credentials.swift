/// What a store knows us by.
struct Credentials: Sendable, Hashable, CustomStringConvertible {
    var key: String
    var secret: String
    /// Of a session; nil for keys that last.
    var token: String?

    /// Never the secret.
    var description: String { self.key }

    /// Those of the environment's usual variables; nil where one of the two is missing.
    init?(environment: [String: String]) {
        guard let key = environment["AWS_ACCESS_KEY_ID"], !key.isEmpty,
            let secret = environment["AWS_SECRET_ACCESS_KEY"], !secret.isEmpty
        else { return nil }
        self.init(key: key, secret: secret, token: environment["AWS_SESSION_TOKEN"])
    }

    init(key: String, secret: String, token: String? = nil) {
        self.key = key
        self.secret = secret
        self.token = token?.isEmpty == true ? nil : token
    }

    /// Reads a file in the form of `~/.aws/credentials`.
    /// - Throws: ``CredentialsProblem`` with what is wrong with it, and never a word of its values.
    init(file text: String, profile: String) throws(CredentialsProblem) {
        var (isHere, isFound) = (false, false)
        var values: [String: String] = [:]
        let text = text.unicodeScalars.first == "\u{FEFF}" ? String(text.unicodeScalars.dropFirst()) : text
        for (index, line) in text.split(omittingEmptySubsequences: false, whereSeparator: \.isNewline).enumerated() {
            // As in the AWS SDK for Go, a comment may follow white space.
            let comment = [" #", " ;", "\t#", "\t;"].compactMap { line.firstRange(of: $0)?.lowerBound }.min()
            let line = Self.trimmed(line[..<(comment ?? line.endIndex)])
            guard let first = line.first, first != "#", first != ";" else { continue }
            if first == "[" {
                guard line.last == "]" else { throw CredentialsProblem("line \(index + 1): expected [PROFILE]") }
                // Some write it as the file `config` does.
                let words = line.dropFirst().dropLast().split(whereSeparator: \.isWhitespace)
                isHere =
                    words.last.map(String.init) == profile && (words.count == 1 || words.count == 2 && words[0] == "profile")
                isFound = isFound || isHere
                continue
            }
            guard let equals = line.firstIndex(of: "=") else {
                throw CredentialsProblem("line \(index + 1): expected NAME = VALUE")
            }
            guard isHere else { continue }
            var value = Self.trimmed(line[line.index(after: equals)...])
            if value.count >= 2, value.first == value.last, value.first == "\"" || value.first == "'" {
                value = value.dropFirst().dropLast()
            }
            values[Self.trimmed(line[..<equals]).lowercased()] = String(value)
        }
        guard isFound else { throw CredentialsProblem("no profile [\(profile)]; add it, or select another with AWS_PROFILE") }
        for name in ["aws_access_key_id", "aws_secret_access_key"] where values[name]?.isEmpty != false {
            throw CredentialsProblem("no \(name) in the profile [\(profile)]")
        }
        self.init(
            key: values["aws_access_key_id"] ?? "", secret: values["aws_secret_access_key"] ?? "",
            token: values["aws_session_token"])
    }

    private static func trimmed(_ text: Substring) -> Substring {
        var text = text.drop(while: \.isWhitespace)
        while text.last?.isWhitespace == true { text.removeLast() }
        return text
    }
}

/// What is wrong with a file of credentials.
struct CredentialsProblem: Error, Hashable, CustomStringConvertible {
    let description: String

    init(_ description: String) { self.description = description }
}
