internal import Platform

/// What really runs on the nodes, whatever the API says of it.
struct Machines {
    struct Run {
        var key: ObjectKey
        /// As it was when it started.
        var pod: Node
        var node: String
        var state: PodState
        var restarts = 0
        /// When its containers start again; nil while they run.
        var startsAt: Timestamp?
        /// Whether an order is being carried out.
        var isStarting = true
        var isStopping = false
    }

    /// By the pods' uids.
    var runs: [String: Run] = [:]
    /// Nodes that nobody hears, and since when.
    var silent: [String: Timestamp] = [:]

    func runs(on node: String) -> [Run] {
        self.runs.values.filter { $0.node == node }.sorted { ($0.key, $0.pod.uid) < ($1.key, $1.pod.uid) }
    }
}

/// What a node has to do next.
enum PodOrder {
    case start(Node)
    case stop(Node)
}

/// The nodes' own part: they start and end what the API says, and tell how it is.
extension APIServer {
    /// Nil when all is as it should be. Who gets an order carries it out and calls ``started(_:_:)`` or ``stopped(_:)``.
    mutating func nextOrder() -> PodOrder? {
        for node in self.table.all("nodes").map(\.key.name) where self.machines.silent[node] == nil {
            for run in self.machines.runs(on: node) where !run.isStarting && !run.isStopping {
                let object = self.table[run.key]
                guard object?.uid != run.pod.uid || object?.isBeingDeleted == true else { continue }
                if let object, object.uid == run.pod.uid, self.isInPreStopHook(object) { continue }
                self.machines.runs[run.pod.uid]?.isStopping = true
                return .stop(run.pod)
            }
            for (key, pod) in self.table.all("pods") where pod.at("spec", "nodeName")?.string == node {
                let phase = pod.at("status", "phase")?.string
                if phase == "Succeeded" || phase == "Failed" { continue }
                if let run = self.machines.runs[pod.uid] {
                    guard !run.isStarting, !run.isStopping, let time = run.startsAt, time <= self.now else { continue }
                    self.machines.runs[pod.uid]?.startsAt = nil
                    self.machines.runs[pod.uid]?.isStarting = true
                    return .start(pod)
                }
                if pod.isBeingDeleted {
                    self.finish(key)
                } else if self.hasAll(pod, on: node) {
                    self.machines.runs[pod.uid] = Machines.Run(
                        key: key, pod: pod, node: node, state: .waiting("ContainerCreating"))
                    return .start(pod)
                }
            }
        }
        return nil
    }

    /// Whether a deleted pod still sleeps in its `preStop` hook. A grace period shorter than the hook ends it at once.
    private func isInPreStopHook(_ pod: Node) -> Bool {
        guard let sleep = pod.at("spec", "containers")?[0]?.at("lifecycle", "preStop", "sleep", "seconds")?.int,
            let grace = pod.metadata["deletionGracePeriodSeconds"]?.int, grace > sleep,
            let end = pod.metadata["deletionTimestamp"]?.string.flatMap({ Timestamp(rfc3339: $0) })
        else { return false }
        return self.now + .seconds(Int64(grace - sleep)) < end
    }

    /// Whether the Secrets of a pod exist, and no other node has its claims.
    private func hasAll(_ pod: Node, on node: String) -> Bool {
        let secrets = (pod.at("spec", "volumes")?.sequence ?? []).compactMap { volume in
            volume.at("secret", "optional") == true ? nil : volume.at("secret", "secretName")?.string
        }
        let namespace = pod.metadata["namespace"]?.string ?? ""
        let hasSecrets = secrets.allSatisfy {
            self.table[ObjectKey(resource: "secrets", namespace: namespace, name: $0)] != nil
        }
        let claims = Set(Self.claims(of: pod))
        return hasSecrets
            && !self.machines.runs.values.contains { run in
                run.key.namespace == namespace && !claims.isDisjoint(with: Self.claims(of: run.pod))
                    && !self.isDetached(run.node)
            }
    }

    /// Volumes leave a node that is gone, one that people say is out of service, and one that was silent for long.
    private func isDetached(_ node: String) -> Bool {
        guard let object = self.table[.node(node)] else { return true }
        if Self.isOutOfService(object) { return true }
        return self.machines.silent[node].map { self.now - $0 >= .seconds(40 + 300 + 360) } == true
    }

    /// An order to start has been carried out.
    mutating func started(_ uid: String, _ state: PodState) {
        self.machines.runs[uid]?.isStarting = false
        self.report(uid, state)
    }

    /// The containers of a pod have changed.
    mutating func report(_ uid: String, _ state: PodState) {
        guard var run = self.machines.runs[uid], !run.isStopping else { return }
        run.state = state
        if case .ended(let code) = state {
            let policy = run.pod.at("spec", "restartPolicy")
            if policy == "Always" || (policy == "OnFailure" && code != 0) {
                run.restarts += 1
                let pause = run.restarts == 1 ? 0 : min(10 << min(run.restarts - 2, 5), 300)
                run.startsAt = self.now + .seconds(pause)
                run.state = .waiting(pause == 0 ? "ContainerCreating" : "CrashLoopBackOff")
            } else {
                run.state = .finished(isGood: code == 0, reason: code == 0 ? "Completed" : "Error")
            }
        }
        self.machines.runs[uid] = run
        if self.machines.silent[run.node] == nil { self.tell(run) }
    }

    /// Nothing of a pod runs any more.
    mutating func stopped(_ uid: String) {
        guard let run = self.machines.runs.removeValue(forKey: uid) else { return }
        if self.table[run.key]?.uid == uid { self.finish(run.key) }
    }

    /// Writes into a pod's status what its node knows.
    mutating func tell(_ run: Machines.Run) {
        guard var pod = self.table[run.key], pod.uid == run.pod.uid else { return }
        if pod.at("status", "podIP") == nil { pod.set(.string(self.address("10.244")), "status", "podIP") }
        PodStatus.write(run, into: &pod, now: self.now)
        self.table.put(run.key, pod)
        if case .finished = run.state { self.machines.runs[run.pod.uid] = nil }
    }
}
