package import Platform

/// Proof that an entry of the log was committed no later than a time: when the archive saw it. In a quiet log the same entry is
/// marked repeatedly, which proves that nothing followed it until then.
package struct TimeMark: Sendable, Hashable {
    /// The last entry that was committed at that time, according to the member whose log is archived.
    package var index: UInt64
    package var time: Timestamp
    /// Whether nothing showed that the member was part of a quorum then. The entry was committed by that time, but later ones
    /// may have been too, so the time is in no recovery window.
    package var isUnconfirmed = false

    package init(index: UInt64, time: Timestamp) {
        self.index = index
        self.time = time
    }
}

extension TimeMark {
    /// The longest time between the marks of an idle log. After days without an entry, marks every few seconds would fill a
    /// file and say no more.
    package static func idleInterval(since start: Timestamp, at time: Timestamp) -> Duration { (time - start) / 1_000 }

    /// Until when nothing is missing, by the marks of one segment, oldest first: an entry is marked again only while no other
    /// follows it. Nil where none is.
    /// - Parameter base: The entry before the segment's first.
    package static func completeUntil(_ marks: [TimeMark], after base: UInt64) -> Timestamp? {
        var last = base
        var until: Timestamp?
        for mark in marks {
            if mark.index == last { until = mark.time }
            last = mark.index
        }
        return until
    }
}

extension [TimeMark] {
    /// The marks that recovery windows are made of. An unconfirmed one counts once its entry is marked again, which proves that
    /// no other had followed.
    package var confirmed: [TimeMark] {
        self.indices.compactMap { place -> TimeMark? in
            let mark = self[place]
            let isRepeated = place + 1 < self.count && self[place + 1].index == mark.index
            return mark.isUnconfirmed && !isRepeated ? nil : TimeMark(index: mark.index, time: mark.time)
        }
    }
}

/// Adds marks to a segment. After an error a new marker continues.
package final class TimeMarker {
    private let file: any DiskFile
    /// Bytes of whole lines. They are durable.
    package private(set) var end: Int64

    package init(_ file: any DiskFile, end: Int64) {
        self.file = file
        self.end = end
    }

    deinit {
        // Every mark is durable already.
        try? self.file.close()
    }

    /// Adds a mark durably.
    package func add(_ mark: TimeMark) throws(BackupError) {
        let line = TimeMarkText.line(mark)
        do throws(DiskError) {
            try self.file.write(line, at: self.end)
            try self.file.sync()
        } catch {
            throw BackupError(error)
        }
        self.end += Int64(line.count)
    }
}

/// The file beside an archived segment that holds its time marks: a line each, index, time, and the CRC-32C of both.
/// The index of an unconfirmed mark has a plus sign.
package enum TimeMarkText {
    /// The longest line, in bytes.
    private static let maximumLine = 80

    static func line(_ mark: TimeMark) -> [UInt8] {
        let text = Array("\(mark.isUnconfirmed ? "+" : "")\(mark.index) \(mark.time.exact)".utf8)
        return text + Array(" \(Self.checksum(text))\n".utf8)
    }

    /// The marks of a file. A torn last line, left by an interrupted writer, is ignored.
    /// - Returns: The marks, and how many bytes their lines have.
    package static func read(_ bytes: [UInt8], of path: String) throws(BackupError) -> (marks: [TimeMark], bytes: Int) {
        var marks: [TimeMark] = []
        var start = 0
        while let end = bytes[start...].prefix(self.maximumLine).firstIndex(of: UInt8(ascii: "\n")) {
            guard let mark = self.parse(bytes[start..<end]) else {
                // Only the last line can have been torn, and then nothing but zeros or its own rest follows.
                if bytes[end...].dropFirst().allSatisfy({ $0 == 0 }) { break }
                throw BackupError(.damaged, "\(path): at byte \(start): this is not a timestamp record")
            }
            if let last = marks.last, mark.index < last.index {
                throw BackupError(
                    .damaged, "\(path): at byte \(start): the record's index \(mark.index) is lower than the previous one")
            }
            marks.append(mark)
            start = end + 1
        }
        return (marks, start)
    }

    /// The index of the last whole mark in a part of a file, which may begin and end within a line.
    package static func lastIndex(in bytes: [UInt8]) -> UInt64? {
        bytes.split(separator: UInt8(ascii: "\n")).reversed().lazy.compactMap(self.parse).first?.index
    }

    private static func parse(_ line: ArraySlice<UInt8>) -> TimeMark? {
        let parts = line.split(separator: UInt8(ascii: " "), omittingEmptySubsequences: false)
        guard parts.count == 3, let index = UInt64(String(decoding: parts[0], as: UTF8.self)),
            let time = Timestamp(rfc3339: String(decoding: parts[1], as: UTF8.self)),
            String(decoding: parts[2], as: UTF8.self) == self.checksum(Array(line[..<parts[1].endIndex]))
        else { return nil }
        var mark = TimeMark(index: index, time: time)
        mark.isUnconfirmed = line.first == UInt8(ascii: "+")
        return mark
    }

    private static func checksum(_ bytes: [UInt8]) -> String {
        let digits = String(CRC32C.checksum(bytes), radix: 16)
        return String(repeating: "0", count: 8 - digits.count) + digits
    }
}
