internal import Platform
package import Resources

extension EtcdDrill {
    /// What the controller runs a drill on.
    package enum Target: String {
        case copy = "Copy"
        case live = "Live"
    }

    /// When a request for a drill expires. It is absolute, so an object that is restored from a backup does not run again.
    var requestExpiry: Timestamp? {
        get { self.metadata.annotations[RequestAnnotation.runBefore].flatMap { Timestamp(rfc3339: $0) } }
        set { self.metadata.annotations[RequestAnnotation.runBefore] = newValue?.description }
    }

    /// Asks the controller to run a drill that has no schedule, once.
    var requestedTarget: Target? {
        get { self.metadata.annotations[RequestAnnotation.run].flatMap { Target(rawValue: $0) } }
        set { self.metadata.annotations[RequestAnnotation.run] = newValue?.rawValue }
    }

    /// Why the controller does not run this drill, or ignores one of its annotations; nil if there is nothing to report.
    func obstacle(knowsZone: (String) -> Bool) -> String? {
        var messages = RequestAnnotation.ignored(on: self).prefix(5).map(\.message)
        if self.spec.schedule == nil, self.requestedTarget == nil, self.status.phase == .pending {
            messages.append(
                "It does not run, because it has no spec.schedule. To run it once on a copy of the cluster, set the "
                    + "annotation \(RequestAnnotation.run) to Copy.")
        }
        if self.spec.schedule != nil, let zone = self.spec.timeZone, !knowsZone(zone) {
            messages.append("It does not run, because the controller has no time zone \(zone). Correct spec.timeZone.")
        }
        return messages.isEmpty ? nil : messages.joined(separator: " ")
    }
}
