import Backups
import FakeBackupStore
import Platform
import Synchronization
import Testing
import WALArchive

/// Archives of logs are found, pruned and removed alike in a directory and in a bucket.
@Suite struct ArchiveRootTests {
    private static let location = ArchiveLocation(clusterID: 0xabc, base: 0)

    private struct Store {
        var root: ArchiveRoot
        var files: any BackupFiles
        var disk: SimulatedDisk

        /// - Parameter segments: How many are closed; segment `n` ends with entry `10 * (n + 1)`. Another is open.
        init(_ kind: Kind, segments: Int = 0) throws {
            self.disk = SimulatedDisk(seed: 1)
            switch kind {
            case .directory:
                self.files = DirectoryFiles(path: "/backups", disk: self.disk) { _ in nil }
                self.root = ArchiveRoot("/backups/archive", disk: self.disk)
            case .memory:
                let files = MemoryFiles()
                let disk = BackupDisk(self.disk, stores: OneStore(files: files), scratch: "/scratch")
                (self.files, self.root) = (files, ArchiveRoot(of: files, disk: disk))
            }
            if segments > 0 { try self.fill(ArchiveRootTests.location, segments: segments) }
        }

        func fill(_ location: ArchiveLocation, segments: Int) throws {
            for number in 0...segments {
                let name = "archive/\(location.name)/\(ArchiveRootTests.segment(number))"
                try self.files.put(name, [1, UInt8(truncatingIfNeeded: number)], if: .absent)
                try self.files.put("\(name).times", [], if: .absent)
                if number < segments { try self.close(number, of: location) }
            }
        }

        private func close(_ number: Int, of location: ArchiveLocation) throws {
            let (start, time) = (UInt64(number) * 10, Timestamp(seconds: 1000 + Int64(number)))
            _ = try self.root.directory(location).close(
                ArchiveRootTests.segment(number), cluster: "orders", clusterID: "abc",
                after: LogPosition(index: start, term: 1), last: LogPosition(index: start + 10, term: 1), openedAt: time,
                closedAt: time)
        }

        /// The names in the archive.
        func names(_ location: ArchiveLocation = ArchiveRootTests.location) throws -> [String] {
            let folder = "archive/\(location.name)/"
            return try self.files.list(folder).map { String($0.name.dropFirst(folder.count)) }
        }
    }

    private static func segment(_ number: Int) -> String {
        func digits(_ number: Int) -> String {
            let text = String(number, radix: 16)
            return String(repeating: "0", count: 16 - text.count) + text
        }
        return "\(digits(number))-\(digits(number * 10 + 1)).wal"
    }

    /// The files that there are once segments before `first` are gone.
    private static func expected(_ first: Int, closed: Int) -> [String] {
        let segments = (first...closed).flatMap { number in
            ["", ".manifest.json", ".times"].filter { number < closed || $0 != ".manifest.json" }.map { segment(number) + $0 }
        }
        return segments + (first > 0 ? ["start.json"] : [])
    }

    @Test func namesAreThoseOfDirectories() {
        let location = ArchiveLocation(clusterID: 0xabc, base: 0x1f)
        #expect(location.name == "abc-000000000000001f" && ArchiveLocation(location.name) == location)
        for name in ["abc", "abc-1f", "0abc-000000000000001f", ".abc-000000000000001f.removed", "abc-000000000000001f-x"] {
            #expect(ArchiveLocation(name) == nil, "\(name)")
        }
    }

    @Test(arguments: Kind.allCases) func archivesAreListedUntilTheyAreRetired(kind: Kind) throws {
        let store = try Store(kind)
        #expect(try store.root.locations() == [] && store.root.directory(Self.location).catalog().closed.isEmpty)
        let locations = [(0xabc, 0), (0xabc, 0x20), (0xdef, 3)].map { ArchiveLocation(clusterID: $0, base: $1) }
        for location in locations.reversed() { try store.fill(location, segments: 1) }
        try store.files.put("archive/a copy/\(Self.segment(0))", [1], if: .absent)
        #expect(try store.root.locations() == locations)
        #expect(try store.root.names().first == "a copy")

        try store.root.retire(locations[1])
        #expect(try store.root.locations() == [locations[0], locations[2]])
        #expect(try store.root.names().count == 3)
        try store.root.sweep()
        #expect(try store.names(locations[1]) == [])
        #expect(try store.files.list("archive/.") == [] && store.files.list("archive/").count == 11)
        // One that begins at the same entry later is another.
        try store.fill(locations[1], segments: 1)
        #expect(try store.root.locations() == locations)
    }

