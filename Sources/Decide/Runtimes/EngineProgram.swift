internal import Glibc
internal import Platform

/// A program that runs members, and its version.
struct EngineProgram: Hashable, Sendable {
    var type: EngineType
    /// Absolute.
    var path: String
    /// `3.5.1`
    var version: String

    /// Whether the version is the wanted one: `3.5` is any `3.5.x`.
    func matches(_ wanted: String) -> Bool {
        let (mine, other) = (self.version.split(separator: "."), wanted.split(separator: "."))
        return !other.isEmpty && mine.starts(with: other)
    }

    /// Whether the version is at least `major.minor`.
    func isAtLeast(_ major: Int, _ minor: Int) -> Bool {
        EtcdLevel(self.version).map { $0 >= EtcdLevel(major, minor) } ?? false
    }

    /// See ``ReleaseVersion/mayLoseEntries``.
    var mayLoseEntries: Bool { self.type == .etcd && ReleaseVersion(self.version)?.mayLoseEntries == true }

    /// The arguments before a member's flags. A `quorate` keeps the API and disk of 3.5 where nothing is said, so that one that
    /// knows no other takes these arguments too.
    var subcommand: [String] {
        switch self.type {
        case .etcd: return []
        case .native:
            let level = self.version.split(separator: ".").prefix(2).joined(separator: ".")
            return level.isEmpty || level == "3.5" ? ["member"] : ["member", "--etcd-version", level]
        }
    }

    /// The version in the output of `--version`, whose first line is `etcd Version: 3.4.23`.
    static func version(in output: String) -> String? {
        let prefix = "etcd Version: "
        let line = output.split(separator: "\n").first { $0.hasPrefix(prefix) }
        return line.map { String($0.dropFirst(prefix.count)) }
    }
}

/// Identifies a program's file until it changes.
struct ProgramFile: Hashable, Sendable {
    var path: String
    var info: FileInfo
}

/// What a program was asked for its version with. The native engine's depends on it.
struct VersionQuestion: Hashable, Sendable {
    var program: ProgramFile
    var arguments: [String]
}

extension EngineType {
    /// The name of its program's file.
    var program: String {
        switch self {
        case .etcd: "etcd"
        case .native: "quorate"
        }
    }
}

extension EngineChoice {
    /// Where a program of this choice may be, in order of preference: in `binaryDirectory`, then, of etcd, on `PATH`, and of
    /// the native engine where `quorate` itself is, so that members are of the same build as their controller.
    func candidates(path: String, native: [String]) -> [String] {
        var programs = [self.binaryDirectory].compactMap { $0 }.map { "\($0)/\(self.type.program)" }
        switch self.type {
        case .etcd: programs += path.split(separator: ":").map { "\($0)/\(self.type.program)" }
        case .native: programs += native
        }
        var seen: Set<String> = []
        return programs.filter { $0.hasPrefix("/") && seen.insert($0).inserted }
    }

    /// The error for a missing engine. It says what to install.
    func missing(found: [String], native: String?) -> RuntimeError {
        let seen = found.isEmpty ? "" : " (\(found.joined(separator: ", ")))"
        let isLevel = self.version.split(separator: ".").prefix(2).joined(separator: ".")
        switch (self.type, isLevel) {
        case (.native, "3.5"), (.native, "3.6"), (.native, "3.7"):
            return RuntimeError(
                .engineMissing,
                "found no quorate binary to run members of etcd \(isLevel) with\(seen): restore it to "
                    + "\(native ?? "its previous location"), or set spec.engine.binaryDirectory to the directory that "
                    + "holds it")
        case (.native, _):
            return RuntimeError(
                .engineMissing,
                "no native engine \(self.version)\(seen): it supports etcd 3.5 to 3.7; use version 3.5, 3.6 or 3.7")
        case (.etcd, let level):
            let advice =
                switch level {
                case "3.4": "install it with `apt-get install etcd-server etcd-client`"
                default:
                    "install it from https://github.com/etcd-io/etcd/releases and set spec.engine.binaryDirectory to its "
                        + "directory"
                }
            let words = found.isEmpty ? " (no etcd is installed)" : seen
            return RuntimeError(
                .engineMissing, "no etcd \(self.version) on this host\(words): \(advice), or use type Native")
        }
    }
}

