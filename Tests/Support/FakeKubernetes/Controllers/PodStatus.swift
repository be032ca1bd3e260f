internal import Platform

/// A pod's status, as its node writes it.
enum PodStatus {
    static func write(_ run: Machines.Run, into pod: inout Node, now: Timestamp) {
        var isReady = false
        var container: Mapping = [:]
        switch run.state {
        case .waiting(let reason): container["waiting"] = .mapping(["reason": .string(reason)])
        case .running(let ready):
            isReady = ready
            pod.set("Running", "status", "phase")
            container["running"] = .mapping([:])
        case .ended(let code):
            // A pod whose container is restarted stays Running.
            pod.set("Running", "status", "phase")
            container["terminated"] = .mapping(["exitCode": .int(code), "reason": code == 0 ? "Completed" : "Error"])
        case .finished(let isGood, let reason):
            pod.set(isGood ? "Succeeded" : "Failed", "status", "phase")
            pod.set(.string(reason), "status", "reason")
            container["terminated"] = .mapping(["exitCode": isGood ? 0 : 1, "reason": .string(reason)])
        }
        if pod.at("status", "startTime") == nil { pod.set(.string("\(now)"), "status", "startTime") }
        let statuses = (pod.at("spec", "containers")?.sequence ?? []).map { spec in
            Node.mapping([
                "name": spec["name"] ?? "", "image": spec["image"] ?? "", "ready": .bool(isReady),
                "restartCount": .int(run.restarts), "state": .mapping(container),
            ])
        }
        pod.set(.sequence(statuses), "status", "containerStatuses")
        if case .running = run.state, self.applyContainerFaults(to: &pod) { isReady = false }
        self.set("ContainersReady", isReady, of: &pod, now: now)
        self.set("Ready", isReady, of: &pod, now: now)
    }

    /// Makes added containers fail by their image: `crashing` or `missing`, and for an init container also `hanging`.
    /// - Returns: Whether one fails.
    private static func applyContainerFaults(to pod: inout Node) -> Bool {
        var statuses = pod.at("status", "containerStatuses")?.sequence ?? []
        let reasons = ["crashing": "CrashLoopBackOff", "missing": "ImagePullBackOff"]
        let unfinished = pod.at("spec", "initContainers")?.sequence?.first {
            $0["image"] == "hanging" || reasons[$0["image"]?.string ?? ""] != nil
        }
        if let name = unfinished?["name"] {
            let reason = reasons[unfinished?["image"]?.string ?? ""]
            let state: Mapping = reason.map { ["waiting": .mapping(["reason": .string($0)])] } ?? ["running": .mapping([:])]
            pod.set(.sequence([.mapping(["name": name, "state": .mapping(state)])]), "status", "initContainerStatuses")
        }
        var hasFault = false
        for index in statuses.indices {
            guard let reason = unfinished != nil ? "PodInitializing" : reasons[statuses[index]["image"]?.string ?? ""] else {
                continue
            }
            statuses[index].set(.mapping(["waiting": .mapping(["reason": .string(reason)])]), "state")
            statuses[index].set(.bool(false), "ready")
            // A pod is pending until each of its containers has started once.
            if reason != "CrashLoopBackOff" { pod.set("Pending", "status", "phase") }
            hasFault = true
        }
        pod.set(.sequence(statuses), "status", "containerStatuses")
        return hasFault
    }

    /// Sets a condition. Its time changes only with its status.
    static func set(
        _ type: String, _ isTrue: Bool?, _ reason: String = "", _ message: String = "", of object: inout Node, now: Timestamp
    ) {
        let status: Node = isTrue.map { $0 ? "True" : "False" } ?? "Unknown"
        var conditions = object.at("status", "conditions")?.sequence ?? []
        let index = conditions.firstIndex { $0["type"]?.string == type }
        let before = index.map { conditions[$0] }
        var condition: Mapping = ["type": .string(type), "status": status]
        condition["lastTransitionTime"] = before?["status"] == status ? before?["lastTransitionTime"] : .string("\(now)")
        if !reason.isEmpty { condition["reason"] = .string(reason) }
        if !message.isEmpty { condition["message"] = .string(message) }
        if let index { conditions[index] = .mapping(condition) } else { conditions.append(.mapping(condition)) }
        object.set(.sequence(conditions), "status", "conditions")
    }
}