    /// As an earlier version may have left it.
    @Test func aDirectoryThatWasMovedAsideIsSwept() throws {
        let store = try Store(.directory, segments: 1)
        let aside = "/backups/archive/.\(Self.location.name).removed"
        try store.disk.makeDirectory(aside)
        try store.disk.open("\(aside)/\(Self.segment(0))", .create).close()
        #expect(try store.root.locations() == [Self.location])
        try store.root.sweep()
        #expect(try store.disk.stat(aside) == nil)
        #expect(try store.names() == Self.expected(0, closed: 1))
    }

    @Test(arguments: Kind.allCases) func oldSegmentsGo(kind: Kind) throws {
        let store = try Store(kind, segments: 5)
        let directory = store.root.directory(Self.location)
        for (index, first) in [(9, 0), (10, 1), (39, 3), (39, 3), (1000, 4)] as [(UInt64, Int)] {
            let before = try store.names().count
            let isChange = try directory.prune(through: index)
            #expect(try store.names() == Self.expected(first, closed: 5), "entry \(index)")
            #expect(try isChange == (store.names().count < before), "entry \(index)")
            let catalog = try directory.catalog()
            #expect(catalog.damaged.isEmpty && catalog.closed.count == 5 - first && catalog.open == [Self.segment(5)])
            #expect(catalog.start?.index == (first == 0 ? nil : UInt64(first) * 10))
        }
    }

