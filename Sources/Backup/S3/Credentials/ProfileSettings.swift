internal import Backups

/// The settings of the selected AWS profile that say where requests go. The spec and the environment take precedence.
struct ProfileSettings: Sendable {
    var region: String?
    var caBundle: String?
    private var commonEndpoint: String?
    private var ignoresEndpoints: String?
    /// From the profile's `services` section, by service.
    private var serviceEndpoints: [String: String] = [:]

    init() {}

    /// Reads the spec's `credentialsFile`, or else `~/.aws`. A cluster with a Secret has no profile.
    /// - Throws: If a file cannot be read and nothing else names the endpoint, since requests might go to the wrong store.
    init(of place: S3Location, files: LocalFiles) throws(BackupError) {
        guard place.credentialsSecret == nil else { return }
        let profiles: Profiles
        do {
            let named = try place.credentialsFile.map { try files.expanded($0) }
            profiles = try files.profiles(in: named.map { [$0] } ?? files.profilePaths())
        } catch {
            if !place.endpoint.isEmpty || ProfileSettings().endpoint(of: "s3", environment: files.environment) != nil { return }
            throw BackupError(.denied, at: place.uri, "\(error)")
        }
        let profile = profiles.all[files.profileName] ?? [:]
        self.region = profile["region"]
        self.caBundle = profile["ca_bundle"]
        self.commonEndpoint = profile["endpoint_url"]
        self.ignoresEndpoints = profile["ignore_configured_endpoint_urls"]
        self.serviceEndpoints = profile["services"].flatMap { profiles.endpoints[$0] } ?? [:]
    }

    /// The configured endpoint of a service, in botocore's order, and the name of its setting; nil for AWS.
    /// - Parameter service: `s3` or `sts`.
    func endpoint(of service: String, environment: [String: String]) -> (url: String, source: String)? {
        let variable = environment["AWS_IGNORE_CONFIGURED_ENDPOINT_URLS"].flatMap { $0.isEmpty ? nil : $0 }
        guard (variable ?? self.ignoresEndpoints)?.lowercased() != "true" else { return nil }
        for name in ["AWS_ENDPOINT_URL_\(service.uppercased())", "AWS_ENDPOINT_URL"] {
            if let url = environment[name], !url.isEmpty { return (url, name) }
        }
        guard let url = self.serviceEndpoints[service] ?? self.commonEndpoint else { return nil }
        return (url, "the profile's endpoint_url")
    }
}
