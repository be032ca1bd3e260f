internal import Platform
internal import YAML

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
        self.set("ContainersReady", isReady, of: &pod, now: now)
        self.set("Ready", isReady, of: &pod, now: now)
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
