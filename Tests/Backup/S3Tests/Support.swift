import Backups
import Platform
import Synchronization
import TestSupport

@testable import S3

extension StrictStore {
    /// A client of this store. It never sleeps: what it would wait is added to `waits`.
    func files(
        prefix: String = "backups/etcd", environment: [String: String]? = nil, disk: any Disk = SimulatedDisk(seed: 1),
        place change: (inout S3Location) -> Void = { _ in }, waits: Waits = Waits(), secret: [String: String]? = nil
    ) throws -> S3Files {
        var place = S3Location(endpoint: self.endpoint, bucket: "bucket", prefix: prefix)
        change(&place)
        if secret != nil { place.credentialsSecret = SecretName(namespace: "shop", name: "keys") }
        let environment = environment ?? ["AWS_ACCESS_KEY_ID": "test", "AWS_SECRET_ACCESS_KEY": "testsecret"]
        return try S3Files(
            place, environment: environment, over: self, disk: disk, clock: self.clock,
            limits: S3Limits(part: self.part), readSecret: { _ in secret ?? [:] },
            pause: { wait in waits.all.withLock { $0.append(wait) } })
    }
}

final class Waits: Sendable {
    let all = Mutex<[Duration]>([])
}

/// What a call throws; nil where it throws nothing.
func trouble(_ body: () throws(BackupError) -> Void) -> BackupError? {
    do {
        try body()
        return nil
    } catch {
        return error
    }
}

/// Bytes that differ from place to place.
func content(_ count: Int, seed: UInt64 = 1) -> [UInt8] {
    var random = SeededRandom(seed: seed)
    return (0..<count).map { _ in UInt8(truncatingIfNeeded: random.next()) }
}
