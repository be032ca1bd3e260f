package import Backups
internal import ClusterState
internal import EtcdWire
package import Platform
package import Resources
internal import Synchronization

/// Requests each cluster's heartbeat URL while its backups are good. No message ever has the URL.
package final class Heartbeats: Sendable {
    /// Requests a URL without following redirects, and returns why that failed; nil if it succeeded.
    package typealias Request = @Sendable (_ url: String) async -> String?

    private struct Entry {
        var spec: HeartbeatSpec
        /// By the clock's uptime.
        var dueAt: Duration
        var isRunning = true
        var failure: String?
    }

    private static let maxURLSize = 4096

    private let allowedURLs: [String]?
    private let request: Request
    private let disk: any Disk
    private let secrets: (any BackupStores)?
    private let clock: any WallClock
    /// By the cluster's uid.
    private let entries = Mutex<[String: Entry]>([:])

    package init(
        allowedURLs: [String]?, disk: any Disk, secrets: (any BackupStores)?, clock: any WallClock,
        request: @escaping Request
    ) {
        self.allowedURLs = allowedURLs
        self.request = request
        self.disk = disk
        self.secrets = secrets
        self.clock = clock
    }

    package func failure(of cluster: EtcdCluster) -> String? {
        self.entries.withLock { $0[cluster.metadata.uid] }.flatMap {
            $0.spec == cluster.spec.backup?.heartbeat ? $0.failure : nil
        }
    }

    package func forget(_ uid: String) { self.entries.withLock { $0[uid] = nil } }

    /// Starts a request if one is due, and does not wait for it.
    /// - Parameter cluster: With the status that was just decided.
    @discardableResult
    package func sendIfDue(for cluster: EtcdCluster) -> Task<Void, Never>? {
        let (uid, uptime) = (cluster.metadata.uid, self.clock.uptime())
        guard let spec = cluster.spec.backup?.heartbeat, Self.shouldSend(for: cluster) else {
            // No request is made that would show whether the last failure still holds.
            self.entries.withLock { $0[uid]?.failure = nil }
            return nil
        }
        let isDue = self.entries.withLock { entries in
            let last = entries[uid].flatMap { $0.spec == spec ? $0 : nil }
            if let last, last.isRunning || uptime < last.dueAt { return false }
            entries[uid] = Entry(spec: spec, dueAt: uptime + spec.interval, failure: last?.failure)
            return true
        }
        guard isDue else { return nil }
        return Task {
            let failure: String?
            do {
                let url = try await blocking { try self.url(spec, of: cluster) }
                failure = await self.request(url).map { "The heartbeat's request failed: \($0)." }
            } catch {
                failure = "The heartbeat is not sent: \(error)."
            }
            self.entries.withLock { entries in
                guard entries[uid]?.spec == spec else { return }
                entries[uid]?.isRunning = false
                entries[uid]?.failure = failure
            }
        }
    }

    /// Whether this controller is making backups, and no finding is a failure. The heartbeat's own failure is retried.
    private static func shouldSend(for cluster: EtcdCluster) -> Bool {
        let isStopped = cluster.spec.backup?.archive == nil && (cluster.spec.paused || cluster.spec.backup?.suspend == true)
        return !isStopped && !cluster.status.isStandby && cluster.status.standby == nil
            && (planted(.heartbeatIgnoresFindings)
                || !cluster.status.backup.findings.contains { $0.severity.isFailure && $0.conditionKind != .heartbeatSent })
    }

    /// Reads the URL, and checks that it may be requested. Blocks.
    private func url(_ spec: HeartbeatSpec, of cluster: EtcdCluster) throws -> String {
        let (text, source): (String, String)
        if let name = spec.urlSecret.map({ SecretName(namespace: cluster.metadata.namespace, name: $0.name) }) {
            guard let secrets else { throw BackupError.noKubernetes(name) }
            (text, source) = (try secrets.secret(name)["url"] ?? "", "the key url of \(name)")
        } else {
            guard self.allowedURLs == nil, let path = ClusterPaths(cluster).urlFile(of: spec) else {
                throw BackupError(.refused, "on Kubernetes, a spec cannot name the operator's files: use urlSecret")
            }
            (text, source) = (
                String(decoding: try self.disk.bytes(of: path, limit: Int64(Self.maxURLSize) + 1), as: UTF8.self), path
            )
        }
        let words = text.split { $0.isWhitespace || $0 == "\u{FEFF}" }
        guard words.count == 1, let url = words.first.map(String.init), url.utf8.count < Self.maxURLSize,
            ["https://", "http://"].contains(where: url.hasPrefix), url.utf8.allSatisfy({ (0x21..<0x7F).contains($0) })
        else { throw BackupError(.refused, "\(source) must hold one http:// or https:// URL in ASCII, and nothing else") }
        guard self.allowedURLs?.contains(where: { Self.isWithin(url, $0) }) ?? true else {
            throw BackupError(
                .refused,
                "the address in \(source) is not allowed. An administrator can start the operator with --allow-heartbeat "
                    + "https://HOST, or set the chart's allowedHeartbeats")
        }
        return url
    }

    /// `https://a.example` covers neither `https://a.example.net` nor `https://a.example@other`.
    private static func isWithin(_ url: String, _ allowed: String) -> Bool {
        let origin = allowed.hasSuffix("/") ? String(allowed.dropLast()) : allowed
        return url == origin || url.hasPrefix("\(origin)/")
    }
}
