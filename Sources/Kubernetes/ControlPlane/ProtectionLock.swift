internal import Backups
internal import Platform

/// `.protect.NAME.json` in the backup store: lets one host at a time set its backups up, so that hosts which start together do
/// not each create an identity. Every call blocks.
struct ProtectionLock: Sendable {
    /// Another host's lock. The tag changes whenever that host renews it.
    struct Holder: Sendable, Hashable {
        var host: String
        var tag: String
    }

    private let files: any BackupFiles
    private let name: String
    private let host: String
    private let token: String

    /// - Parameter token: Unique to this run.
    init(of cluster: String, in files: any BackupFiles, host: String, token: String) {
        self.files = files
        self.name = ".protect.\(cluster).json"
        self.host = host
        self.token = token
    }

    /// Takes or renews the lock.
    /// - Parameters:
    ///   - renewal: Differs from that of the last call.
    ///   - expired: A lock that may be replaced.
    /// - Returns: Nil if this run has the lock.
    func acquire(renewal: Int, replacing expired: Holder? = nil) throws(BackupError) -> Holder? {
        let tag = try self.files.stat(self.name)?.tag
        // A host runs one command at a time, so its own earlier run has ended.
        if let tag, tag != expired?.tag, let host = try self.otherHost(), host != self.host {
            return Holder(host: host, tag: tag)
        }
        let node = Node.mapping(["host": .string(self.host), "token": .string(self.token), "renewal": .int(renewal)])
        do throws(BackupError) {
            try self.files.put(self.name, node.json(), if: tag.map { .unchanged($0) } ?? .absent)
            return nil
        } catch {
            guard error.code == .conflict || error.code == .notFound && tag != nil else { throw error }
            return Holder(host: "another host", tag: "")
        }
    }

    /// A lock that cannot be released expires.
    func release() {
        do throws(BackupError) {
            guard try self.otherHost() == nil else { return }
            // The credentials may not allow deletions.
            if (try? self.files.remove([self.name])) == nil { try self.files.put(self.name, Array("{}".utf8), if: .always) }
        } catch {}
    }

    private func otherHost() throws(BackupError) -> String? {
        let node = try self.files.readIfPresent(self.name, limit: 4096).flatMap { try? Node.read(json: $0) }
        return node?["token"]?.string == self.token ? nil : node?["host"]?.string
    }
}
