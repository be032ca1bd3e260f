/// A word as a POSIX shell reads it back unchanged: `/srv/etcd` stays as it is, and `/srv/my etcd` gets single quotes.
///
/// Every path, URL, key or foreign name in a printed command goes through this function, so that the command can be pasted.
/// Names that a spec has validated, such as a cluster's, never need quotes.
package func shellQuoted(_ word: String) -> String {
    let isPlain = word.utf8.allSatisfy { byte in
        switch byte {
        case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "A")...UInt8(ascii: "Z"),
            UInt8(ascii: "0")...UInt8(ascii: "9"):
            true
        default: "/._:-+@%,=".utf8.contains(byte)
        }
    }
    if isPlain, !word.isEmpty { return word }
    // On bytes, because a quote and a combining mark after it are one `Character`.
    let parts = Array(word.utf8).split(separator: UInt8(ascii: "'"), omittingEmptySubsequences: false)
    return "'\(String(decoding: Array(parts.joined(separator: #"'\''"#.utf8)), as: UTF8.self))'"
}

/// A command line for a POSIX shell, with each word quoted where it needs to be.
package func shellCommand(_ words: [String]) -> String { words.map(shellQuoted).joined(separator: " ") }
