internal import Platform

/// Takes out of texts what somebody who helps must not see: keys and values of etcd, passwords, tokens, private keys. What is
/// not known to be harmless goes.
struct Redaction: Sendable {
    /// What stands for what was taken out.
    static let mark = "[removed]"

    /// Names of the cluster's parts. In quotes they may stay.
    var names: Set<String> = []
    /// Keys of etcd that specs name. They go wherever they stand.
    private(set) var keys: [String] = []

    init() {}

    /// Fields of objects whose values are keys of etcd, or secrets, or may be.
    private static let fields: Set = [
        "beforeDelete", "prefix", "key", "keys", "rangeEnd", "value", "values", "data", "stringData", "password", "passwords",
        "token", "accessKey", "secretKey", "command", "args", "env", "managedFields",
    ]

    /// Fields of a log's lines whose text can be read by anybody, once it was looked through.
    private static let logFields: Set = [
        "level", "ts", "caller", "logger", "msg", "error", "reason", "member", "peer", "leader", "refused-by", "file", "url",
        "count", "took", "name", "cluster", "alarm", "signal", "status", "stage", "from", "to", "endpoint", "address",
        "remote", "remote-addr", "response type", "member-name", "server-name", "bucket-name", "quota-name", "tls-info",
    ]
    private static let logEndings = ["-id", "-ids", "-url", "-urls", "-dir", "-version", "-state", "-address", "-took"]
    /// What a member was started with. Keys of etcd are not among it.
    private static let commandFields: Set = ["command", "args"]
    /// Who uses etcd, and as what: `user-name`, `added-role-name`, `common-name`.
    private static let userWords = ["user", "role", "common-name"]

    /// Words after which, or after whose `=` or `:`, a secret or a key stands.
    private static let secretWords = [
        "password", "passwd", "secret", "token", "credential", "authorization", "bearer", "basic", "accesskey", "access-key",
        "access_key", "apikey", "api-key", "api_key",
    ]
    private static let options: Set = ["--prefix", "--before-delete", "--user", "--from-key", "--range-end", "--discovery"]
    /// What stands after these is a key or a value, as in `key=a`.
    private static let keyWords: Set = ["key", "value", "range_begin", "range_end", "rangeEnd"]

    // MARK: Objects

    /// Notes the keys that a document names, so that they go from all texts.
    mutating func learn(_ node: Node, _ field: String = "") {
        switch node.value {
        case .string(let text) where ["beforeDelete", "prefix"].contains(field):
            // Shorter ones are part of every word; where they are quoted or a field, they go all the same.
            let isNew = !self.keys.contains(text) && !self.names.contains(text)
            if text.utf8.count > 2, isNew { self.keys.append(text) }
            // The longest first: it may begin with another.
            self.keys.sort { ($1.utf8.count, $0) < ($0.utf8.count, $1) }
        case .sequence(let nodes): for node in nodes { self.learn(node, field) }
        case .mapping(let mapping):
            for entry in mapping.entries where !Self.isOfBucket(entry.key, mapping) { self.learn(entry.value, entry.key) }
        default: break
        }
    }

    /// Where in a bucket snapshots are is a path, and no key of etcd.
    private static func isOfBucket(_ field: String, _ mapping: Mapping) -> Bool {
        field == "prefix" && mapping["bucket"] != nil
    }

    /// An object of the API without keys and secrets.
    func object(_ node: Node) -> Node {
        switch node.value {
        case .string(let text): return .string(self.text(text))
        case .sequence(let nodes): return .sequence(nodes.map(self.object))
        case .mapping(let mapping):
            return .mapping(
                Mapping(
                    mapping.entries.map { entry in
                        if entry.key == "annotations" { return (entry.key, self.annotations(entry.value)) }
                        let isEmpty = entry.value.isNull || entry.value.string?.isEmpty == true
                        let isCount = entry.key == "keys" && entry.value.int != nil
                        if Self.fields.contains(entry.key), !isEmpty, !isCount, !Self.isOfBucket(entry.key, mapping) {
                            return (entry.key, .string(Self.mark))
                        }
                        return (self.text(entry.key), self.object(entry.value))
                    }))
        default: return node
        }
    }

