internal import EtcdWire
internal import MemberCore

/// Clients that write one key after the other, each once, and read them all, whatever becomes of their cluster. A write that
/// was acknowledged is there in every read that began later; and after a restore to a revision, exactly those up to it are.
struct ClusterClients {
    private struct Write {
        /// The cluster that holds it.
        var cluster: UInt64
        var revision: Int64
    }

    private enum Question {
        case write(Int)
        /// Which writes had been acknowledged when it was asked.
        case read(Set<Int>)
    }

    static let all = RangeRequest(key: Array("w".utf8), rangeEnd: Array("x".utf8), keysOnly: true)
    private static let interval = Duration.milliseconds(700)

    var isBusy = false
    private(set) var violations: [String] = []
    private var written: [Int: Write] = [:]
    /// What a restore has left out, as it said.
    private var lost: Set<Int> = []
    private var waiting: [Int: Question] = [:]
    private var count = 0
    private var next = Duration.zero

    var acknowledged: Int { self.written.count }

    mutating func act(on cluster: inout SimulatedCluster) {
        guard self.isBusy, cluster.now >= self.next else { return }
        self.next = cluster.now + Self.interval
        let members = cluster.members.filter { $0.isUp && $0.pausedUntil <= cluster.now }
        guard !members.isEmpty else { return }
        let (key, put) = self.nextWrite()
        self.waiting[key] = .write(key)
        members[key % members.count].events.append(.call(key, .put(put)))
        guard key % 4 == 0 else { return }
        self.count += 1
        self.waiting[self.count] = .read(Set(self.written.keys))
        members[key / 4 % members.count].events.append(.call(self.count, .range(Self.all)))
    }

    /// The next key's number, and the request that writes it.
    mutating func nextWrite() -> (key: Int, put: PutRequest) {
        self.count += 1
        return (self.count, PutRequest(key: Array("w\(self.count)".utf8), value: Array("\(self.count)".utf8)))
    }

    mutating func receive(from cluster: SimulatedCluster) {
        for (_, call, response) in cluster.answers {
            switch self.waiting.removeValue(forKey: call) {
            case .write(let key): self.note(key, response)
            case .read(let known): if case .success(.range(let range)) = response { self.check(range, since: known) }
            case nil: break
            }
        }
    }

    /// - Returns: Whether the write was acknowledged. One that was not may have happened all the same.
    @discardableResult
    mutating func note(_ key: Int, _ answer: MemberCore.Response?) -> Bool {
        guard case .success(.put(let response))? = answer else { return false }
        self.written[key] = Write(cluster: response.header.clusterID, revision: response.header.revision)
        return true
    }

    /// Compares what was read with what was written.
    /// - Parameter known: The writes that had been acknowledged before it was asked; nil for all.
    mutating func check(_ range: RangeResponse, since known: Set<Int>?) {
        let found = Set(range.kvs.compactMap { Int(String(decoding: $0.key.dropFirst(), as: UTF8.self)) })
        let cluster = range.header.clusterID
        let missing = self.written.filter { key, write in
            write.cluster == cluster && known?.contains(key) != false && !found.contains(key)
        }
        if let first = missing.keys.min(), let write = missing[first] {
            self.violations.append(
                "\(missing.count) acknowledged writes are gone, the first of them w\(first) of revision \(write.revision)")
        }
        if let back = found.intersection(self.lost).min() {
            self.violations.append("w\(back) is there, though the restore said that it is not")
        }
    }

    /// - Parameter cluster: The new one.
    mutating func noteRestore(to revision: Int64, of cluster: UInt64) {
        for (key, write) in self.written where write.cluster != cluster {
            if write.revision <= revision {
                self.written[key]?.cluster = cluster
            } else {
                self.written[key] = nil
                self.lost.insert(key)
            }
        }
    }
}
