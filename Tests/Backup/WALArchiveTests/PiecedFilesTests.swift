import Platform
import Synchronization
import Testing

@testable import Backups
@testable import FakeBackupStore
@testable import WALArchive

@Suite struct PiecedFilesTests {
    private let store = MemoryFiles()
    private let segment = "archive/1-0/1.wal"

    /// Three pieces: 6 bytes of the segment, 3 of its time marks.
    private func three() throws -> PieceWriter {
        var writer = PieceWriter(self.store, self.segment)
        try writer.put([1, 2, 3], times: [10])
        try writer.put([4, 5])
        try writer.put([6], times: [11, 12])
        return writer
    }

    private func fails(_ code: BackupError.Code, _ work: () throws -> Void) {
        let error = #expect(throws: BackupError.self) { try work() }
        #expect(error?.code == code, "\(String(describing: error))")
    }

    @Test func piecesLookLikeFiles() throws {
        let writer = try self.three()
        try self.store.put("archive/1-0/0.wal", [0], if: .absent)
        try self.store.put("archive/1-0/1.wal.x", [0], if: .absent)
        try self.store.put("x.snapshot", [0], if: .absent)
        let files = PiecedFiles(self.store)
        let whole = try files.list("archive/1-0/")
        #expect(
            whole.map(\.name) == ["archive/1-0/0.wal", self.segment] + writer.names + [writer.timesName, "\(self.segment).x"])
        let (log, times) = (try #require(try files.stat(self.segment)), try #require(try files.stat(writer.timesName)))
        #expect(whole.contains(log) && whole.contains(times))
        #expect(log.size == 6 && times.size == 3 && !log.tag.isEmpty)
        #expect(try files.list("").map(\.name) == whole.map(\.name) + ["x.snapshot"])
        #expect(
            try files.entries("archive/1-0/").map(\.name)
                == ["archive/1-0/0.wal", self.segment, "\(self.segment).open/", writer.timesName, "\(self.segment).x"])
        #expect(try files.entries("archive/1-0/").contains(log))
        #expect(try files.entries("archive/").map(\.name) == ["archive/1-0/"])

