internal import ClusterState
internal import Platform
internal import Resources

// Once a request has been carried out, what it names is often gone, while its annotation stays in Git. The status therefore
// remembers accepted values: that is all that tells the ID of a replaced member from a mistyped one, and a value that a revert
// has brought back from a new one.

extension EtcdCluster {
    /// Whether the request annotation with this key has a value that was accepted before, and so must not run again.
    func hasAccepted(_ key: String) -> Bool {
        self.requestFingerprint(key).map { self.status.acceptedRequests?.contains($0) == true } ?? false
    }

    fileprivate func requestFingerprint(_ key: String) -> String? {
        self.metadata.annotations[key].map {
            "\(key.split(separator: "/").last ?? ""):\(String(FNV1a.checksum($0.utf8), radix: 16))"
        }
    }
}

extension DecisionBuilder {
    /// Values that are no longer on the object are kept too, because Git may bring one back after a command has replaced it.
    private static let maxAcceptedRequests = 256
    private static let maxReportedRequests = 10

    /// Records the accepted requests, and warns when the ignored ones change.
    mutating func reportRequests(in status: inout EtcdClusterStatus) {
        let review = self.reviewRequests()
        let earlier = (status.acceptedRequests ?? []).filter { !review.accepted.contains($0) }
        status.acceptedRequests = Array((earlier + review.accepted).suffix(Self.maxAcceptedRequests))
        let reported = self.cluster.status.conditions[.requestIgnored]
        if let message = review.message, message != reported?.message {
            self.event(ConditionKind.requestIgnored.rawValue, message, .warning)
        }
    }

    /// The fingerprints of the cluster's accepted requests, and a message about the ignored ones.
    fileprivate func reviewRequests() -> (accepted: [String], message: String?) {
        let stored = self.cluster.status
        // An earlier version, or a controller whose state was lost, may have carried out any well-formed request.
        let hasNoRecord = stored.acceptedRequests == nil && stored.clusterID != nil
        var accepted: [String] = []
        var ignored = RequestAnnotation.ignored(on: self.cluster)
        for request in RequestAnnotation.all {
            guard let value = self.cluster.metadata.annotations[request.key],
                let fingerprint = self.cluster.requestFingerprint(request.key)
            else { continue }
            if self.cluster.hasAccepted(request.key) {
                accepted.append(fingerprint)
                ignored.removeAll { $0.key == request.key }
            } else if !ignored.contains(where: { $0.key == request.key }) {
                switch self.resolve(request.key, value) {
                case .accepted: accepted.append(fingerprint)
                case .unknown where hasNoRecord, .refused where hasNoRecord: accepted.append(fingerprint)
                case .unknown, .inEffect: break
                case .refused(let reason), .notInEffect(let reason): ignored.append(IgnoredRequest(request.key, reason))
                }
            }
        }
        let messages =
            ignored.map(\.message) + Self.ignoredRequests(on: self.input.requests.snapshots)
            + Self.ignoredRequests(on: self.input.requests.restores)
        return (accepted, messages.isEmpty ? nil : messages.prefix(Self.maxReportedRequests).joined(separator: " "))
    }

    private static func ignoredRequests<Object: Resource>(on objects: [Object]) -> [String] {
        objects.flatMap { object in
            RequestAnnotation.ignored(on: object).map { "\(Object.kind) \(object.metadata.name): \($0.message)" }
        }
    }
}

extension Conditions {
    /// Present only while a request annotation has no effect. The cluster stays `Ready`.
    func requestIgnored() -> Condition? {
        self.builder.reviewRequests().message.map { self.make(.requestIgnored, .true, "NotInEffect", $0) }
    }
}
