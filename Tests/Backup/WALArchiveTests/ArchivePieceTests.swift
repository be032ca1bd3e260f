import Platform
import Testing

@testable import Backups
@testable import WALArchive

@Suite struct ArchivePieceTests {
    private static let piece = ArchivePiece(
        segment: "1.wal", number: 17, writer: "w", previous: "ab", logStart: 5, log: Array("log".utf8), timesStart: 7,
        times: Array("times\n".utf8), manifest: Array("{}\n".utf8))

    @Test func namesSortAsNumbersDo() {
        #expect(ArchivePiece.name("1.wal", 17) == "1.wal.open/0000000000000017")
        #expect(ArchivePiece.name("archive/a-0/1.wal", 0) == "archive/a-0/1.wal.open/0000000000000000")
        let names = [0, 9, 10, 999, 1_000_000].map { ArchivePiece.name("1.wal", $0) }
        #expect(names == names.sorted())
        #expect(ArchivePiece.name("1.wal", .max) == "1.wal.open/18446744073709551615")
    }

    /// Other versions read it.
    @Test func theFileIsAsItWas() {
        let head = """
            {"apiVersion":"quorate.dev/v1alpha1","kind":"ArchivePiece","segment":"1.wal","number":17,"writer":"w",\
            "previous":"ab","logStart":5,"logBytes":3,"timesStart":7,"timesBytes":6,"manifestBytes":3,\
            "sha256":"41dd453c5b9a20413e8d633ff5447214cf26051a2e88a2b17a10539009264688",\
            "checksum":"f0aa4fb7b6928f5fdf639428f2ec811b38d1978233a6ea59f7b7c6478fa0deac"}

            """
        #expect(String(decoding: Self.piece.encoded(), as: UTF8.self) == head + "logtimes\n{}\n")
    }

    @Test func whatIsWrittenIsRead() throws {
        var random = SeededRandom(seed: 1)
        func bytes(_ limit: Int) -> [UInt8] {
            (0..<Int.random(in: 0...limit, using: &random)).map { _ in UInt8.random(in: 0...255, using: &random) }
        }
        for number in 0..<100 as Range<UInt64> {
            let piece = ArchivePiece(
                segment: "1.wal", number: number, writer: "a \"b\"\n", previous: "", logStart: Int64(number) << 40,
                log: bytes(300), timesStart: 0, times: bytes(30), manifest: bytes(2))
            #expect(try ArchivePiece(decoding: piece.encoded(), of: "x") == piece)
        }
    }

    @Test func everyChangeShows() {
        let bytes = Self.piece.encoded()
        func refuses(_ bytes: [UInt8], _ what: String) {
            let error = #expect(throws: BackupError.self, "\(what)") { try ArchivePiece(decoding: bytes, of: "s3://b/x") }
            #expect(error?.code == .damaged && error?.message.hasPrefix("s3://b/x: ") == true, "\(what)")
        }
        for index in bytes.indices {
            for bit in 0..<8 {
                var changed = bytes
                changed[index] ^= 1 << bit
                refuses(changed, "bit \(bit) of byte \(index)")
            }
            refuses(Array(bytes[..<index]), "the first \(index) bytes")
        }
        refuses(bytes + [0], "a byte more")
        refuses([UInt8](repeating: 0x20, count: 1 << 17), "line of JSON")
    }

    /// A sound checksum proves nothing about who made it.
    @Test(arguments: [
        ("\"logBytes\":3", "\"logBytes\":-3"), ("\"logBytes\":3", "\"logBytes\":9223372036854775807"),
        ("\"logBytes\":3", "\"logBytes\":2"), ("\"timesBytes\":6", "\"timesBytes\":10"),
        ("\"manifestBytes\":3", "\"manifestBytes\":2"), ("\"logStart\":5", "\"logStart\":-1"),
        ("\"timesStart\":7", "\"timesStart\":9223372036854775807"), ("\"number\":17", "\"number\":-1"),
        ("\"number\":17", "\"number\":\"17\""), ("ArchivePiece", "ArchiveStart"), ("v1alpha1", "v2"),
        ("\"writer\"", "\"author\""),
    ])
    func headsThatCannotBeAreRefused(field: String, value: String) throws {
        let text = String(decoding: Self.piece.encoded(), as: UTF8.self)
        let parts = text.split(separator: ",\"checksum\":\"")
        try #require(parts.count == 2 && parts[0].contains(field))
        func sealed(_ head: String) -> [UInt8] {
            Array("\(head),\"checksum\":\"\(sha256(head.utf8))\(parts[1].dropFirst(64))".utf8)
        }
        #expect(try ArchivePiece(decoding: sealed(String(parts[0])), of: "x") == Self.piece)
        let pieces = parts[0].split(separator: field, maxSplits: 1, omittingEmptySubsequences: false)
        let error = #expect(throws: BackupError.self) {
            try ArchivePiece(decoding: sealed("\(pieces[0])\(value)\(pieces[1])"), of: "x")
        }
        #expect(error?.code == .damaged)
    }
}
