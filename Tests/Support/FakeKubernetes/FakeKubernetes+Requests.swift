package import KubernetesClient
package import Platform
internal import Synchronization

/// What came over the connection, and what befalls it.
extension FakeKubernetes {
    /// All requests that came, in order.
    package var requests: [KubernetesRequest] { self.state.withLock { $0.requests } }

    /// How often each thing was asked for: `["patch etcdclusters.quorate.dev/status": 2, "watch pods": 1]`.
    package var counts: [String: Int] { self.state.withLock { $0.counts } }

    /// Counts from none again.
    package func forgetRequests() {
        self.state.withLock { state in
            state.requests = []
            state.counts = [:]
        }
    }

    /// Decides what happens to each request from now on, by its number since the start or ``forgetRequests()``; nil lets it
    /// pass.
    package func disturb(_ fault: (@Sendable (_ number: Int, _ request: KubernetesRequest) -> RequestFault?)?) {
        self.state.withLock { $0.fault = fault }
    }

    /// After ``RequestFault/last``: another controller speaks now. No fault is left.
    package func reconnect() {
        self.state.withLock { state in
            state.isCut = false
            state.fault = nil
        }
    }

    /// From now on requests have only the rights that these `Role`s and `ClusterRole`s give.
    package func allowOnly(_ roles: [Node]) { self.state.withLock { $0.roles = roles } }

    /// All rights that requests have needed so far, in the words of ``counts``; and those of them that they did not have.
    package var rights: (needed: Set<String>, missing: Set<String>) { self.state.withLock { ($0.needed, $0.missing) } }

    /// The rights that some roles give, in the same words.
    package static func rights(in roles: [Node]) -> Set<String> { Set(roles.flatMap { NeededRight.texts(in: $0) }) }

    /// Answers what the server passes on to a service.
    package func serve(_ namespace: String, _ service: String, _ response: @escaping ServedRequests) {
        self.state.withLock { $0.services["\(namespace)/\(service)"] = response }
    }

    /// All watches end, as they do when a server goes.
    package func endWatches() { self.wake { $0.breaks += 1 } }

    /// Forgets the history, as servers do every five minutes: watches that begin before now get 410, and lists that are half
    /// told.
    package func compact() { self.withServer { $0.compact() } }

    /// All objects as they are now.
    package func backup() -> KubernetesBackup { KubernetesBackup(server: self.state.withLock { $0.server }) }

    /// Puts objects back, and their versions with them. What runs on nodes runs on.
    package func restore(_ backup: KubernetesBackup) {
        self.wake { state in
            var server = backup.server
            server.machines = state.server.machines
            server.random = state.server.random
            server.worked = nil
            state.server = server
            state.breaks += 1
        }
    }
}

/// What ``FakeKubernetes/backup()`` has kept.
package struct KubernetesBackup: Sendable {
    let server: APIServer
}
