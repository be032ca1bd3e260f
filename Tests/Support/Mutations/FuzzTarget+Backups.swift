internal import Backups
internal import Codecs
internal import Platform
internal import WALArchive

/// The readers of encrypted, compressed and archived backups.
extension FuzzTarget {
    /// What each seed of ``age``, ``gzip``, ``zstd`` and ``zip`` decodes to.
    package static let seedContent = Array(String(repeating: "etcd snapshot\n", count: 8).utf8)

    /// Decodes a stream of any format. Nil if it is refused.
    package static func decodeStream(_ bytes: [UInt8]) -> [UInt8]? {
        let decoder = ContentDecoder { () throws(CodecError) in try AgeIdentity.all(in: Array(Self.identity.utf8), from: "key")
        }
        return try? Self.decode(bytes, with: decoder)
    }

    /// Extracts the only file of a zip archive. Nil if it is refused.
    package static func decodeZip(_ bytes: [UInt8]) -> [UInt8]? {
        guard let file = try? SimulatedDisk(seed: 1).open("/snapshot.zip", .create) else { return nil }
        defer { try? file.close() }
        guard (try? file.write(bytes, at: 0)) != nil, let entry = try? ZipEntry(onlyIn: file) else { return nil }
        let stored = bytes.dropFirst(Int(entry.range.lowerBound)).prefix(entry.range.count)
        return try? Self.decode(Array(stored), with: entry.decoder())
    }

    /// Whether any reader of a WAL archive's files accepts the bytes.
    package static func readArchiveFile(_ bytes: [UInt8]) -> Bool {
        let lineEnd = bytes.firstIndex(of: UInt8(ascii: "\n")).map { $0 + 1 } ?? 0
        let piece = try? ArchivePiece(
            decoding: Self.resealed(bytes[..<lineEnd], isPretty: false) + bytes[lineEnd...], of: "piece")
        let sealed = Self.resealed(bytes[...], isPretty: true)
        let manifest = try? ArchivedSegment(manifest: sealed, of: "manifest")
        let first = try? ArchivedSegment.first(inStart: sealed, of: "start")
        let marks = (try? TimeMarkText.read(bytes, of: "times").marks) ?? []
        _ = TimeMarkText.lastIndex(in: bytes)
        return piece != nil || manifest != nil || first != nil || !marks.isEmpty
    }

    /// Feeds the decoder in chunks whose size varies with the input, and stops once the output exceeds ``limit``.
    private static func decode(_ bytes: [UInt8], with decoder: any StreamDecoder) throws(CodecError) -> [UInt8] {
        let chunkSize = bytes.count / 16 + bytes.count % 61 + 1
        var rest = bytes[...]
        var output: [UInt8] = []
        repeat {
            decoder.append(Array(rest.prefix(chunkSize)))
            rest = rest.dropFirst(chunkSize)
            while output.count <= Self.limit, let more = try decoder.next(isAtEnd: rest.isEmpty) { output += more }
        } while !rest.isEmpty && output.count <= Self.limit
        return output
    }

    /// Corrects the checksum that ends a JSON object, so that damage reaches the parser behind it.
    private static func resealed(_ bytes: ArraySlice<UInt8>, isPretty: Bool) -> [UInt8] {
        Self.sealed(Array(bytes.dropLast(Self.sealed([], isPretty: isPretty).count)), isPretty: isPretty)
    }

    private static func sealed(_ body: [UInt8], isPretty: Bool) -> [UInt8] {
        let checksum = ArchiveDirectory.link(to: body)
        let seal = isPretty ? ",\n  \"checksum\": \"\(checksum)\"\n}\n" : ",\"checksum\":\"\(checksum)\"}\n"
        return body + Array(seal.utf8)
    }
}

// MARK: Seeds

extension FuzzTarget {
    static func ageSeeds() -> [[UInt8]] {
        let armored = "-----BEGIN AGE ENCRYPTED FILE-----\n\(Self.ageFile)\n-----END AGE ENCRYPTED FILE-----\n"
        return [Self.bytes(base64: Self.ageFile), Array(armored.utf8)]
    }

    static func gzipSeeds() -> [[UInt8]] { [Self.gzipFile, Self.twoMemberGzipFile].map(Self.bytes(base64:)) }

    static func zstdSeeds() throws -> [[UInt8]] { [try Encoding(compresses: true).encode(Self.seedContent)] }

    static func zipSeeds() -> [[UInt8]] { [Self.deflatedZipFile, Self.storedZip64File].map(Self.bytes(base64:)) }

