/// What a user can request only of a cluster whose members the controller runs. See ``ClusterMode/refusal(of:cluster:)``.
package enum MemberRequest: Sendable, Hashable, CaseIterable {
    case restore, restart, scale, replace, maintenance, release, clientCertificate, logs
}
