package import Platform

/// A public X25519 key of age, written `age1…`. It can only encrypt.
package struct AgeRecipient: Sendable, Hashable, CustomStringConvertible {
    let key: [UInt8]

    /// Nil if the text is not such a key, or its checksum is wrong.
    package init?(_ text: String) {
        guard let key = Bech32.decodeKey(text, prefix: "age") else { return nil }
        self.key = key
    }

    init(key: [UInt8]) {
        self.key = key
    }

    package var description: String { Bech32.encode(self.key, prefix: "age") }

    /// The first 16 characters: enough to tell keys apart, and not enough to encrypt to this one.
    package var id: String { String(self.description.prefix(16)) }
}

/// A private X25519 key of age, written `AGE-SECRET-KEY-1…`. Printing it shows only its recipient.
package struct AgeIdentity: Sendable, CustomStringConvertible, CustomReflectable {
    /// The largest identity file, in bytes.
    static let maxFileSize = 1 << 20

    let key: [UInt8]
    package let recipient: AgeRecipient

    init(key: [UInt8]) throws(CodecError) {
        self.key = key
        self.recipient = AgeRecipient(key: try AgePrimitives.publicKey(of: key))
    }

    /// Creates a new identity, and the text of a file for it as `age-keygen` writes one.
    package static func generate() throws(CodecError) -> (identity: AgeIdentity, file: String) {
        let identity = try AgeIdentity(key: randomBytes(32))
        let secret = Bech32.encode(identity.key, prefix: "age-secret-key-").uppercased()
        return (identity, "# public key: \(identity.recipient)\n\(secret)\n")
    }

    /// Whether a text contains a private key, so that it must be neither printed nor stored. A file name such as
    /// `age-secret-key-1.txt` does not.
    package static func appears(in text: String) -> Bool {
        text.uppercased().split(separator: "AGE-SECRET-KEY-", omittingEmptySubsequences: false).dropFirst().contains { rest in
            rest.prefix(while: { $0.isLetter || $0.isNumber || $0 == "-" }).count >= 40
        }
    }

    /// Reads an identity file. Blocks.
    package static func all(inFile path: String, on disk: any Disk) throws(CodecError) -> [AgeIdentity] {
        guard !self.appears(in: path) else {
            throw CodecError(.invalidKey, "a private key was given instead of the path of an identity file")
        }
        let bytes: [UInt8]
        do throws(DiskError) {
            let file = try disk.open(path, .read)
            defer { try? file.close() }
            bytes = try file.read(at: 0, count: self.maxFileSize + 1)
        } catch {
            throw CodecError(.invalidKey, "the identity file \(path) cannot be read: \(error.reason)")
        }
        return try self.all(in: bytes, from: path)
    }

    /// Reads a file as `age-keygen` writes it: one identity on each line, and comments after `#`.
    /// - Parameter source: Where the file is from, for errors.
    package static func all(in file: [UInt8], from source: String) throws(CodecError) -> [AgeIdentity] {
        func invalid(_ what: String) -> CodecError { CodecError(.invalidKey, "\(source) \(what)") }
        guard file.count <= self.maxFileSize else { throw invalid("is too large to be an identity file") }
        if ContentFormat(of: file) == .age || file.starts(with: "-----BEGIN AGE".utf8) {
            throw invalid("is protected by a passphrase; decrypt it first with age -d")
        }
        guard let text = String(saved: file) else { throw invalid(notSavedAsUTF8) }
        var identities: [AgeIdentity] = []
        for (index, raw) in text.split(omittingEmptySubsequences: false, whereSeparator: \.isNewline).enumerated() {
            let line = String(raw.prefix { $0 != "#" }.filter { !$0.isWhitespace })
            if line.isEmpty { continue }
            guard let key = Bech32.decodeKey(line.lowercased(), prefix: "age-secret-key-") else {
                let what = AgeRecipient(line) == nil ? "something else" : "a public key"
                throw invalid("must hold identities (AGE-SECRET-KEY-1…), but line \(index + 1) is \(what)")
            }
            identities.append(try AgeIdentity(key: key))
        }
        guard !identities.isEmpty else { throw invalid("holds no identity (AGE-SECRET-KEY-1…)") }
        return identities
    }

    package var description: String { "the identity of \(self.recipient.id)" }
    package var customMirror: Mirror { Mirror(self, children: ["recipient": self.recipient]) }
}