    /// Each call to a bucket fails once, or has its answer lost. Nobody sees a gap, and the next one finishes it.
    @Test(arguments: [MemoryFiles.Fault.refusal(.unavailable), .lostAnswer])
    func aFailureLeavesNoGap(fault: MemoryFiles.Fault) throws {
        func fail(_ number: Int, _ work: (Store) throws -> Void) throws -> (store: Store, calls: Int) {
            let store = try Store(.memory, segments: 4)
            let files = try #require(store.files as? MemoryFiles)
            let count = Counter()
            files.fail { _, _ in count.next() == number ? fault : nil }
            do { try work(store) } catch { #expect(error is BackupError) }
            files.fail(nil)
            return (store, count.next())
        }
        func prune(_ store: Store) throws { _ = try store.root.directory(Self.location).prune(through: 25) }
        func remove(_ store: Store) throws {
            if try store.root.locations().contains(Self.location) { try store.root.retire(Self.location) }
            try store.root.sweep()
        }
        let pruning = try fail(-1, prune).calls
        #expect(pruning > 8)
        for number in 0..<pruning {
            let store = try fail(number, prune).store
            let catalog = try store.root.directory(Self.location).catalog()
            #expect(catalog.damaged.isEmpty && catalog.closed.suffix(2).map(\.last.index) == [30, 40], "call \(number)")
            try prune(store)
            #expect(try store.names() == Self.expected(2, closed: 4), "call \(number)")
        }
        let removal = try fail(-1, remove).calls
        #expect(removal > 15)
        for number in 0..<removal {
            let store = try fail(number, remove).store
            if try store.root.locations() == [Self.location] {
                #expect(try store.names() == Self.expected(0, closed: 4), "call \(number)")
            }
            try remove(store)
            #expect(try store.files.list("") == [], "call \(number)")
        }
    }

    /// Who wrote `start.json` removes; whoever comes second does not act on what it saw before.
    @Test func anotherMayPruneAtTheSameTime() throws {
        let store = try Store(.memory, segments: 5)
        let files = try #require(store.files as? MemoryFiles)
        let count = Counter()
        files.fail { operation, name in
            if operation == .put, name.hasSuffix("start.json"), count.next() == 0 {
                _ = try? store.root.directory(Self.location).prune(through: 30)
            }
            return nil
        }
        #expect(try !store.root.directory(Self.location).prune(through: 10))
        #expect(try store.names() == Self.expected(3, closed: 5))
    }

    /// A late request to write a piece must not find its number free.
    @Test func aSegmentStaysAsLongAsItsPieces() throws {
        let store = try Store(.memory, segments: 3)
        let files = try #require(store.files as? MemoryFiles)
        let piece = "archive/\(Self.location.name)/\(Self.segment(1)).open/0000000000000000"
        try files.put(piece, [1], if: .absent)
        let directory = store.root.directory(Self.location)
        #expect(try directory.prune(through: 1000))
        #expect(try directory.catalog().closed.map(\.name) == [Self.segment(1), Self.segment(2)])
        files.advance(by: .seconds(3600))
        #expect(try !directory.prune(through: 1000) && files.stat(piece) != nil)
        files.advance(by: .seconds(1))
        try files.put("archive/\(Self.location.name)/\(Self.segment(3)).times", [], if: .always)
        #expect(try directory.prune(through: 1000))
        #expect(try store.names() == Self.expected(2, closed: 3))
    }

    @Test func manifestsAreFetchedOnce() throws {
        let store = try Store(.memory, segments: 40)
        let files = try #require(store.files as? MemoryFiles)
        let disk = BackupDisk(store.disk, stores: OneStore(files: files), scratch: "/scratch")
        let directory = ArchiveRoot(of: files, disk: disk).directory(Self.location)
        _ = files.takeCalls()
        #expect(try directory.catalog().closed.count == 40)
        #expect(files.takeCalls()[.read] == 40)
        #expect(try directory.catalog().closed.count == 40)
        #expect(files.takeCalls() == [.list: 1])
    }

    @Test func pruningReadsOnlyTheManifestsThatItRemovesAndTheNext() throws {
        let store = try Store(.memory, segments: 40)
        let files = try #require(store.files as? MemoryFiles)
        let disk = BackupDisk(store.disk, stores: OneStore(files: files), scratch: "/scratch")
        _ = files.takeCalls()
        #expect(try ArchiveRoot(of: files, disk: disk).directory(Self.location).prune(through: 30))
        #expect(files.takeCalls()[.read] == 4)
        #expect(try store.names() == Self.expected(3, closed: 40))
    }

    @Test(arguments: Kind.allCases) func nothingIsPrunedWhileALaterSegmentIsMissing(kind: Kind) throws {
        let store = try Store(kind, segments: 9)
        try store.files.remove(try store.files.list("archive/\(Self.location.name)/\(Self.segment(6))").map(\.name))
        let before = try store.names()
        #expect(try !store.root.directory(Self.location).prune(through: 20) && store.names() == before)
    }

    @Test(arguments: Kind.allCases) func aSegmentThatDoesNotMatchItsManifestIsNotPruned(kind: Kind) throws {
        let store = try Store(kind, segments: 5)
        try store.files.put("archive/\(Self.location.name)/\(Self.segment(1))", [1], if: .always)
        #expect(try !store.root.directory(Self.location).prune(through: 30) && store.names() == Self.expected(0, closed: 5))
    }

    /// The archiver prepares its next segment under this name.
    @Test func pruningLeavesOtherFiles() throws {
        let store = try Store(.directory, segments: 5)
        try store.files.put("archive/\(Self.location.name)/0.tmp", [1], if: .absent)
        #expect(try store.root.directory(Self.location).prune(through: 30))
        #expect(try store.names() == ["0.tmp"] + Self.expected(3, closed: 5))
    }

    @Test func aBucketThatCannotBeReadIsNotDamaged() throws {
        let store = try Store(.memory, segments: 2)
        let files = try #require(store.files as? MemoryFiles)
        let disk = BackupDisk(store.disk, stores: OneStore(files: files), scratch: "/scratch")
        let directory = ArchiveRoot(of: files, disk: disk).directory(Self.location)
        files.fail { operation, _ in operation == .read ? .refusal(.unavailable) : nil }
        #expect(throws: BackupError.self) { try directory.catalog() }
        files.fail(nil)
        #expect(try directory.catalog().damaged.isEmpty)
    }
}

/// The store that every URI points into.
private struct OneStore: BackupStores {
    var files: MemoryFiles

    func files(of place: BackupLocation) throws(BackupError) -> any BackupFiles { self.files }
    func files(at uri: String) throws(BackupError) -> (files: any BackupFiles, name: String) {
        (self.files, String(uri.dropFirst(self.files.uri.count + 1)))
    }
}

private final class Counter: Sendable {
    private let count = Mutex(0)

    /// 0, 1, 2, …
    func next() -> Int {
        self.count.withLock { count in
            defer { count += 1 }
            return count
        }
    }
}
