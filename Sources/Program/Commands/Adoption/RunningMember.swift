internal import Glibc
internal import Platform
internal import Resources
internal import Runtimes

extension MemberUnit {
    /// Reads a running member from `/proc`.
    /// - Returns: Nil where it does not run on this machine.
    /// - Throws: `CommandError` where it does and cannot be read.
    init?(_ member: MemberStatus, of cluster: String) throws(CommandError) {
        guard let pid = member.pid else { return nil }
        do throws(RuntimeError) {
            // The controller may be on another machine, where this number is another process's.
            guard try MemberProcesses().runs(pid, on: member.dataDirectory.pathOnMachine) else { return nil }
        } catch { throw CommandError(.failed, error.message) }
        func words(_ file: String) throws(CommandError) -> [String] {
            try InputFile.read("/proc/\(pid)/\(file)").split(separator: 0, omittingEmptySubsequences: false).dropLast().map {
                String(decoding: $0, as: UTF8.self)
            }
        }
        let refusal = CommandError(
            .failed, "\(member.name) (pid \(pid)) cannot be inspected: run this as the member's user, or as root")
        let variables: [String]
        do throws(CommandError) { variables = try words("environ") } catch { throw refusal }
        guard let program = Self.link("/proc/\(pid)/exe"), let directory = Self.link("/proc/\(pid)/cwd") else { throw refusal }
        var environment: [String: String] = [:]
        for variable in variables where variable.hasPrefix("ETCD_") {
            let parts = variable.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false).map(String.init)
            if parts.count == 2 { environment[parts[0]] = parts[1] }
        }
        let status = String(decoding: try InputFile.read("/proc/\(pid)/status"), as: UTF8.self)
        func number(_ name: String) -> Int? {
            let line = status.split(separator: "\n").first { $0.hasPrefix(name) }
            return line?.split(whereSeparator: \.isWhitespace).dropFirst().first.flatMap { Int($0) }
        }
        guard let user = number("Uid:"), let group = number("Gid:") else { throw refusal }
        self.init(
            cluster: cluster, member: member.name, program: program, arguments: Array(try words("cmdline").dropFirst()),
            environment: environment, user: user, group: group, dataDirectory: member.dataDirectory.pathOnMachine,
            workingDirectory: directory)
        let groups = status.split(separator: "\n").first { $0.hasPrefix("Groups:") } ?? ""
        self.groups = groups.split(whereSeparator: \.isWhitespace).compactMap { Int($0) }
    }

    /// Where a link leads. A file that was replaced since, as a program by an upgrade, has the same path.
    private static func link(_ path: String) -> String? {
        var buffer = [CChar](repeating: 0, count: 4097)
        let count = unsafe readlink(path, &buffer, 4096)
        guard count > 0 else { return nil }
        let target = String(decoding: buffer[..<count].map { UInt8(bitPattern: $0) }, as: UTF8.self)
        let mark = " (deleted)"
        return target.hasSuffix(mark) ? String(target.dropLast(mark.count)) : target
    }
}

extension String {
    /// A path of another machine stands as `HOST:/PATH`.
    var pathOnMachine: String {
        guard !self.hasPrefix("/"), let colon = self.firstIndex(of: ":") else { return self }
        return String(self[self.index(after: colon)...])
    }
}
