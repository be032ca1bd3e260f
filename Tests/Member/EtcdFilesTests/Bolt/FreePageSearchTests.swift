import Platform
import Testing

@testable import EtcdFiles

/// Commits that continue while the free pages are not known yet.
struct FreePageSearchTests {
    @Test(
        "No page is lost or used twice", arguments: ["ends", "never ends", "is of a replaced file"],
        1...4 as ClosedRange<UInt64>)
    func search(outcome: String, seed: UInt64) throws {
        let disk = SimulatedDisk(seed: seed)
        try disk.makeDirectory("/data")
        var workload = ModelWorkload(seed: seed, keys: 100)
        func change(_ database: BoltDatabase) throws {
            for _ in 0..<10 {
                let transaction = try database.begin()
                try workload.change(transaction)
                try transaction.commit()
                try database.beginSync()?.run()
                database.endSync()
            }
        }
        var options = BoltDatabase.Options(pageSize: 1024)
        options.defersSyncs = true
        let first = try BoltDatabase.open(ModelWorkload.path, disk: disk, options: options)
        try change(first)
        let (size, inUse) = (first.sizeBytes, first.inUseBytes)
        try first.close()

        options.defersFreePageSearch = true
        let database = try BoltDatabase.open(ModelWorkload.path, disk: disk, options: options)
        let search = try #require(database.freePageSearch)
        #expect(database.inUseBytes == inUse)
        try change(database)
        if outcome == "is of a replaced file" { try database.defragment() }
        let found = try search.run()
        #expect(Int64(found.pages.count) * 1024 == size - inUse)
        try change(database)
        if outcome != "never ends" { database.add(found) }
        try change(database)
        let last = try database.begin()
        last.savesFreelist = true
        try last.commit()
        try database.beginSync()?.run()
        database.endSync()
        #expect(try ModelBucket(database.snapshot().root) == workload.expected)
        try database.close()

        // With a saved list, the check requires every page to be either in use or free.
        let file = try BoltFile(try disk.open(ModelWorkload.path, .read))
        #expect((file.meta.freelist == nil) == (outcome == "never ends"))
        let report = try file.check()
        #expect(try file.meta.usedPages(in: disk.open(ModelWorkload.path, .read)) == UInt64(report.pages))
    }
}