    /// Others than ours may hold anything, such as the whole object as kubectl applied it.
    private func annotations(_ node: Node) -> Node {
        guard let mapping = node.mapping else { return .string(Self.mark) }
        return .mapping(
            Mapping(
                mapping.entries.map { entry in
                    let holdsSpec = ["quorate.dev/spec-file", "quorate.dev/accepted-spec"].contains(entry.key)
                    let isOurs = entry.key.split(separator: "/").first?.hasSuffix("quorate.dev") == true
                    return (entry.key, isOurs && !holdsSpec ? self.object(entry.value) : .string(Self.mark))
                }))
    }

    // MARK: Logs

    /// A member's log, in lines of JSON or of text.
    func log(_ text: String) -> String {
        // A private key may go over many lines, and may have begun before the first one that is here.
        self.withoutPEM(text, goesOn: true).split(separator: "\n").map { line in
            if line.utf8.count >= 16, line.utf8.allSatisfy(Self.isBase64) { return Self.mark + "\n" }
            guard line.hasPrefix("{"), let node = try? Node.read(json: Array(line.utf8)), let mapping = node.mapping else {
                return self.text(String(line)) + "\n"
            }
            let fields = mapping.entries.map { ($0.key, self.logValue($0.value, of: $0.key)) }
            return String(decoding: Node.mapping(Mapping(fields)).json(), as: UTF8.self) + "\n"
        }.joined()
    }

    private static func isBase64(_ byte: UInt8) -> Bool {
        switch byte {
        case UInt8(ascii: "A")...UInt8(ascii: "Z"), UInt8(ascii: "a")...UInt8(ascii: "z"): true
        case UInt8(ascii: "0")...UInt8(ascii: "9"), UInt8(ascii: "+"), UInt8(ascii: "/"), UInt8(ascii: "="): true
        default: false
        }
    }

    private func logValue(_ node: Node, of field: String) -> Node {
        let name = field.lowercased()
        if Self.commandFields.contains(field) {
            let words = node.sequence?.map { $0.string ?? Self.mark }.joined(separator: " ")
            return .string(self.text(words ?? node.string ?? Self.mark))
        }
        let isSecret = Self.fields.contains(field) || (Self.secretWords + Self.userWords).contains { name.contains($0) }
        if isSecret { return .string(Self.mark) }
        switch node.value {
        case .string(let text):
            let isKnown = Self.logFields.contains(field) || Self.logEndings.contains { field.hasSuffix($0) }
            if isKnown { return .string(self.text(text)) }
            return Self.isMeasure(text) ? node : .string(Self.mark)
        case .sequence(let nodes): return .sequence(nodes.map { self.logValue($0, of: field) })
        case .mapping(let mapping):
            return .mapping(Mapping(mapping.entries.map { ($0.key, self.logValue($0.value, of: $0.key)) }))
        default: return node
        }
    }

    /// A time, or a number with or without a unit, such as `1.5 MB` and `120.4ms`.
    private static func isMeasure(_ text: String) -> Bool {
        if Timestamp(rfc3339: text) != nil { return true }
        let unit = text.drop { $0.isNumber || $0 == "." || $0 == "-" }
        guard unit.count < text.count || text.isEmpty else { return false }
        return ["", "s", "ms", "µs", "ns", "m", "h", "B", "kB", "MB", "GB", "KiB", "MiB", "GiB"]
            .contains(unit.drop { $0 == " " }.description)
    }

    // MARK: Texts

    /// A message for people.
    func text(_ text: String) -> String {
        var text = self.withoutPEM(text)
        for key in self.keys { text = text.replacing(key, with: Self.mark) }
        return self.words(self.withoutQuoted(Self.withoutBraced(text)))
    }

    /// What programs print of their values, as etcd does of slow requests: `range {range_begin:a b; range_end:c; }`.
    private static func withoutBraced(_ text: String) -> String {
        guard text.utf8.contains(UInt8(ascii: "{")) else { return text }
        var (result, depth) = ("", 0)
        for character in text {
            if character == "}", depth > 0 {
                depth -= 1
            } else if depth > 0, result.last == "{" {
                result += self.mark
            }
            if depth == 0 { result.append(character) }
            if character == "{" { depth += 1 }
        }
        return result
    }