    static func archiveSeeds() throws -> [[UInt8]] {
        let name = "0000000000000001-0000000000000008.wal"
        let hash = ArchiveDirectory.link(to: Self.seedContent)
        let fields = """
            {"apiVersion":"quorate.dev/v1alpha1","kind":"ArchivedSegment","name":"\(name)","cluster":"orders","clusterID":"7",\
            "afterIndex":7,"afterTerm":2,"lastIndex":9,"lastTerm":2,"openedAt":"2026-01-01T00:00:00Z",\
            "closedAt":"2026-01-01T00:01:00Z","sizeBytes":112,"sha256":"\(hash)","previous":"\(hash)"
            """
        let manifest = Self.sealed(Array(fields.utf8), isPretty: true)
        let segment = try ArchivedSegment(manifest: manifest, of: "manifest")
        let disk = SimulatedDisk(seed: 1)
        let marker = TimeMarker(try disk.open("/times", .create), end: 0)
        try marker.add(TimeMark(index: 8, time: segment.openedAt))
        try marker.add(TimeMark(index: 9, time: segment.closedAt))
        let times = try disk.contents(of: "/times")
        let piece = ArchivePiece(
            segment: name, number: 1, writer: "a", previous: hash, logStart: 0, log: Self.seedContent, timesStart: 0,
            times: times)
        var encodedPiece = piece
        encodedPiece.decodedLogSize = 4096
        return [manifest, segment.start, times, piece.encoded(), encodedPiece.encoded()]
    }

    private static func bytes(base64 text: String) -> [UInt8] {
        Base64.decode(text.utf8.filter { $0 != UInt8(ascii: "\n") }) ?? []
    }

    /// A test key in which every byte is 0x42.
    private static let identity = "AGE-SECRET-KEY-1GFPYYSJZGFPYYSJZGFPYYSJZGFPYYSJZGFPYYSJZGFPYYSJZGFPQ4EGAEX"

    /// ``gzipFile``, encrypted by `age`. It is stored because encryption is random, and a failure must be reproducible.
    private static let ageFile = """
        YWdlLWVuY3J5cHRpb24ub3JnL3YxCi0+IFgyNTUxOSA2aDRrNXV6TDZKQiszOWkx
        Nlc2WG5wZlpmWU12cnpyMk81K1VaNHJlMm5rCnZENi9Qb2xDTTF1YnVKcWQ3Uytm
        MktvRDR5b01EZ09MYVBFUFo5cWV5M1kKLS0tIFZIR0plWE16ZkRwTlA3OW9VT1Jm
        NXQ1NG1KWEZmOWM0Z3FNUHp1T204eGcKE9tauC+8CmuCpMCXa3ST30xv7YjHdlrH
        ilBx8sgRc8RkKFsKYPogisxe39Fpc+OHrC6fewPolc1olBS+R+Pk36lHGCYQ
        """
    private static let gzipFile = """
        H4sIAAAAAAACA0stSU5RKM5LLCjOyC/hSqU5DwCJnaqXcAAAAA==
        """
    private static let twoMemberGzipFile = """
        H4sIAAAAAAAEAwEOAPH/ZXRjZCBzbmFwc2hvdAoITVXRDgAAAB+LCAAAAAAAAgNLLUlOUSjOSywozsgv4UqlAQ8ApvF4L2IAAAA=
        """
    private static let deflatedZipFile = """
        UEsDBBQAAAAIAFVTnF2JnaqXEwAAAHAAAAACAAAAZGJLLUlOUSjOSywozsgv4UqlOQ8AUEsBAh4DFAAAAAgAVVOcXYmdqpcTAAAAcAAAAAIAAAAA
        AAAAAQAAAKSBAAAAAGRiUEsFBgAAAAABAAEAMAAAADMAAAAAAA==
        """
    private static let storedZip64File = """
        UEsDBC0AAAAAAFVTnF2JnaqX//////////8CABQAZGIBABAAcAAAAAAAAABwAAAAAAAAAGV0Y2Qgc25hcHNob3QKZXRjZCBzbmFwc2hvdApldGNk
        IHNuYXBzaG90CmV0Y2Qgc25hcHNob3QKZXRjZCBzbmFwc2hvdApldGNkIHNuYXBzaG90CmV0Y2Qgc25hcHNob3QKZXRjZCBzbmFwc2hvdApQSwEC
        HgMtAAAAAABVU5xdiZ2ql3AAAAD/////AgAMAAAAAAAAAAAApIEAAAAAZGIBAAgAcAAAAAAAAABQSwYGLAAAAAAAAAAeAy0AAAAAAAAAAAABAAAA
        AAAAAAEAAAAAAAAAPAAAAAAAAACkAAAAAAAAAFBLBgcAAAAA4AAAAAAAAAABAAAAUEsFBgAAAAABAAEAPAAAAP////8AAA==
        """
}
