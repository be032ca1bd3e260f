import EtcdWire
import Platform
import Testing

@testable import EtcdFiles

/// Creating a log in a directory that already exists.
struct CreationTests {
    private let configuration = WALConfiguration(segmentBytes: 4096)

    private func disk(with names: [String]) throws -> SimulatedDisk {
        let disk = SimulatedDisk(seed: 1)
        try disk.makeDirectory("/wal")
        for name in names {
            if name == "lost+found" {
                try disk.makeDirectory("/wal/\(name)")
            } else {
                try disk.open("/wal/\(name)", .create).close()
            }
        }
        try disk.syncDirectory("/wal")
        return disk
    }

    @discardableResult
    private func create(on disk: SimulatedDisk, at path: String = "/wal", metadata: UInt8 = 1) throws(WALError) -> WriteAheadLog
    {
        try WriteAheadLog.create(path, metadata: [metadata], disk: disk, configuration: self.configuration)
    }

    @Test("Nothing is created beside the directory, and its contents are kept", arguments: [[], ["lost+found"], [".keep"]])
    func inPlace(names: [String]) throws {
        let disk = try self.disk(with: names)
        disk.observe { disk in #expect(disk.durableNames(in: "/") == ["wal"]) }
        let log = try self.create(on: disk)
        disk.observe(nil)
        #expect(try Set(disk.list("/wal")) == Set(names + ["\(log.segment)"]))
        #expect(try !WriteAheadLog.isAbsent("/wal", disk: disk))
    }

    @Test("After a crash at any step the log is complete, or absent and can be created again")
    func crashes() throws {
        let complete = try self.disk(with: ["lost+found"])
        let first = complete.operationCount
        try self.create(on: complete)
        var outcomes: Set<Bool> = []
        for operation in first...complete.operationCount {
            let disk = try self.disk(with: ["lost+found"])
            disk.stop(after: operation)
            let isCreated = (try? self.create(on: disk)) != nil
            for crash in disk.crashStates() {
                let isAbsent = try WriteAheadLog.isAbsent("/wal", disk: crash.disk)
                outcomes.insert(isAbsent)
                #expect(!(isCreated && isAbsent), "operation \(operation), \(crash.kind)")
                if isAbsent { try self.create(on: crash.disk, metadata: 2).close() }
                let (_, contents) = try WriteAheadLog.open(
                    "/wal", after: WALSnapshot(), disk: crash.disk, configuration: self.configuration)
                #expect(contents.metadata == [isAbsent ? 2 : 1], "operation \(operation), \(crash.kind)")
            }
        }
        #expect(outcomes == [true, false])
    }

    @Test(
        "A log, its remains and unknown files are never overwritten",
        arguments: ["0000000000000000-0000000000000000.wal", "0000000000000003-0000000000000009.wal.broken", "1.tmp", "notes"])
    func occupied(name: String) throws {
        let disk = try self.disk(with: [name])
        #expect(try !WriteAheadLog.isAbsent("/wal", disk: disk))
        #expect(throws: WALError.self) { try self.create(on: disk) }
        #expect(try disk.list("/wal") == [name])
    }

    @Test("A creation that another process has begun is not disturbed")
    func concurrent() throws {
        let disk = try self.disk(with: [])
        let other = try disk.open("/wal/0.tmp", .create)
        #expect(try other.tryLock())
        let error = #expect(throws: WALError.self) { try self.create(on: disk) }
        #expect(error?.code == .locked)
        try other.close()
    }

    @Test("The path of a new directory may end with a slash")
    func trailingSlash() throws {
        let disk = try self.disk(with: [])
        try self.create(on: disk, at: "/new/").close()
        #expect(try LogReader.read("/new", disk: disk).metadata == [1])
    }
}
