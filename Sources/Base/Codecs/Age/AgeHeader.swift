internal import Platform

/// The header of an age file: the file's key, wrapped once for each recipient, and a MAC.
///
/// Format: age v1, https://c2sp.org/age. A further stanza, which age ignores, lists the ``AgeRecipient/id`` of each recipient,
/// so that an error can name the key that is needed.
package struct AgeHeader: Sendable {
    private struct Stanza {
        var arguments: [String]
        var body: [UInt8] = []
    }

    /// The largest header that is read, in bytes: room for over 500 recipients.
    static let maxSize = 1 << 16
    private static let version = "age-encryption.org/v1"
    private static let wrapType = "X25519"
    private static let idsType = "quorate.dev/recipients"
    private static let columns = 64
    private static let zeroNonce = [UInt8](repeating: 0, count: 12)

    private var stanzas: [Stanza] = []
    /// The bytes that the MAC covers.
    private var signed: [UInt8] = []
    private var mac: [UInt8] = []

    /// The IDs of the recipients of an encrypted file that Quorate wrote; empty for any other file. They are not authenticated.
    package static func recipientIDs(of file: ArraySlice<UInt8>) -> [String] {
        (try? AgeHeader(parsing: file))?.recipientIDs ?? []
    }

    private var recipientIDs: [String] {
        self.stanzas.filter { $0.arguments[0] == Self.idsType }.flatMap { $0.arguments.dropFirst() }
    }

    var bytes: [UInt8] { self.signed + Array(" \(Self.base64(self.mac))\n".utf8) }

    init(fileKey: [UInt8], recipients: [AgeRecipient]) throws(CodecError) {
        for recipient in recipients {
            let ephemeral = randomBytes(32)
            let share = try AgePrimitives.publicKey(of: ephemeral)
            guard let secret = AgePrimitives.sharedSecret(ephemeral, recipient.key) else {
                throw CodecError(.invalidKey, "\(recipient) is not a usable public key; make one with age-keygen")
            }
            var stanza = Stanza(arguments: [Self.wrapType, Self.base64(share)])
            let key = Self.wrapKey(secret, share, recipient)
            try AgePrimitives.seal(fileKey[...], key: key, nonce: Self.zeroNonce, into: &stanza.body)
            self.stanzas.append(stanza)
        }
        self.stanzas.append(Stanza(arguments: [Self.idsType] + recipients.map(\.id)))
        // Each of these bodies fits on one line.
        let lines = self.stanzas.map { "-> \($0.arguments.joined(separator: " "))\n\(Self.base64($0.body))\n" }
        self.signed = Array("\(Self.version)\n\(lines.joined())---".utf8)
        self.mac = self.expectedMAC(fileKey)
    }

    /// Nil if the bytes end before the header does.
    init?(parsing file: ArraySlice<UInt8>) throws(CodecError) {
        let damaged = CodecError(.damaged, "its age header is damaged")
        var rest = file.prefix(Self.maxSize)
        func line() -> ArraySlice<UInt8>? {
            guard let end = rest.firstIndex(of: UInt8(ascii: "\n")) else { return nil }
            defer { rest = rest[(end + 1)...] }
            return rest[..<end]
        }
        func isVisible(_ byte: UInt8) -> Bool { byte > 32 && byte < 127 }
        guard let first = line() else { return nil }
        guard first.elementsEqual(Self.version.utf8) else { throw CodecError(.damaged, "it is not in version 1 of age") }
        while let head = line() {
            if head.starts(with: "--- ".utf8) {
                guard let mac = Self.canonical(head.dropFirst(4)), mac.count == 32 else { throw damaged }
                self.signed = Array(file[..<(head.startIndex + 3)])
                self.mac = mac
                return
            }
            let arguments = head.dropFirst(3).split(separator: UInt8(ascii: " "), omittingEmptySubsequences: false)
            guard head.starts(with: "-> ".utf8), arguments.allSatisfy({ !$0.isEmpty && $0.allSatisfy(isVisible) })
            else { throw damaged }
            var stanza = Stanza(arguments: arguments.map { String(decoding: $0, as: UTF8.self) })
            // A body ends with its first line that is not full.
            while true {
                guard let text = line() else { return nil }
                guard text.count <= Self.columns, let bytes = Self.canonical(text) else { throw damaged }
                stanza.body += bytes
                if text.count < Self.columns { break }
            }
            self.stanzas.append(stanza)
        }
        return nil
    }

    /// Unwraps the file's key with the first identity that fits, and checks the MAC.
    func fileKey(_ identities: ContentDecoder.Identities) throws(CodecError) -> [UInt8] {
        let ids = self.recipientIDs
        let encrypted = ids.isEmpty ? "it is encrypted with age" : "it is encrypted for \(ids.joined(separator: " and "))"
        let tried: [AgeIdentity]
        do { tried = try identities() } catch { throw CodecError(.needsIdentity, "\(encrypted), and \(error)") }
        for stanza in self.stanzas where stanza.arguments[0] == Self.wrapType {
            guard stanza.arguments.count == 2, let share = Self.canonical(Array(stanza.arguments[1].utf8)[...]),
                share.count == 32, stanza.body.count == 32
            else { throw CodecError(.damaged, "its age header is damaged") }
            for identity in tried {
                guard let secret = AgePrimitives.sharedSecret(identity.key, share) else {
                    throw CodecError(.damaged, "its age header is damaged")
                }
                let key = Self.wrapKey(secret, share, identity.recipient)
                guard let fileKey = AgePrimitives.open(stanza.body[...], key: key, nonce: Self.zeroNonce) else { continue }
                // Compared in constant time.
                guard zip(self.expectedMAC(fileKey), self.mac).reduce(0, { $0 | ($1.0 ^ $1.1) }) == 0 else {
                    throw CodecError(.damaged, "its age header was changed")
                }
                return fileKey
            }
        }
        let given = tried.map(\.recipient.id)
        guard !given.contains(where: ids.contains) else { throw CodecError(.damaged, "its age header was changed") }
        let mismatch = given.isEmpty ? "no identity was given" : "the given identity is for \(given.joined(separator: " and "))"
        throw CodecError(.needsIdentity, "\(encrypted), but \(mismatch)")
    }

    private func expectedMAC(_ fileKey: [UInt8]) -> [UInt8] {
        AgePrimitives.authenticate(self.signed, key: AgePrimitives.deriveKey(fileKey, salt: [], info: "header"))
    }

    private static func wrapKey(_ secret: [UInt8], _ share: [UInt8], _ recipient: AgeRecipient) -> [UInt8] {
        AgePrimitives.deriveKey(secret, salt: share + recipient.key, info: "\(self.version)/\(self.wrapType)")
    }

    private static func base64(_ bytes: [UInt8]) -> String { Base64.encode(bytes).filter { $0 != "=" } }

    /// Decodes base64, which age requires to have neither padding nor stray bits.
    private static func canonical(_ text: ArraySlice<UInt8>) -> [UInt8]? {
        Base64.decode(text).flatMap { self.base64($0).utf8.elementsEqual(text) ? $0 : nil }
    }
}
