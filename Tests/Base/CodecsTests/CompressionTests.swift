import Codecs
import Platform
import Testing

@Suite struct CompressionTests {
    @Test(arguments: ["zstd", "gzip"])
    func severalFramesAreOneStreamAndHalfOfOneIsRefused(tool: String) throws {
        let (tools, content) = (try Tools(), sample(50_000) + [UInt8](repeating: 0, count: 3 << 20))
        try tools.open("content", .create).write(content, at: 0)
        try tools.run("\(tool) -c content > file; \(tool) -c content >> file")
        let file = try tools.read("file")
        #expect(try decode(file, with: ContentDecoder(identities: nil)) == content + content)
        let error = #expect(throws: CodecError.self) { try decode(file.dropLast(), with: ContentDecoder(identities: nil)) }
        #expect(error == CodecError(.damaged, "its \(tool) data is truncated"))
    }

    @Test(arguments: [
        "pzstd -q -c content > file", "cat content | zstd --long=31 > file", "gzip -c content > file; truncate -s +30000 file",
    ])
    func variantsOfOtherToolsAreRead(script: String) throws {
        let (tools, content) = (try Tools(), sample(50_000))
        try tools.open("content", .create).write(content, at: 0)
        try tools.run(script)
        #expect(try decode(try tools.read("file"), with: ContentDecoder(identities: nil)) == content)
    }

    @Test(
        "A zip archive: deflated, stored, ZIP64, streamed, and with RKE's state",
        arguments: ["zip a.zip db", "zip -0 a.zip db", "zip -fz a.zip db", "zip - db | cat > a.zip", "zip a.zip x.rkestate db"])
    func zip(script: String) throws {
        let (tools, content) = (try Tools(), sample(50_000))
        try tools.open("db", .create).write(content, at: 0)
        try tools.run("echo state > x.rkestate; \(script)")
        let archive = try tools.open("a.zip")
        let entry = try ZipEntry(onlyIn: archive)
        var stored = try archive.read(at: entry.range.lowerBound, count: entry.range.count)
        #expect(try decode(stored, with: entry.decoder()) == content)
        stored[20_000] ^= 1
        #expect(throws: CodecError.self) { try decode(stored, with: entry.decoder()) }
    }

    @Test func aZipArchiveOfTwoFilesIsRefused() throws {
        let tools = try Tools()
        try tools.run("echo a > a; echo b > b; zip a.zip a b")
        #expect(throws: ZipEntry.Failure.self) { try ZipEntry(onlyIn: try tools.open("a.zip")) }
    }
}
