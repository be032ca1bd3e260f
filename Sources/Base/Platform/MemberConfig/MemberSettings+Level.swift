/// What is otherwise since etcd 3.6.
extension MemberSettings {
    mutating func follow(_ level: MemberLevel, _ reading: inout MemberReading) {
        if !reading.has("snapshot-count") || self.configuration.snapshotCount == 0 {
            self.configuration.snapshotCount = level.snapshotCount
        }
        guard level >= .v36 else { return }
        self.checkNames(&reading)
        self.checkFeatures(&reading)
        let gone = Self.gone.filter(reading.has).map { "--" + $0 }
        guard !gone.isEmpty else { return }
        let names = gone.joined(separator: ", ")
        reading.remarks.append("etcd 3.6 has no such flags any more, and does not start with them: \(names)")
    }

    private static let gone = [
        "enable-v2", "experimental-enable-v2v3", "proxy", "proxy-failure-wait", "proxy-refresh-interval", "proxy-dial-timeout",
        "proxy-write-timeout", "proxy-read-timeout",
    ]

    /// What was an experiment has a new name, and the old one still.
    private func checkNames(_ reading: inout MemberReading) {
        let prefix = "experimental-"
        for old in MemberSetting.all.map(\.name) where old.hasPrefix(prefix) && reading.has(old) {
            let new = String(old.dropFirst(prefix.count))
            guard reading.has(new) else { continue }
            reading.problems.append("cannot set --\(old) and --\(new) at the same time, please use --\(new) only")
        }
    }

    private static let features = [
        ("experimental-stop-grpc-service-on-defrag", "StopGRPCServiceOnDefrag"),
        ("experimental-initial-corrupt-check", "InitialCorruptCheck"),
        ("experimental-compact-hash-check-enabled", "CompactHashCheck"),
        ("experimental-txn-mode-write-with-shared-buffer", "TxnModeWriteWithSharedBuffer"),
        ("experimental-enable-lease-checkpoint", "LeaseCheckpoint"),
        ("experimental-enable-lease-checkpoint-persist", "LeaseCheckpointPersist"),
    ]

    private func checkFeatures(_ reading: inout MemberReading) {
        // What is wrong with the text has been said.
        guard let text = reading.text("feature-gates"), let gates = try? MemberSetting.gates(text) else { return }
        for (flag, feature) in Self.features where reading.has(flag) {
            guard let isOn = gates[feature] else { continue }
            reading.problems.append(
                "cannot specify both flags: --\(flag) and --feature-gates=\(feature)=\(isOn) at the same time, "
                    + "please just use --feature-gates=\(feature)=\(isOn)")
        }
        if gates["LeaseCheckpointPersist"] == true, !self.configuration.leaseCheckpoint {
            reading.problems.append(
                "enabling feature gate LeaseCheckpointPersist requires enabling feature gate LeaseCheckpoint")
        }
    }
}

extension MemberConfiguration {
    /// What etcd 3.6 calls its experiments, and whether the member does it.
    package var features: [(name: String, isOn: Bool)] {
        [
            ("CompactHashCheck", false), ("InitialCorruptCheck", self.initialCorruptCheck),
            ("LeaseCheckpoint", self.leaseCheckpoint), ("LeaseCheckpointPersist", self.leaseCheckpoint),
            ("SetMemberLocalAddr", false), ("StopGRPCServiceOnDefrag", false),
        ]
    }
}

extension MemberLevel {
    /// Entries between two snapshots, where nothing is said.
    fileprivate var snapshotCount: UInt64 { self < .v36 ? 100_000 : 10_000 }
}
