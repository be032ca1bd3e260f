import EtcdFiles
import EtcdWire
import Platform
import Testing

@testable import Member

@Suite("What the disk takes")
struct DiskMeterTests {
    @Test("Syncs of a log are counted from its first segment on, not only once it was opened again")
    func newLog() throws {
        let meter = DiskMeter(SystemClock())
        let disk = MeteredDisk(disk: SimulatedDisk(seed: 1), meter: meter, log: "/member/wal", database: "/member/snap/db")
        try disk.makeDirectory("/member")
        let log = try WriteAheadLog.create(
            "/member/wal", metadata: [], disk: disk, configuration: WALConfiguration(segmentBytes: 1 << 20))
        let (syncs, bytes) = (meter.stats.logSync.counts.reduce(0, +), meter.stats.logBytes)
        try log.append(WALSnapshot())
        #expect(meter.stats.logSync.counts.reduce(0, +) == syncs + 1)
        #expect(meter.stats.logBytes > bytes)
        try log.close()
    }
}
