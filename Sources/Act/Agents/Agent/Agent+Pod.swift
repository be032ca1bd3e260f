internal import HTTPServer
internal import Logging
internal import Platform
package import Runtimes

extension Agent {
    /// What is different in a pod. It has one member, whose process ends with the agent.
    package struct Pod: Sendable {
        /// Where the pod's Secret is mounted, which Kubernetes keeps up to date.
        package var identity: AgentIdentity
        /// Where the agent and its member listen. ``Configuration/host`` is the name at which they are reached.
        package var listenAddresses: ListenAddresses
        var probePort = 7303
        /// Whether it is there to have files read, and runs no member: one that is none any more must not come back.
        package var onlyReads = false
        /// The cluster of its member. A volume may have data of others: of those that had it before. Nil where that is not
        /// known.
        package var clusterUID: String?
        /// How long the member may take to end in order. Kubernetes gives the pod a minute.
        package var grace: Duration = .seconds(45)
        /// Gets the lines of the member's log, for `kubectl logs`.
        package var output: @Sendable ([UInt8]) -> Void = { _ in }

        package init(identity: AgentIdentity, listenAddresses: ListenAddresses) {
            self.identity = identity
            self.listenAddresses = listenAddresses
        }
    }
}

extension Agent.Pod {
    func startProbes() async throws -> HTTPServer {
        let readiness = MemberReadiness(url: self.listenAddresses.healthURL)
        var probes = PodProbes(isReady: { await readiness.isReady() })
        probes.metrics = { await readiness.ask("/metrics").flatMap { $0.status == 200 ? $0.text : nil } }
        return try await probes.start(host: self.listenAddresses.address, port: self.probePort)
    }
}

extension Agent {
    /// Takes over what the pod's Secret has, once it is newer.
    func followIdentity(of pod: Pod) async {
        while (try? await self.clock.sleep(for: .seconds(10))) != nil {
            do throws(RuntimeError) {
                switch try self.identity.renew(from: pod.identity, on: self.disk) {
                case .kept: continue
                case .renewed: break
                case .ofOtherControllers: try await self.gate.begin()
                }
                self.log.notice("this agent has a new certificate")
            } catch {
                self.log.warning("the certificate of this agent could not be renewed: \(error)")
            }
        }
    }

    /// Relays the member's log from now on. Once the task is cancelled it relays what is left, and ends.
    func relayLog(of pod: Pod) -> Task<Void, Never> {
        let start = LogRelay(below: self.clusters, disk: self.disk)
        return Task {
            var (relay, isRunning) = (start, true)
            while isRunning {
                isRunning = (try? await self.clock.sleep(for: .milliseconds(500))) != nil
                while case let lines = relay.newLines(), !lines.isEmpty { pod.output(lines) }
            }
        }
    }

    /// Ends the member in order, so that a leader hands over: nothing outlives the first process of a container.
    func endMembers(of pod: Pod) async {
        do throws(RuntimeError) { try await self.runtime.endAll(below: self.clusters, grace: pod.grace) } catch {
            self.log.warning("the member did not shut down gracefully: \(error)")
        }
    }
}
