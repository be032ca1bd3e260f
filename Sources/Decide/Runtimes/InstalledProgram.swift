internal import Platform

/// The program that a member would be started with now, next to the one that it runs.
package struct InstalledProgram: Sendable, Hashable, Codable {
    /// The release of etcd that it says it is: `3.5.1`
    package var version: String
    /// Whether the member's process runs this very program. Nil where that cannot be told: etcd may be started by a script.
    package var isRunning: Bool?

    package init(version: String, isRunning: Bool?) {
        self.version = version
        self.isRunning = isRunning
    }

    /// Whether a member runs another program than this one; nil where that cannot be told.
    /// - Parameter release: The release that the member says it is, if it answers.
    package func isOther(than release: String?) -> Bool? {
        if let isRunning = self.isRunning { return !isRunning }
        guard let release, !release.isEmpty else { return nil }
        return release != self.version
    }
}

/// What was found to be the program of an engine. It holds until one of the files changes that it was chosen from.
struct ProgramLookup {
    var files: [ProgramFile]
    /// When to look again all the same, as an uptime: a program may have failed to tell its version only once.
    var end: Duration
    /// Nil until it is found, and where there is none.
    var engine: EngineProgram?
}

extension ProcessRuntime {
    /// Notes for each member that runs what it would be started with now.
    func compare(_ members: [MemberProcess], with choice: EngineChoice) -> [MemberProcess] {
        let isAsked = members.contains { $0.pid != nil && $0.engine == choice.type }
        guard isAsked, let engine = self.installed(choice) else { return members }
        return members.map { member in
            guard let pid = member.pid, member.engine == choice.type else { return member }
            var member = member
            member.installed = InstalledProgram(
                version: engine.version, isRunning: choice.type == .native ? self.isRunning(engine.path, as: pid) : nil)
            return member
        }
    }

    /// What a start would run, as far as it is known by now. Programs are asked for their versions beside the look, which one
    /// that hangs must not delay.
    private func installed(_ choice: EngineChoice) -> EngineProgram? {
        let files = self.programs(for: choice).compactMap { path in
            (try? self.disk.stat(path)).flatMap { $0.isDirectory ? nil : ProgramFile(path: path, info: $0) }
        }
        let now = self.clock.uptime()
        var lookup = self.lookups[choice] ?? ProgramLookup(files: [], end: now, engine: nil)
        guard lookup.files != files || lookup.end <= now else { return lookup.engine }
        if lookup.files != files { lookup.engine = nil }
        lookup.files = files
        lookup.end = now + .seconds(600)
        self.lookups[choice] = lookup
        Task {
            let engine = try? await self.engine(for: choice)
            if self.lookups[choice]?.files == files { self.lookups[choice]?.engine = engine }
        }
        return lookup.engine
    }

    /// Whether a process runs what is in a program's file now; nil where that cannot be told. A file that was replaced by the
    /// same bytes, as when a package is installed again, is the same program.
    private func isRunning(_ program: String, as pid: Int32) -> Bool? {
        // The kernel keeps the file that a process runs, though another one has its path by now.
        let running = "/proc/\(pid)/exe"
        guard let old = try? self.disk.stat(running), let new = try? self.disk.stat(program) else { return nil }
        if old == new { return true }
        guard old.size == new.size else { return false }
        if let known = self.comparisons[[old, new]] { return known }
        let isSame = try? self.haveSameBytes(running, program)
        self.comparisons[[old, new]] = isSame
        return isSame
    }

    private func haveSameBytes(_ one: String, _ other: String) throws(DiskError) -> Bool {
        let (first, second) = (try self.disk.open(one, .read), try self.disk.open(other, .read))
        defer {
            try? first.close()
            try? second.close()
        }
        var offset: Int64 = 0
        while true {
            let bytes = try first.read(at: offset, count: 1 << 20)
            guard try second.read(at: offset, count: 1 << 20) == bytes else { return false }
            if bytes.isEmpty { return true }
            offset += Int64(bytes.count)
        }
    }
}
