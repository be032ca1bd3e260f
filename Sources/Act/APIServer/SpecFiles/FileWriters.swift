internal import ClusterState
internal import Controller
internal import Glibc
internal import Platform
internal import Synchronization

/// Whether some process has a file open for writing.
enum WriterState: Sendable {
    case open, closed, unknown
}

/// Finds out whether the writer of a file has finished.
protocol FileWriters: Sendable {
    /// Starts to track the files in these directories. Called before each scan.
    func watch(_ directories: Set<String>)
    func state(of path: String) -> WriterState
}

/// Asks the Linux kernel about writers.
///
/// A read lease is exact, also for a writer that started before this process, but only the file's owner and root can take one.
/// For other users' files, inotify reports the writes and the close from the time when the directory is watched.
final class KernelFileWriters: FileWriters {
    private struct Activity {
        /// A lower bound, because inotify merges equal events that follow each other.
        var openCount = 0
        var state = WriterState.unknown
    }

    private struct Events {
        var descriptor: Int32 = -1
        /// By watch descriptor and file name.
        var files: [Int32: [String: Activity]] = [:]
        /// The first half of a rename.
        var moved: (cookie: UInt32, activity: Activity)?
    }

    private let events = Mutex(Events())

    deinit {
        let descriptor = self.events.withLock { $0.descriptor }
        if descriptor >= 0 { close(descriptor) }
    }

    func state(of path: String) -> WriterState { Self.leaseState(of: path) ?? self.eventState(of: path) }

    // MARK: Leases

    /// Nil if this process cannot take a lease on the file.
    static func leaseState(of path: String) -> WriterState? {
        // Whatever is wrong with such a path is reported when it is read.
        var info = stat()
        guard unsafe stat(path, &info) == 0, info.st_mode & S_IFMT == S_IFREG else { return .closed }
        let descriptor = unsafe open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK)
        guard descriptor >= 0 else { return errno == EACCES ? .closed : nil }
        defer { close(descriptor) }
        // NFS and SMB also refuse a lease when nobody writes, and no kernel knows the writers on other hosts.
        guard !self.isRemote(descriptor) else { return .unknown }
        // F_SETSIG and F_SETLEASE, which Glibc declares only with _GNU_SOURCE.
        let (setSignal, setLease): (Int32, Int32) = (10, 1024)
        // A writer that arrives during the lease raises a signal. SIGIO, the default, would end this process; SIGURG is ignored.
        guard fcntl(descriptor, setSignal, SIGURG) == 0 else { return nil }
        guard fcntl(descriptor, setLease, F_RDLCK) == 0 else { return errno == EAGAIN ? .open : nil }
        _ = fcntl(descriptor, setLease, F_UNLCK)
        return .closed
    }

    private static func isRemote(_ descriptor: Int32) -> Bool {
        func rows(_ name: String) -> [[String]] {
            ((try? InputFile.read("/proc/self/\(name)")) ?? []).split(separator: UInt8(ascii: "\n")).map { line in
                line.split { $0 <= UInt8(ascii: " ") }.map { String(decoding: $0, as: UTF8.self) }
            }
        }
        guard let id = rows("fdinfo/\(descriptor)").first(where: { $0.first == "mnt_id:" })?.last,
            let mount = rows("mountinfo").first(where: { $0.first == id }),
            let type = mount.drop(while: { $0 != "-" }).dropFirst().first
        else { return false }
        return ["nfs", "cifs", "smb", "ceph", "9p", "fuse", "virtiofs", "vboxsf"].contains { type.hasPrefix($0) }
    }

    // MARK: inotify

    func watch(_ directories: Set<String>) {
        self.events.withLock { events in
            for directory in directories { _ = Self.addWatch(directory, &events) }
            Self.drain(&events)
        }
    }

    /// What the events since ``watch(_:)`` say about a file.
    func eventState(of path: String) -> WriterState {
        let parts = ClusterPaths.canonical(path).split(separator: "/")
        return self.events.withLock { events in
            let watch = Self.addWatch("/" + parts.dropLast().joined(separator: "/"), &events)
            Self.drain(&events)
            return events.files[watch]?[String(parts.last ?? "")]?.state ?? .unknown
        }
    }

    /// - Returns: The watch descriptor, which is the same for each call; -1 if the directory cannot be watched.
    private static func addWatch(_ directory: String, _ events: inout Events) -> Int32 {
        if events.descriptor < 0 { events.descriptor = inotify_init1(O_NONBLOCK | O_CLOEXEC) }
        let flags: [Int32] = [
            IN_OPEN, IN_MODIFY, IN_CLOSE_WRITE, IN_CLOSE_NOWRITE, IN_MOVED_FROM, IN_MOVED_TO, IN_DELETE, IN_EXCL_UNLINK,
            IN_MASK_ADD,
        ]
        return unsafe inotify_add_watch(events.descriptor, directory, UInt32(flags.reduce(0, |)))
    }

    private static func drain(_ events: inout Events) {
        let descriptor = events.descriptor
        guard descriptor >= 0 else { return }
        var buffer = [UInt8](repeating: 0, count: 16_384)
        // The limit is for a directory so busy that its queue is never empty.
        for _ in 0..<256 {
            let count = unsafe buffer.withUnsafeMutableBytes { unsafe read(descriptor, $0.baseAddress, $0.count) }
            guard count > 0 else { return }
            var offset = 0
            // An event is four 32-bit words (wd, mask, cookie, len), and a name that is padded with zeros to len bytes.
            while offset + 16 <= count {
                let words = stride(from: offset, to: offset + 16, by: 4).map { start in
                    UInt32(bigEndian: buffer[start..<start + 4].reduce(UInt32(0)) { $0 << 8 | UInt32($1) })
                }
                let end = min(count, offset + 16 + Int(words[3]))
                let name = String(decoding: buffer[offset + 16..<end].prefix { $0 != 0 }, as: UTF8.self)
                self.record(Int32(bitPattern: words[1]), of: name, in: Int32(bitPattern: words[0]), cookie: words[2], &events)
                offset = end
            }
        }
    }

    private static func record(_ mask: Int32, of name: String, in watch: Int32, cookie: UInt32, _ events: inout Events) {
        var activity = events.files[watch]?.removeValue(forKey: name) ?? Activity()
        switch mask {
        case IN_OPEN: activity.openCount += 1
        // Setting the modification time by path, as rsync does, is a modification that no close follows.
        case IN_MODIFY: activity.state = activity.openCount > 0 ? .open : .unknown
        case IN_CLOSE_WRITE: activity = Activity(state: .closed)
        case IN_CLOSE_NOWRITE:
            activity.openCount = max(0, activity.openCount - 1)
            if activity.openCount == 0, activity.state == .open { activity.state = .unknown }
        case IN_MOVED_TO: activity = events.moved.flatMap { $0.cookie == cookie ? $0.activity : nil } ?? Activity()
        default:
            if mask == IN_MOVED_FROM { events.moved = (cookie, activity) }
            if mask == IN_IGNORED { events.files[watch] = nil }
            if mask == IN_Q_OVERFLOW { events.files = [:] }
            return
        }
        events.files[watch, default: [:]][name] = activity
    }
}
