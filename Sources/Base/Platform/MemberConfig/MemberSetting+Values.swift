/// What Go takes for a bool.
func boolean(_ text: String) -> Bool? {
    switch text {
    case "1", "t", "T", "true", "TRUE", "True": true
    case "0", "f", "F", "false", "FALSE", "False": false
    default: nil
    }
}

/// A whole number as Go reads it: also `0x10`, `0o20`, `0b1`, `020` for sixteen, and `1_000`.
func goNumber(_ text: String) -> Int64? {
    let sign = text.hasPrefix("-") ? "-" : ""
    let digits = text.hasPrefix("-") || text.hasPrefix("+") ? String(text.dropFirst()) : text
    // A second sign would be taken below.
    guard let first = digits.utf8.first, (UInt8(ascii: "0")...UInt8(ascii: "9")).contains(first) else { return nil }
    let plain = digits.lowercased().replacing("_", with: "")
    for (prefix, radix) in [("0x", 16), ("0o", 8), ("0b", 2), ("0", 8)] where plain.hasPrefix(prefix) && plain != "0" {
        let rest = plain.dropFirst(prefix.count)
        guard let next = rest.first, next != "-", next != "+" else { return nil }
        return Int64(sign + rest, radix: radix)
    }
    return Int64(sign + plain)
}

func number(_ text: String, _ range: ClosedRange<Int64>) throws(MemberSetting.Expected) -> Int64 {
    guard let value = goNumber(trimmed(text)), range.contains(value) else {
        guard range.lowerBound > .min else { throw MemberSetting.Expected(what: "a whole number") }
        let end = range.upperBound == .max ? " or more" : " to \(range.upperBound)"
        throw MemberSetting.Expected(what: "a whole number, \(range.lowerBound)\(end)")
    }
    return value
}

/// - Parameter most: What a larger number means too: nobody reaches it.
func count(_ text: String, most: Int64) throws(MemberSetting.Expected) -> Int {
    Int(min(try number(text, 0...Int64.max), most))
}

/// What stands between commas, without the blanks around it. Nothing between two is left out.
func items(_ text: String) -> [String] {
    text.split(separator: ",").map(trimmed).filter { !$0.isEmpty }
}

/// URLs with commas between, each once.
func urlList(_ text: String) throws(MemberSetting.Expected) -> [String] {
    var all: [String] = []
    for url in text.split(separator: ",", omittingEmptySubsequences: false).map(trimmed) {
        guard isURL(url) else { throw MemberSetting.Expected(what: "comma-separated URLs such as http://127.0.0.1:2379") }
        if !all.contains(url) { all.append(url) }
    }
    return all
}

private func isURL(_ text: String) -> Bool {
    let (scheme, rest) = URLParts.splitScheme(text)
    if scheme == "unix" || scheme == "unixs" { return !rest.isEmpty }
    guard scheme == "http" || scheme == "https", let url = URLParts(text) else { return false }
    return !url.isPortOnly && url.port != nil && url.path.isEmpty && !text.contains(where: \.isWhitespace)
}

func initialMembers(_ text: String) throws(MemberSetting.Expected) -> [MemberConfiguration.InitialMember] {
    var members: [MemberConfiguration.InitialMember] = []
    for part in items(text) {
        let pair = part.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false).map(trimmed)
        guard pair.count == 2, !pair[0].isEmpty, isURL(pair[1]) else {
            throw MemberSetting.Expected(what: "members such as a=http://10.0.0.1:2380,b=http://10.0.0.2:2380")
        }
        // A name that comes again has several URLs.
        if let place = members.firstIndex(where: { $0.name == pair[0] }) {
            members[place].peerURLs.append(pair[1])
        } else {
            members.append(.init(name: pair[0], peerURLs: [pair[1]]))
        }
    }
    return members
}

/// The name that a slip of the hand may have turned into `word`; nil where none is near.
package func nearestName(_ word: String, in names: [String]) -> String? {
    guard word.utf8.count <= 64 else { return nil }
    let most = max(1, min(3, word.utf8.count / 3))
    let near = names.map { (name: $0, slips: editDistance(word, $0)) }.min { $0.slips < $1.slips }
    return near.flatMap { $0.slips <= most ? $0.name : nil }
}
