internal import EtcdWire

/// The disk, the machine, and the database's size.
extension MemberEventLog {
    // MARK: Slow

    mutating func synced(_ file: File, _ took: Duration, at uptime: Duration) -> [MemberLogLine] {
        // The copy is synced by another thread, and nobody waits for it.
        if file == .database, self.defragmentation != nil { return [] }
        let isNew =
            switch file {
            case .log: self.slowLogSyncs.add(took, at: uptime)
            case .database: self.slowDatabaseSyncs.add(took, at: uptime)
            }
        return isNew ? [Self.slow(file, "took \(took.forPeople)", count: 1, took)] : []
    }

    private static func slow(_ file: File, _ text: String, count: Int, _ longest: Duration) -> MemberLogLine {
        let limit = Self.slowSync
        return MemberLogLine(
            .warning, "slow fdatasync of the \(file.rawValue): \(text), where less than \(limit.forPeople) is expected",
            ["file": file.rawValue, "took": longest.inField, "expected-duration": limit.inField, "count": "\(count)"])
    }

    /// The member's thread did nothing for so long.
    mutating func paused(_ took: Duration, at uptime: Duration) -> [MemberLogLine] {
        self.pauses.add(took, at: uptime) ? [self.pause("took \(took.forPeople)", count: 1, took)] : []
    }

    private func pause(_ text: String, count: Int, _ longest: Duration) -> MemberLogLine {
        let leads = self.view.leader == self.identity.memberID
        let begin = leads ? "leader failed to send out heartbeat on time" : "this member stalled"
        return MemberLogLine(
            .warning,
            "\(begin): \(text), where \(self.heartbeatInterval.forPeople) is expected; the host is overloaded or "
                + "was suspended, or its disk is slow",
            ["took": longest.inField, "expected-duration": self.heartbeatInterval.inField, "count": "\(count)"])
    }

    mutating func lookAtDisk(at uptime: Duration) -> [MemberLogLine] {
        func again(_ count: Int, _ longest: Duration) -> String {
            "\(count) times more since the last line, up to \(longest.forPeople)"
        }
        var lines: [MemberLogLine] = []
        for (file, news) in [
            (File.log, self.slowLogSyncs.news(at: uptime)), (.database, self.slowDatabaseSyncs.news(at: uptime)),
        ] {
            switch news {
            case .again(let count, let longest): lines.append(Self.slow(file, again(count, longest), count: count, longest))
            case .over(let count):
                let text = "syncs of the \(file.rawValue) are fast again; \(count) were slow"
                lines.append(MemberLogLine(.info, text, ["file": file.rawValue, "count": "\(count)"]))
            case nil: break
            }
        }
        switch self.pauses.news(at: uptime) {
        case .again(let count, let longest): lines.append(self.pause(again(count, longest), count: count, longest))
        case .over(let count):
            let text = "this member no longer stalls; it stalled \(count) times"
            lines.append(MemberLogLine(.info, text, ["count": "\(count)"]))
        case nil: break
        }
        return lines
    }

    // MARK: Size

    func seeAlarms(_ before: View) -> [MemberLogLine] {
        let view = self.view
        guard view.alarms != before.alarms else { return [] }
        let raised = view.alarms.filter { !before.alarms.contains($0) }.map { alarm in
            let name = alarm.alarm.protobufName
            var text = "alarm raised: \(name) by \(self.name(of: alarm.memberID)): "
            switch alarm.alarm {
            case .noSpace:
                text +=
                    "the database has reached its quota, and writes are refused; this member's has "
                    + "\(view.databaseBytes.inMegabytes) of \(view.quotaBytes.inMegabytes). "
                    + "Compact, defragment, then etcdctl alarm disarm"
            case .corrupt:
                text += "its data differs from that of the others, and requests are refused. Replace the member, then disarm"
            case .none: text += "unknown"
            }
            let fields = ["alarm": name, "bytes": "\(view.databaseBytes)", "quota": "\(view.quotaBytes)"]
            return MemberLogLine(
                alarm.alarm == .corrupt ? .error : .warning, text, self.fields(of: alarm.memberID).merging(fields) { $1 })
        }
        let over = before.alarms.filter { !view.alarms.contains($0) }.map { alarm in
            let name = alarm.alarm.protobufName
            return MemberLogLine(
                .info, "alarm disarmed: \(name) by \(self.name(of: alarm.memberID))",
                self.fields(of: alarm.memberID).merging(["alarm": name]) { $1 })
        }
        return raised + over
    }

    mutating func seeDefragmentation(at uptime: Duration) -> [MemberLogLine] {
        let bytes = self.view.databaseBytes
        guard let defragmentation else {
            if self.view.isDefragmenting { self.defragmentation = (uptime, bytes) }
            return []
        }
        guard !self.view.isDefragmenting else { return [] }
        self.defragmentation = nil
        let took = uptime - defragmentation.began
        return [
            MemberLogLine(
                .info,
                "finished defragmenting: the database had \(defragmentation.bytes.inMegabytes), and has \(bytes.inMegabytes) "
                    + "now; it took \(took.forPeople)",
                ["took": took.inField, "bytes-before": "\(defragmentation.bytes)", "bytes": "\(bytes)"])
        ]
    }
}
