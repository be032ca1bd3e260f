import EtcdFiles
import Platform
import Testing

/// Commits that continue while an earlier one is being made durable.
struct DeferredSyncTests {
    private static var options: BoltDatabase.Options {
        var options = BoltDatabase.Options(pageSize: 1024)
        options.defersSyncs = true
        return options
    }

    /// - Parameter allowed: The states that a crash may leave: the last durable one, and the one that is being synced.
    private static func work(on disk: SimulatedDisk, seed: UInt64, allowed: inout [ModelBucket]) throws {
        try disk.makeDirectory("/data")
        var (workload, random) = (ModelWorkload(seed: seed, keys: 100), SeededRandom(seed: seed))
        let database = try BoltDatabase.open(ModelWorkload.path, disk: disk, options: Self.options)
        var running: BoltSync?
        for _ in 0..<16 {
            let transaction = try database.begin()
            try workload.change(transaction)
            try transaction.commit()
            if random.chance(0.5), let sync = running.take() {
                try sync.run()
                database.endSync()
                allowed.removeFirst()
            }
            if running == nil, random.chance(0.6), let sync = database.beginSync() {
                running = sync
                allowed.append(workload.expected)
            }
        }
    }

    @Test("A power cut after any operation leaves the last synced state or the next", arguments: 1...3 as ClosedRange<UInt64>)
    func powerCuts(seed: UInt64) throws {
        let whole = SimulatedDisk(seed: seed)
        var last = [ModelBucket()]
        try Self.work(on: whole, seed: seed, allowed: &last)
        #expect(last[0] != ModelBucket())
        for cut in 0...whole.operationCount {
            let disk = SimulatedDisk(seed: seed &+ UInt64(cut))
            var allowed = [ModelBucket()]
            disk.stop(after: cut)
            try? Self.work(on: disk, seed: seed, allowed: &allowed)
            for kind in CrashKind.all {
                let crashed = disk.afterCrash(kind)
                guard try crashed.stat("/data") != nil else { continue }
                let snapshot = try BoltDatabase.open(ModelWorkload.path, disk: crashed, options: Self.options).snapshot()
                let isAllowed = allowed.contains(try ModelBucket(snapshot.root))
                #expect(isAllowed, "cut after \(cut) operations, \(kind)")
            }
        }
    }
}
