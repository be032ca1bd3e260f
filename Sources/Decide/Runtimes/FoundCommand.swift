internal import Glibc
internal import Platform

/// How an etcd was started that runs on this machine, whoever did it: read from `/proc`.
struct FoundCommand: Sendable, Hashable {
    /// Without the program.
    var arguments: [String]
    /// `ETCD_…`
    var environment: [String: String]
    /// See ``FoundProcess/settings``.
    var settings: [String: String]
    /// A configuration file that could not be read.
    var unreadFile: String?
    /// Whether it is another user's, so that most of it is not to be seen.
    var isHidden = false
    /// As its process sees it; absolute.
    var dataDirectory: String
    /// The directory that the process was started in, from where its paths count.
    let workingDirectory: String
    let pid: Int32

    /// Nil for a process that is no member of etcd, or not to be seen.
    init?(_ pid: Int32) throws(RuntimeError) {
        // The last argument ends with a zero too, and one between may be empty.
        let line = try readFile("/proc/\(pid)/cmdline").split(separator: 0, omittingEmptySubsequences: false).dropLast()
        let words = line.map { String(decoding: $0, as: UTF8.self) }
        guard let program = words.first, program.split(separator: "/").last == "etcd" else { return nil }
        self.arguments = Array(words.dropFirst())
        // etcd has commands that make it something else: gateway, grpc-proxy.
        if let first = self.arguments.first, !first.hasPrefix("-") { return nil }
        let own = readLink("/proc/\(pid)/cwd")
        let directory = own ?? "/"
        self.pid = pid
        self.workingDirectory = directory
        self.isHidden = own == nil
        self.environment = [:]
        let variables = try readFile("/proc/\(pid)/environ").split(separator: 0)
        for variable in variables where variable.starts(with: Array("ETCD_".utf8)) {
            let parts = variable.split(separator: UInt8(ascii: "="), maxSplits: 1, omittingEmptySubsequences: false)
            guard parts.count == 2 else { continue }
            self.environment[String(decoding: parts[0], as: UTF8.self)] = String(decoding: parts[1], as: UTF8.self)
        }
        let settings = try EtcdSettings(arguments: self.arguments, environment: self.environment) { file throws(RuntimeError) in
            try readFile("/proc/\(pid)/root" + Self.absolute(file, in: directory))
        }
        self.settings = settings.values
        self.unreadFile = settings.unreadFile
        self.dataDirectory = ""
        self.dataDirectory = self.absolute(self.settings["data-dir"] ?? "\(self.name).etcd")
    }

    var name: String { self.settings["name"] ?? "default" }

    /// Where its data is for everybody on this machine, without links; nil where its files are its own, as in a container.
    var visibleDirectory: String? {
        guard let own = fileIdentity(of: "/proc/\(self.pid)/root\(self.dataDirectory)"),
            own == fileIdentity(of: self.dataDirectory)
        else { return nil }
        return resolved(self.dataDirectory)
    }

    /// Completes a path that the process was given.
    func absolute(_ path: String) -> String { Self.absolute(path, in: self.workingDirectory) }

    private static func absolute(_ path: String, in directory: String) -> String {
        let path = String(path.trimmingPrefix(UnixUser.workingDirectory + "/"))
        return path.hasPrefix("/") ? path : (directory == "/" ? "" : directory) + "/" + path
    }

    func urls(_ flag: String, _ otherwise: String) -> [String] {
        (self.settings[flag] ?? otherwise).split(separator: ",").map { url in
            String(url.drop { $0 == " " }.prefix { $0 != " " })
        }
    }
}

/// The device and number of the file at a path.
private func fileIdentity(of path: String) -> [UInt64]? {
    var info = stat()
    guard unsafe stat(path, &info) == 0 else { return nil }
    return [UInt64(info.st_dev), UInt64(info.st_ino)]
}

/// A path without links; nil where nothing is.
private func resolved(_ path: String) -> String? {
    guard let text = unsafe realpath(path, nil) else { return nil }
    defer { unsafe free(text) }
    return unsafe String(cString: text)
}

/// Where the data directory of a member is that was taken over: its place has a link to it. Nil for all others.
func linkTarget(_ dataDirectory: String) -> String? {
    readLink(dataDirectory) == nil ? nil : resolved(dataDirectory)
}

/// What a symbolic link says; nil for what is none.
func readLink(_ path: String) -> String? {
    var buffer = [UInt8](repeating: 0, count: 4096)
    let count = unsafe buffer.withUnsafeMutableBytes { bytes in
        unsafe readlink(path, bytes.baseAddress!.assumingMemoryBound(to: CChar.self), bytes.count)
    }
    return count > 0 && count < buffer.count ? String(decoding: buffer[..<count], as: UTF8.self) : nil
}
