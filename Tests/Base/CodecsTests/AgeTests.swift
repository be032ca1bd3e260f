import Platform
import TestSupport
import Testing

@testable import Codecs

/// Runs Debian's `age`, `zstd`, `gzip` and `zip` in a directory of their own.
struct Tools {
    let directory: TemporaryDirectory

    init() throws { self.directory = try TemporaryDirectory() }

    func run(_ script: String) throws {
        let output = try Command.runAndWait(
            "/bin/bash", ["-eo", "pipefail", "-c", "cd \"$0\"; \(script)", self.directory.path])
        try #require(output.status == 0, "\(script): \(output.text)")
    }

    func open(_ name: String, _ mode: OpenMode = .read) throws -> any DiskFile {
        try RealDisk().open("\(self.directory.path)/\(name)", mode)
    }

    func read(_ name: String) throws -> [UInt8] { try self.open(name).read(at: 0, count: 16 << 20) }
}

func decode(_ file: [UInt8], with decoder: any StreamDecoder, step: Int = 10_007) throws(CodecError) -> [UInt8] {
    var content: [UInt8] = []
    for start in stride(from: 0, through: file.count, by: step) {
        decoder.append(Array(file[start...].prefix(step)))
        while let bytes = try decoder.next(isAtEnd: start + step > file.count) { content += bytes }
    }
    return content
}

func sample(_ count: Int) -> [UInt8] {
    var random = SeededRandom(seed: UInt64(count))
    return (0..<count).map { _ in UInt8(truncatingIfNeeded: random.next()) & 0x3F }
}

@Suite struct AgeTests {
    @Test("age and zstd read what we write, and we read what they write", arguments: [0, 1, 65_535, 65_536, 65_537, 131_072])
    func agreesWithTheRealPrograms(size: Int) throws {
        let (tools, content) = (try Tools(), sample(size))
        try tools.run("age-keygen -o key; age-keygen -y key > public")
        let identities = try AgeIdentity.all(in: try tools.read("key"), from: "key")
        #expect(Array("\(identities[0].recipient)\n".utf8) == (try tools.read("public")))
        let recipients = [try AgeIdentity(key: randomBytes(32)).recipient, identities[0].recipient]
        try tools.open("content", .create).write(content, at: 0)
        try tools.open("a", .create).write(try Encoding(recipients: recipients).encode(content), at: 0)
        try tools.open("az", .create).write(try Encoding(compresses: true, recipients: recipients).encode(content), at: 0)
        try tools.run("age -d -i key a | cmp - content; age -d -i key az | zstd -d | cmp - content")
        try tools.run("age -R public content > b; zstd -c content | age -R public > bz; gzip -c content | age -R public > bg")
        for name in ["b", "bz", "bg"] {
            #expect(try decode(try tools.read(name), with: ContentDecoder { identities }) == content, "\(name)")
        }
    }

    @Test func noChangeAndNoTruncationGoesUnnoticed() throws {
        let identity = try AgeIdentity(key: randomBytes(32))
        let file = try Encoding(recipients: [identity.recipient]).encode(sample(65_536 + 10))
        // All of the header, and both sides of the boundary between the chunks.
        for offset in Array(19..<300) + Array(file.count - 60..<file.count) {
            var flipped = file
            flipped[offset] ^= 1 << UInt8(offset % 8)
            for damaged in [flipped, Array(file[..<offset])] {
                let error = #expect(throws: CodecError.self) { try decode(damaged, with: ContentDecoder { [identity] }) }
                #expect(error?.code == .damaged, "at byte \(offset)")
            }
        }
    }

    @Test func aWrongIdentityIsToldWhichKeyIsNeeded() throws {
        let (right, wrong) = (try AgeIdentity(key: randomBytes(32)), try AgeIdentity(key: randomBytes(32)))
        let file = try Encoding(recipients: [right.recipient]).encode([1])
        let error = #expect(throws: CodecError.self) { try decode(file, with: ContentDecoder { [wrong] }) }
        let message = "it is encrypted for \(right.recipient.id), but the given identity is for \(wrong.recipient.id)"
        #expect(error == CodecError(.needsIdentity, message))
    }

    @Test func anIdentityFileIsReadAsPeopleSaveItAndNeverQuoted() throws {
        let identity = try AgeIdentity(key: randomBytes(32))
        let line = Bech32.encode(identity.key, prefix: "age-secret-key-").uppercased()
        let saved = try AgeIdentity.all(in: Array("\u{FEFF}# a comment\r\n\r\n  \(line) \r\n".utf8), from: "f")
        #expect(saved.map(\.recipient) == [identity.recipient])
        let latin1: [UInt8] = [0x23, 0xFC, 0x0A] + Array(line.utf8)
        #expect(try AgeIdentity.all(in: latin1, from: "f").map(\.recipient) == [identity.recipient])
        let error = #expect(throws: CodecError.self) { try AgeIdentity.all(in: Array("\n\(line)Q".utf8), from: "f") }
        #expect(error?.message == "f must hold identities (AGE-SECRET-KEY-1…), but line 2 is something else")
    }

    @Test(arguments: [7, 10_007])
    func armorIsRead(step: Int) throws {
        let (tools, content, identity) = (try Tools(), sample(70_000), try AgeIdentity(key: randomBytes(32)))
        try tools.open("content", .create).write(content, at: 0)
        try tools.run("age -a -r \(identity.recipient) content > lf; gzip -c content | age -a -r \(identity.recipient) > gz")
        try tools.run("sed 's/$/\\r/' lf > crlf")
        for name in ["lf", "gz", "crlf"] {
            let file = try tools.read(name)
            #expect(try decode(file, with: ContentDecoder { [identity] }, step: step) == content, "\(name)")
            let error = #expect(throws: CodecError.self) { try decode(file.dropLast(9), with: ContentDecoder { [identity] }) }
            #expect(error?.code == .damaged)
        }
    }

    @Test func aKeyGivenAsAPathIsNotQuoted() {
        let line = Bech32.encode(randomBytes(32), prefix: "age-secret-key-").uppercased()
        let error = #expect(throws: CodecError.self) { try AgeIdentity.all(inFile: "/etc/\(line)", on: RealDisk()) }
        #expect(error?.message == "a private key was given instead of the path of an identity file")
        #expect(!AgeIdentity.appears(in: "./age-secret-key-1.txt"))
    }

    @Test func thePlaceholderOfTheExamplesEncryptsNothing() throws {
        let zero = try #require(AgeRecipient("age1qqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqq5cu47z"))
        #expect(#expect(throws: CodecError.self) { try Encoding(recipients: [zero]).encode([1]) }?.code == .invalidKey)
    }
}
