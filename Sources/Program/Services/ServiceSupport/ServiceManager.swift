internal import Glibc
internal import Platform
internal import ServiceLifecycle
internal import Synchronization

/// Who started this program as a service and wants to hear how it goes: systemd, under `Type=notify`.
///
/// Source: sd_notify(3).
package struct ServiceManager: Sendable {
    package enum News: String, Sendable {
        case ready = "READY=1"
        case stopping = "STOPPING=1"
    }

    /// This program's own. It is taken out of the environment: what a member or a command that is started from here told would
    /// be taken for news of this program.
    package static let own: ServiceManager = {
        let socket = ProcessEnvironment.variable("NOTIFY_SOCKET")
        unsafe unsetenv("NOTIFY_SOCKET")
        return ServiceManager(socket: socket)
    }()

    /// A path, or after `@` a name without a file; nil or empty where nobody wants to hear.
    let socket: String?

    /// - Parameter warn: Told what went wrong. The program can go on; what becomes of it, the service manager decides.
    package func tell(_ news: News, warn: (String) -> Void) {
        guard let socket = self.socket, !socket.isEmpty else { return }
        if let reason = Self.send(news.rawValue, to: socket) {
            warn("could not send \(news.rawValue) to the service manager at NOTIFY_SOCKET \(socket): \(reason)")
        }
    }

    /// - Returns: Why it could not be sent.
    private static func send(_ text: String, to socket: String) -> String? {
        var name = Array(socket.utf8)
        var address = sockaddr_un()
        let capacity = MemoryLayout.size(ofValue: address.sun_path)
        guard name[0] == UInt8(ascii: "/") || name[0] == UInt8(ascii: "@"), name.count < capacity else {
            return "expected an absolute path, or @ and a name, of at most \(capacity - 1) bytes"
        }
        if name[0] == UInt8(ascii: "@") { name[0] = 0 }
        address.sun_family = sa_family_t(AF_UNIX)
        unsafe withUnsafeMutableBytes(of: &address.sun_path) { unsafe $0.copyBytes(from: name) }
        // A name without a file is as long as it is said to be: no zero ends it.
        let length = socklen_t(MemoryLayout<sa_family_t>.size + name.count)
        let descriptor = Glibc.socket(AF_UNIX, Int32(SOCK_DGRAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
        guard descriptor >= 0 else { return unsafe String(cString: strerror(errno)) }
        defer { close(descriptor) }
        let bytes = Array(text.utf8)
        while true {
            let sent = unsafe withUnsafePointer(to: &address) { address in
                unsafe address.withMemoryRebound(to: sockaddr.self, capacity: 1) { address in
                    unsafe sendto(descriptor, bytes, bytes.count, Int32(MSG_NOSIGNAL), address, length)
                }
            }
            if sent == bytes.count { return nil }
            if errno != EINTR { return unsafe String(cString: strerror(errno)) }
        }
    }
}

/// Notifies systemd when all servers are ready, and when the program starts to shut down.
final class ServiceNotifier: Service {
    private let manager: ServiceManager
    private let awaited: Atomic<Int>
    private let warn: @Sendable (String) -> Void

    /// - Parameter servers: How many there are. Each calls ``serverRuns()`` once.
    init(_ manager: ServiceManager, servers: Int, warn: @escaping @Sendable (String) -> Void) {
        self.awaited = Atomic(servers)
        self.manager = manager
        self.warn = warn
    }

    func serverRuns() {
        let left = self.awaited.subtract(1, ordering: .acquiringAndReleasing).newValue
        if left == 0 { self.manager.tell(.ready, warn: self.warn) }
    }

    /// Services end in reverse order: as the last of its group it speaks before the others end.
    func run() async throws {
        try? await gracefulShutdown()
        self.manager.tell(.stopping, warn: self.warn)
    }
}
