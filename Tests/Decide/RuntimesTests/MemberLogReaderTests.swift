internal import Platform
internal import Testing

@testable internal import Runtimes

@Suite("Logs are read")
struct MemberLogReaderTests {
    /// A member's log on a disk of its own.
    private struct Written {
        let disk = SimulatedDisk(seed: 1)
        let path = "/orders/orders-1/etcd.log"

        init() throws { try self.disk.makeDirectory("/orders/orders-1") }

        var log: MemberLog { MemberLog(path: self.path, limit: 0, kept: 3, disk: self.disk) }

        func append(_ bytes: [UInt8]) throws {
            let file = try self.disk.open(self.path, .create)
            try file.write(bytes, at: file.size())
            try file.close()
        }

        func append(_ text: String) throws { try self.append(Array(text.utf8)) }

        func read(_ change: (inout MemberLogReader.Part) -> Void = { _ in }) throws -> [String]? {
            var part = MemberLogReader.Part()
            change(&part)
            guard var reader = try MemberLogReader(self.path, part, disk: self.disk) else { return nil }
            return try Self.rest(&reader)
        }

        /// What there is to read now, without the lines that mark a start.
        static func rest(_ reader: inout MemberLogReader) throws -> [String] {
            var lines: [String] = []
            while let more = try reader.next(), !more.isEmpty {
                lines += more.map { String(decoding: $0.bytes, as: UTF8.self) }
            }
            return lines.filter { !$0.contains(#""caller":"quorate""#) }
        }
    }

    private static func line(_ seconds: Int64, _ message: String) -> String {
        #"{"level":"info","ts":"\#(Timestamp(seconds: seconds))","caller":"etcdmain/etcd.go:73","msg":"\#(message)"}"#
    }

    @Test("The last run, the one before it, the last lines, and those since a time")
    func parts() throws {
        let written = try Written()
        #expect(try written.read() == nil)
        try written.log.announce("etcd", at: Timestamp(seconds: 10))
        try written.append("\(Self.line(11, "a"))\n\(Self.line(12, "b"))\n")
        #expect(try written.read() == [Self.line(11, "a"), Self.line(12, "b")])
        #expect(try written.read { $0.isPrevious = true } == nil, "there was one start")
        try written.log.announce("etcd", at: Timestamp(seconds: 20))
        let (c, d) = (Self.line(21, "c"), Self.line(25, "d"))
        try written.append("\(c)\npanic: no\n\(d)\ngoroutine 1")
        #expect(try written.read() == [c, "panic: no", d, "goroutine 1"])
        #expect(try written.read { $0.isPrevious = true } == [Self.line(11, "a"), Self.line(12, "b")])
        #expect(try written.read { ($0.isPrevious, $0.tail) = (true, 1) } == [Self.line(12, "b")])
        #expect(try written.read { $0.tail = 2 } == [d, "goroutine 1"])
        #expect(try written.read { $0.tail = 0 } == [])
        #expect(try written.read { $0.since = Timestamp(seconds: 22) } == [d, "goroutine 1"])
        #expect(try written.read { $0.since = Timestamp(seconds: 21) } == [c, "panic: no", d, "goroutine 1"])
        let late = try written.read { $0.since = Timestamp(seconds: 26) }
        #expect(late == [], "a line without a time is as old as the one before")
    }

    @Test("What was rotated away is read too, and every line once, wherever a window ends")
    func rotated() throws {
        let written = try Written()
        try written.log.announce("etcd", at: Timestamp(seconds: 0))
        var all: [String] = []
        for part in 0..<3 {
            if part > 0 { try written.log.rotate() }
            let lines = (0..<900).map { Self.line(1, "\(part) \($0) " + String(repeating: "x", count: $0 % 97)) }
            try written.append(lines.map { "\($0)\n" }.joined())
            all += lines
        }
        #expect(try written.read() == all)
        for count in [1, 899, 900, 901, 2699, 2700, 5000] {
            #expect(try written.read { $0.tail = count } == Array(all.suffix(count)), "the last \(count)")
        }
    }

    @Test("Who follows gets whole lines, also those that were rotated away meanwhile, until the log is gone")
    func follows() throws {
        let written = try Written()
        try written.append("a\nb")
        var part = MemberLogReader.Part()
        part.follows = true
        var reader = try #require(try MemberLogReader(written.path, part, disk: written.disk))
        #expect(try Written.rest(&reader) == ["a"])
        try written.append("c\nd\n")
        #expect(try Written.rest(&reader) == ["bc", "d"])
        try written.append("e\n")
        try written.log.rotate()
        try written.append("f\n")
        #expect(try Written.rest(&reader) == ["e", "f"])
        #expect(try reader.next() == [])
        try written.disk.remove(written.path)
        #expect(try reader.next() == nil)
    }

    @Test("A log that is rotated while it is read is read to its end")
    func rotatedMeanwhile() throws {
        let written = try Written()
        let lines = (0..<3000).map { Self.line(1, "\($0)") }
        try written.append(lines.map { "\($0)\n" }.joined())
        var reader = try #require(try MemberLogReader(written.path, .init(), disk: written.disk))
        let first = try #require(try reader.next()).map { String(decoding: $0.bytes, as: UTF8.self) }
        #expect(!first.isEmpty && first.count < lines.count)
        try written.log.rotate()
        #expect(try first + Written.rest(&reader) == lines)
    }

    @Test("Bytes are taken as they are, and a line without an end is cut")
    func strange() throws {
        let written = try Written()
        try written.append([0xFF, 0x00, 0x0A, 0x0A, 0xC3])
        var reader = try #require(try MemberLogReader(written.path, .init(), disk: written.disk))
        #expect(try reader.next()?.map(\.bytes) == [[0xFF, 0x00], []])
        #expect(try reader.next()?.map(\.bytes) == [[0xC3]])
        #expect(try reader.next() == nil)
        try written.append([UInt8](repeating: 0x61, count: 3 << 20))
        let lines = try #require(try written.read { $0.tail = 1 })
        #expect(lines.allSatisfy { $0.utf8.count <= 1 << 20 + 64 << 10 })
    }

    @Test(
        "Times as etcd and native members write them",
        arguments: [
            (#"{"level":"info","ts":"2026-11-22T23:02:56.007Z","msg":""}"#, 1_795_388_576),
            (#"{"ts":"2026-11-23T00:02:56.007+0100"}"#, 1_795_388_576), (#"{"ts":"2026-11-23T00:02:56+01:00"}"#, 1_795_388_576),
            (#"{"ts":1795388576.1}"#, nil), (#"{"ts":""#, nil), (#"{"msg":"\"ts\":\"2026"}"#, nil), ("panic: no", nil),
            ("", nil),
        ] as [(String, Int64?)])
    func times(line: String, seconds: Int64?) {
        #expect(MemberLogReader.time(of: Array(line.utf8))?.seconds == seconds)
    }
}
