/// `spec.backup.heartbeat`: a URL that is requested only while backups are good, for a dead man's switch. Whoever knows the
/// URL can silence the alarm, so the spec only says where it is.
package struct HeartbeatSpec: Sendable, Hashable, DefaultFielded {
    package var urlFile: String?
    /// A Secret with the key `url`.
    package var urlSecret: SecretNameSpec?
    package var interval: Duration = .seconds(60)

    package init() {}

    package mutating func fields(_ list: inout Fields) {
        list.field("urlFile", &self.urlFile, .path, "A file on the controller's host that holds the URL.")
        list.field("urlSecret", &self.urlSecret, .object, "On Kubernetes, instead of a file: a Secret with the key url.")
        list.unsupported("url", instead: "the URL is a secret, so put it in urlFile or urlSecret")
        list.rule(
            "urlFile", "urlSecret",
            message: (self.urlFile == nil) == (self.urlSecret == nil) ? "give either urlFile or urlSecret" : nil)
        list.field(
            "interval", &self.interval, .duration(.seconds(1)...(.seconds(86_400)), wholeMilliseconds: true),
            "The time between two requests.")
    }
}
