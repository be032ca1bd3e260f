internal import Controller
internal import StateStore

/// Why the controller is not ready.
struct NotReadyReason: Hashable {
    /// For strangers: it quotes nothing.
    var summary: String
    var detail: String

    init(_ summary: String, detail: String? = nil) {
        self.summary = summary
        self.detail = detail ?? summary
    }

    /// After so long without news the controller is not ready. A watch that ends begins anew within seconds.
    static let longestLag: Duration = .seconds(15)

    /// - Parameters:
    ///   - holdsLease: Of an operator in Kubernetes; nil elsewhere.
    ///   - isAlone: Whether no other controller can lead. Where one can, those that wait for their turn are ready.
    static func all(
        holdsLease: Bool?, storeProblem: StoreProblem?, isAlone: Bool, standing: ClusterController.Standing
    ) -> [NotReadyReason] {
        // Its store is closed until then, and it cannot lead.
        if holdsLease == false { return [NotReadyReason("the operator does not hold the lease yet")] }
        var obstacles: [NotReadyReason] = []
        if let storeProblem {
            obstacles.append(
                NotReadyReason(
                    "the controller's state store accepts no writes: \(storeProblem.reason.rawValue)",
                    detail: "the controller's state store: \(storeProblem)"))
        }
        switch standing {
        case .leads: break
        case .waits: if isAlone { obstacles.append(NotReadyReason("the controller is not the leader yet")) }
        case .reads: obstacles.append(NotReadyReason("the controller has not read all clusters yet"))
        case .lags(let lag):
            guard lag > Self.longestLag else { break }
            obstacles.append(
                NotReadyReason("the controller's watch of clusters is \(lag.components.seconds) seconds behind"))
        }
        return obstacles
    }
}
