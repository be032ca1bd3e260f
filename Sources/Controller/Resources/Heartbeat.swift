/// `spec.backup.heartbeat`: a URL that is requested only while backups are good, for a dead man's switch. Whoever knows the
/// URL can silence the alarm, so the spec only says where it is.
package struct HeartbeatSpec: Sendable, Hashable {
    /// The condition that is present while requests fail.
    package static let condition = "HeartbeatSent"

    package var urlFile: String?
    /// A Secret with the key `url`.
    package var urlSecret: SecretNameSpec?
    package var interval: Duration = .seconds(60)

    package init() {}
}