extension ProcessRuntime {
    package func checkEngine(of cluster: RuntimeConfiguration) async throws(RuntimeError) {
        _ = try self.allPlaces(of: cluster)
        let engine: EngineProgram
        do throws(RuntimeError) { engine = try await self.engine(for: cluster.engine) } catch {
            // A pod gets the program only with its next image, after its member was stopped.
            guard self.settings.listenAddresses != nil else { throw error }
            let expected = EngineProgram(type: cluster.engine.type, path: "", version: cluster.engine.version)
            try await self.checkData(of: cluster, for: expected)
            throw error
        }
        try await self.checkData(of: cluster, for: engine)
    }

    private func checkData(of cluster: RuntimeConfiguration, for engine: EngineProgram) async throws(RuntimeError) {
        let places = try self.allPlaces(of: cluster)
        guard engine.type == .etcd, engine.isAtLeast(3, 6) else { return }
        for (directory, record) in places where record.ran && record.engineVersion != engine.version {
            if case .foreign = try self.claim(of: cluster, on: record, in: directory) { continue }
            // It reads the whole WAL, and other clusters' members must not wait for that.
            let refusal = await withCheckedContinuation { [check = self.settings.checkData] continuation in
                startThread(named: "check") { continuation.resume(returning: check(directory.data, engine.version)) }
            }
            if let refusal { throw RuntimeError(.refused, "\(record.name) cannot run etcd \(engine.version): \(refusal)") }
        }
    }

    /// Where a program of a choice may be. What members ran that were taken over comes last: it is often on no `PATH`.
    func programs(for choice: EngineChoice) -> [String] {
        let programs = choice.candidates(path: self.environment["PATH"] ?? "", native: self.nativePrograms)
        guard choice.type == .etcd else { return programs }
        return programs + self.takenPrograms.filter { !programs.contains($0) && isOurs($0) }
    }

    /// The first program whose version is the wanted one.
    func engine(for choice: EngineChoice) async throws(RuntimeError) -> EngineProgram {
        let native = self.nativePrograms
        var found: [String] = []
        for path in self.programs(for: choice) {
            let info = try RuntimeError.onDisk { () throws(DiskError) in try self.disk.stat(path) }
            guard let info, !info.isDirectory else { continue }
            do {
                let version = try await self.version(of: ProgramFile(path: path, info: info), as: choice)
                let engine = EngineProgram(type: choice.type, path: path, version: version)
                if engine.matches(choice.version) { return engine }
                found.append("\(path) is \(engine.version)")
            } catch {
                if Task.isCancelled { throw error }
                found.append(error.message)
            }
        }
        throw choice.missing(found: found, native: native.first)
    }

    private func version(of program: ProgramFile, as choice: EngineChoice) async throws(RuntimeError) -> String {
        let arguments = EngineProgram(type: choice.type, path: program.path, version: choice.version).subcommand + ["--version"]
        let question = VersionQuestion(program: program, arguments: arguments)
        if let version = self.versions[question] { return version }
        let result = try await self.run(program.path, arguments, timeLimit: .seconds(10))
        guard result.ending == .exited(0), let version = EngineProgram.version(in: result.output) else {
            let level = arguments.contains("--etcd-version") ? " of etcd \(choice.version)" : ""
            throw RuntimeError(.other, "\(program.path) \(result.ending) when asked for its version\(level)")
        }
        self.versions[question] = version
        return version
    }
}

/// The file that a process runs; nil where it cannot be told.
func executable(of process: String = "self") -> String? {
    var buffer = [UInt8](repeating: 0, count: 4096)
    let count = unsafe buffer.withUnsafeMutableBytes { bytes in
        unsafe readlink("/proc/\(process)/exe", bytes.baseAddress!.assumingMemoryBound(to: CChar.self), bytes.count)
    }
    guard count > 0, count < buffer.count else { return nil }
    // The kernel marks a file that was replaced, as by an upgrade, as deleted. The new file has the same path.
    let path = String(decoding: buffer[..<count], as: UTF8.self)
    return path.hasSuffix(" (deleted)") ? String(path.dropLast(" (deleted)".utf8.count)) : path
}