        #expect(try files.read(self.segment, at: 0, count: 100) == [1, 2, 3, 4, 5, 6])
        #expect(try files.read(writer.timesName, at: 1, count: 1) == [11])
        #expect(try files.read(log, at: 2, count: 3) == [3, 4, 5])
        #expect(try files.read(log, at: 6, count: 3) == [] && files.read(log, at: 0, count: 0) == [])
        #expect(try files.read(writer.names[0], at: 0, count: 1) == [UInt8(ascii: "{")])
        #expect(try files.stat("archive/1-0/2.wal") == nil && files.stat("archive/1-0/0.wal.times") == nil)
        self.fails(.notFound) { _ = try files.read("archive/1-0/2.wal", at: 0, count: 1) }
    }

    @Test func anyPrefixIsListed() throws {
        _ = try self.three()
        let all = try PiecedFiles(self.store).list("")
        #expect(all.count == 5)
        for file in all {
            for count in 0...file.name.utf8.count {
                let prefix = String(file.name.prefix(count))
                let expected = all.filter { $0.name.hasPrefix(prefix) }
                #expect(try PiecedFiles(self.store).list(prefix) == expected, "\(prefix)")
            }
        }
    }

    @Test func aTagChangesWithTheBytes() throws {
        var writer = try self.three()
        let files = PiecedFiles(self.store)
        func look() throws -> [BackupFile] { try [self.segment, writer.timesName].compactMap { try files.stat($0) } }
        let first = try look()
        #expect(try look() == first)
        try writer.put([], times: [13])
        let second = try look()
        #expect(second[0] == first[0] && second[1].tag != first[1].tag && second[1].size == 4)
        try writer.put([7])
        let third = try look()
        #expect(third[0].tag != second[0].tag && third[0].size == 7 && third[1] == second[1])
        // What was found before is read as it was.
        #expect(try files.read(first[0], at: 4, count: 9) == [5, 6] && files.read(third[0], at: 4, count: 9) == [5, 6, 7])
        #expect(try PiecedFiles(self.store).read(first[1], at: 0, count: 9) == [10, 11, 12])
    }

    @Test func eachPieceIsReadOnce() throws {
        var writer = try self.three()
        let files = PiecedFiles(self.store)
        _ = self.store.takeCalls()
        let found = try files.list("archive/")
        #expect(self.store.takeCalls() == [.list: 1, .read: 3])
        #expect(try files.list("archive/") == found)
        #expect(self.store.takeCalls() == [.list: 1])
        let log = try #require(found.first { $0.name == self.segment })
        #expect(try files.read(log, at: 0, count: 6) == [1, 2, 3, 4, 5, 6])
        #expect(self.store.takeCalls() == [:])
        try writer.put([7])
        _ = self.store.takeCalls()
        #expect(try files.stat(self.segment)?.size == 7)
        #expect(self.store.takeCalls() == [.stat: 1, .list: 1, .read: 1])
        #expect(try files.pieces(of: self.segment)?.log.count == 7)
        #expect(self.store.takeCalls() == [.list: 1])
    }

    @Test func nothingElseCostsMore() throws {
        let writer = try self.three()
        try writer.putWhole()
        try self.store.put("x.snapshot", [0], if: .absent)
        let files = PiecedFiles(self.store)
        _ = self.store.takeCalls()
        // The pieces are there for a while after the segment.
        #expect(try files.list("") == self.store.list(""))
        #expect(self.store.takeCalls() == [.list: 2])
        #expect(try files.entries("archive/1-0/") == self.store.entries("archive/1-0/"))
        #expect(self.store.takeCalls() == [.list: 2])
        #expect(try files.stat(self.segment) != nil && files.stat("x.snapshot") != nil && files.stat("y.snapshot") == nil)
        #expect(self.store.takeCalls() == [.stat: 3])
        #expect(try files.read(self.segment, at: 0, count: 9).count == 6)
        #expect(self.store.takeCalls() == [.read: 1])
    }

    @Test func bytesOfOneSegmentAreKept() throws {
        let first = try self.three()
        var second = PieceWriter(self.store, "archive/2-0/1.wal")
        try second.put([21, 22])
        let files = PiecedFiles(self.store)
        let found = try files.list("archive/")
        let logs = try [first.segment, second.segment].map { name in try #require(found.first { $0.name == name }) }
        _ = self.store.takeCalls()
        // Sizes of both are known.
        #expect(try files.list("archive/") == found)
        #expect(self.store.takeCalls() == [.list: 1])
        for _ in 0..<3 { #expect(try files.read(logs[0], at: 5, count: 9) == [6]) }
        #expect(self.store.takeCalls() == [.list: 1, .read: 3])
        // A segment that grows takes nothing from who reads another.
        try second.put([23])
        #expect(try files.stat(second.segment)?.size == 3)
        _ = self.store.takeCalls()
        #expect(try files.read(logs[0], at: 0, count: 2) == [1, 2])
        #expect(self.store.takeCalls() == [:])
        #expect(try files.read(logs[1], at: 0, count: 9) == [21, 22])
        #expect(try files.read(second.segment, at: 0, count: 9) == [21, 22, 23])
    }

    // MARK: What the pieces hold

    @Test func piecesHoldASegment() throws {
        var writer = try self.three()
        let files = PiecedFiles(self.store)
        let open = try #require(try files.pieces(of: self.segment))
        #expect(open.next == 3 && open.log == writer.log && open.times == writer.times && open.manifest.isEmpty)
        #expect(try open.writer == "w" && open.head == sha256(self.store.read(writer.names[2], at: 0, count: 1 << 20)))
        try writer.put([7], manifest: [99])
        #expect(try files.pieces(of: self.segment)?.manifest == [99])
        // Nothing follows the piece that closes it.
        try writer.put([8])
        let closed = try #require(try files.pieces(of: self.segment))
        #expect(closed.next == 4 && closed.log == [1, 2, 3, 4, 5, 6, 7] && closed.manifest == [99])
        #expect(try files.stat(self.segment)?.size == 7)
        #expect(try files.pieces(of: "archive/1-0/2.wal") == nil)
    }

    @Test func aSegmentEndsBeforeWhatIsMissingOrDamaged() throws {
        var writer = try self.three()
        try writer.put([7])
        let known = PiecedFiles(self.store)
        #expect(try known.stat(self.segment)?.size == 7)
        self.store.edit(writer.names[2]) { $0[$0.count - 1] ^= 1 }
        let files = PiecedFiles(self.store)
        _ = self.store.takeCalls()
        #expect(try files.list("archive/").first { $0.name == self.segment }?.size == 5)
        // It may have been damaged on its way: once more.
        #expect(self.store.takeCalls() == [.list: 1, .read: 4])
        #expect(try files.list("archive/").first { $0.name == self.segment }?.size == 5)
        #expect(self.store.takeCalls() == [.list: 1])
        #expect(try files.pieces(of: self.segment)?.next == 2)
        self.store.edit(writer.names[2]) { $0[$0.count - 1] ^= 1 }
        #expect(try files.pieces(of: self.segment)?.next == 4)
        #expect(try files.stat(self.segment)?.size == 7)

        try self.store.remove([writer.names[1]])
        for files in [known, files, PiecedFiles(self.store)] {
            #expect(try files.stat(self.segment)?.size == 3 && files.pieces(of: self.segment)?.next == 1)
        }
        try self.store.remove([writer.names[0]])
        for files in [known, files, PiecedFiles(self.store)] {
            #expect(try files.stat(self.segment) == nil && files.pieces(of: self.segment) == nil)
        }
    }

    @Test func aPieceOfAnotherChainDoesNotFollow() throws {
        let writer = try self.three()
        let last = try ArchivePiece(decoding: self.store.read(writer.names[2], at: 0, count: 1 << 20), of: "")
        let changes: [(inout ArchivePiece) -> Void] = [
            { $0.previous = sha256([]) }, { $0.logStart = 4 }, { $0.timesStart = 0 }, { $0.number = 3 },
            { $0.segment = "2.wal" },
        ]
        for (index, change) in changes.enumerated() {
            var piece = last
            change(&piece)
            try self.store.put(writer.names[2], piece.encoded(), if: .always)
            #expect(try PiecedFiles(self.store).pieces(of: self.segment)?.next == 2, "change \(index)")
        }
        try self.store.put(writer.names[2], last.encoded(), if: .always)
        #expect(try PiecedFiles(self.store).pieces(of: self.segment)?.next == 3)
    }

    // MARK: Faults, and changes in between

    @Test func aStoreThatFailsIsNoEndOfASegment() throws {
        let writer = try self.three()
        let files = PiecedFiles(self.store)
        let last = writer.names[2]
        self.store.fail { operation, name in operation == .read && name == last ? .refusal(.unavailable) : nil }
        self.fails(.unavailable) { _ = try files.list("") }
        self.fails(.unavailable) { _ = try files.stat(self.segment) }
        self.fails(.unavailable) { _ = try files.read(self.segment, at: 0, count: 1) }
        self.fails(.unavailable) { _ = try files.pieces(of: self.segment) }
        self.store.fail(nil)
        _ = self.store.takeCalls()
        #expect(try files.list("archive/").count == 5)
        // The others had come.
        #expect(self.store.takeCalls() == [.list: 1, .read: 1])
    }

    @Test func aClosingInBetweenLeadsToTheFile() throws {
        let asks: [@Sendable (PiecedFiles, String) throws -> Int64?] = [
            { files, name in try files.stat(name)?.size },
            { files, name in try files.list("archive/").first { $0.name == name }?.size },
            { files, name in try files.entries("archive/1-0/").first { $0.name == name }?.size },
            { files, name in Int64(try files.read(name, at: 0, count: 100).count) },
        ]
        for (index, ask) in asks.enumerated() {
            try self.store.remove(self.store.list("").map(\.name))
            let writer = try self.three()
            let isClosed = Mutex(false)
            let store = self.store
            // One who reads the second piece finds that all are gone.
            store.fail { operation, name in
                guard operation == .read, name == writer.names[1] else { return nil }
                let isFirst = isClosed.withLock { isClosed in
                    defer { isClosed = true }
                    return !isClosed
                }
                if isFirst {
                    try? writer.putWhole()
                    try? store.remove(writer.names)
                }
                return nil
            }
            #expect(try ask(PiecedFiles(store), self.segment) == 6, "question \(index)")
            #expect(isClosed.withLock { $0 })
            store.fail(nil)
        }
    }

    @Test func whoReadsAnOldSegmentGetsItsBytesOrAnError() throws {
        let writer = try self.three()
        let files = PiecedFiles(self.store)
        let found = try #require(try files.stat(self.segment))
        try writer.putWhole()
        let whole = try #require(try files.stat(self.segment))
        #expect(try whole == self.store.stat(self.segment) && whole.tag != found.tag)
        // The pieces are still there, for those too who have read none.
        #expect(try PiecedFiles(self.store).read(found, at: 1, count: 2) == [2, 3])
        try self.store.remove(writer.names)
        #expect(try files.read(found, at: 1, count: 2) == [2, 3])
        self.fails(.conflict) { _ = try PiecedFiles(self.store).read(found, at: 1, count: 2) }
        #expect(try PiecedFiles(self.store).read(whole, at: 1, count: 2) == [2, 3])
    }

    @Test func piecesAreReadAtTheSameTime() throws {
        var writer = PieceWriter(self.store, self.segment)
        for number in 0..<50 as Range<UInt8> { try writer.put([number, number], times: [number]) }
        let files = PiecedFiles(self.store, readsAtOnce: 8)
        _ = self.store.takeCalls()
        #expect(try files.pieces(of: self.segment)?.log == writer.log)
        #expect(self.store.takeCalls() == [.list: 1, .read: 50])
        let last = writer.names[20]
        self.store.fail { operation, name in operation == .read && name == last ? .refusal(.denied) : nil }
        self.fails(.denied) { _ = try PiecedFiles(self.store, readsAtOnce: 8).stat(self.segment) }
    }

    /// Segments grow, are closed and lose their pieces, while others read what they once found.
    @Test(arguments: 0..<12 as Range<UInt64>) func readersNeverGetOtherBytes(seed: UInt64) throws {
        var random = SeededRandom(seed: seed)
        func bytes(_ limit: Int) -> [UInt8] {
            (0..<Int.random(in: 0...limit, using: &random)).map { _ in UInt8.random(in: 0...255, using: &random) }
        }
        let store = MemoryFiles()
        var writers = [PieceWriter(store, "archive/1-0/1.wal"), PieceWriter(store, "archive/2-0/1.wal")]
        var found: [(segment: String, file: BackupFile, bytes: [UInt8])] = []
        var files = PiecedFiles(store)
        for _ in 0..<150 {
            let chosen = Int.random(in: 0..<writers.count, using: &random)
            let writer = writers[chosen]
            switch Int.random(in: 0..<40, using: &random) {
            case 0: files = PiecedFiles(store)
            case 1:
                try writer.putWhole()
                let number = Int.random(in: 2...1 << 40, using: &random)
                writers[chosen] = PieceWriter(store, "archive/\(chosen + 1)-0/\(number).wal")
                if Bool.random(using: &random) { try store.remove(writer.names) }
            case 2..<15: try writers[chosen].put(bytes(40), times: bytes(5))
            case 15..<25:
                for (name, bytes) in [(writer.segment, writer.log), (writer.timesName, writer.times)] {
                    let file = try files.stat(name)
                    #expect(file?.size == (writer.names.isEmpty ? nil : Int64(bytes.count)))
                    if let file { found.append((writer.segment, file, bytes)) }
                }
            default:
                guard let (segment, file, bytes) = found.randomElement(using: &random) else { continue }
                let start = Int.random(in: 0...bytes.count, using: &random)
                let count = Int.random(in: 0...50, using: &random)
                do throws(BackupError) {
                    let part = try files.read(file, at: Int64(start), count: count)
                    #expect(part == Array(bytes[start...].prefix(count)), "\(count) from \(start) on of \(file)")
                } catch {
                    #expect(try error.code == .conflict && store.list("\(segment).open/").isEmpty, "\(error)")
                }
            }
        }
    }

    // MARK: Archives

    /// An archive in a bucket, after each step of a segment's life.
    @Test func anArchiveIsReadByPath() throws {
        let (store, segment) = (self.store, "1.wal")
        func archive() -> ArchiveDirectory {
            let disk = BackupDisk(
                SimulatedDisk(seed: 1), stores: OneStore(all: PiecedFiles(store)), scratch: "/scratch", keeps: nil)
            return ArchiveDirectory("s3://memory/archive/1-0", disk: disk)
        }
        let marks = (1...3).map { TimeMark(index: $0, time: Timestamp(seconds: Int64($0))) }
        var writer = PieceWriter(store, self.segment)
        for mark in marks { try writer.put([UInt8](repeating: UInt8(mark.index), count: 1000), times: TimeMarkText.line(mark)) }
        func isOpen() throws {
            let catalog = try archive().catalog()
            #expect(catalog.open == [segment] && catalog.closed.isEmpty && catalog.damaged.isEmpty)
            #expect(try archive().times(of: segment) == marks)
            #expect(try archive().lastMark() == marks[2].time)
        }
        try isOpen()
        let manifest = ArchivedSegment(
            name: segment, cluster: "orders", clusterID: "1", after: LogPosition(index: 0, term: 0),
            last: LogPosition(index: 3, term: 1), openedAt: marks[0].time, closedAt: marks[2].time, sizeBytes: 3000,
            sha256: sha256(writer.log), previous: "")
        try writer.put([], manifest: manifest.encoded())
        try isOpen()
        try store.put(writer.segment, writer.log, if: .absent)
        try isOpen()
        try store.put(writer.timesName, writer.times, if: .absent)
        try isOpen()
        try store.put("\(writer.segment).manifest.json", manifest.encoded(), if: .absent)
        for _ in 0..<2 {
            let catalog = try archive().catalog()
            #expect(catalog.open.isEmpty && catalog.closed == [manifest] && catalog.damaged.isEmpty)
            try archive().verify(manifest)
            #expect(try archive().times(of: segment) == marks)
            try store.remove(writer.names)
        }
    }
}

private struct OneStore: BackupStores {
    let all: any BackupFiles

    func files(of place: BackupLocation) throws(BackupError) -> any BackupFiles { self.all }
    func files(at uri: String) throws(BackupError) -> (files: any BackupFiles, name: String) {
        (self.all, String(uri.dropFirst(self.all.uri.count + 1)))
    }
}