    /// - Parameter goesOn: Whether what has no end ends with its line; otherwise all that follows goes.
    private func withoutPEM(_ text: String, goesOn: Bool = false) -> String {
        var (rest, result) = (text[...], "")
        while let begin = rest.firstRange(of: "-----BEGIN") {
            result += rest[..<begin.lowerBound] + Self.mark
            rest = rest[begin.upperBound...]
            if let end = rest.firstRange(of: "-----END"), let last = rest[end.upperBound...].firstRange(of: "-----") {
                rest = rest[last.upperBound...]
            } else {
                guard goesOn, let line = rest.firstIndex(of: "\n") else { return result }
                rest = rest[line...]
            }
        }
        return result + rest
    }

    /// What stands in quotes is a key as often as a name: only names that are known stay.
    private func withoutQuoted(_ text: String) -> String {
        guard text.contains(where: { $0 == "\"" || $0 == "'" }) else { return text }
        var (result, quoted) = ("", "")
        var (quote, last): (Character?, Character) = (nil, " ")
        var isEscaped = false
        for character in text {
            guard let open = quote else {
                // Within a word it is an apostrophe.
                if character == "\"" || character == "'" && !last.isLetter && !last.isNumber { quote = character }
                result.append(character)
                last = character
                continue
            }
            if character == open, !isEscaped {
                result += (quoted.isEmpty || self.names.contains(quoted) ? quoted : Self.mark) + String(open)
                (quote, quoted, last) = (nil, "", open)
            } else {
                isEscaped = character == "\\" && !isEscaped
                quoted.append(character)
            }
        }
        return quote == nil ? result : result + Self.mark
    }

    /// Looks at each word, and at what stands before it.
    private func words(_ text: String) -> String {
        var (result, word) = ("", "")
        var isSecret = false
        func end() {
            guard !word.isEmpty else { return }
            let wasSecret = isSecret
            isSecret = Self.announcesSecret(word)
            result += wasSecret && !isSecret ? Self.mark : self.word(word)
            word = ""
        }
        for character in text {
            if character.isWhitespace {
                end()
                result.append(character)
            } else {
                word.append(character)
            }
        }
        end()
        return result
    }

    /// `--password`, `password:`, `Bearer`: the next word is one.
    private static func announcesSecret(_ word: String) -> Bool {
        if self.options.contains(word) { return true }
        let plain = word.lowercased()
        if plain == "bearer" || plain == "basic" { return true }
        guard word.hasPrefix("--") || word.hasSuffix(":") || word.hasSuffix("=") else { return false }
        return !word.dropLast().contains { $0 == "=" } && self.secretWords.contains { plain.contains($0) }
    }

    private func word(_ word: String) -> String {
        // Keys of Kubernetes, whatever says them.
        if word.contains("/registry/") || word.contains("/v2/keys/") { return Self.mark }
        if let place = word.firstIndex(where: { $0 == "=" || $0 == ":" }), place != word.startIndex {
            let (name, value) = (word[..<place], word[word.index(after: place)...])
            let isOption = Self.options.contains(String(name))
            let isKey = Self.keyWords.contains(String(name))
            if !value.isEmpty, isOption || isKey || Self.secretWords.contains(where: { name.lowercased().contains($0) }) {
                return word[...place] + Self.mark
            }
        }
        // user:password@host, also without a scheme; and signed requests, such as those to buckets.
        let scheme = word.firstRange(of: "://")
        let begin = scheme?.upperBound ?? word.startIndex
        if let at = word[begin...].lastIndex(of: "@"), scheme != nil || word[..<at].contains(":") {
            return "\(word[..<begin])\(Self.mark)\(Self.withoutQuery(word[at...]))"
        }
        if scheme != nil, word.contains("?") { return Self.withoutQuery(word[...]) }
        return Self.looksSecret(word) ? Self.mark : word
    }

    private static func withoutQuery(_ word: Substring) -> String {
        guard let query = word.firstIndex(of: "?") else { return String(word) }
        return word[...query] + Self.mark
    }

    /// A long run of letters of both sizes and digits: a token, or a key in base64. Hashes and ids have one size.
    private static func looksSecret(_ word: String) -> Bool {
        word.split { !($0.isASCII && ($0.isLetter || $0.isNumber || $0 == "+" || $0 == "=" || $0 == "_")) }.contains { run in
            // The name of a key for buckets has 20 capitals and digits.
            if run.utf8.count == 20, run.hasPrefix("AKIA") || run.hasPrefix("ASIA") { return true }
            return run.utf8.count >= 24 && run.contains(where: \.isUppercase) && run.contains(where: \.isLowercase)
                && run.contains(where: \.isNumber)
        }
    }
}
