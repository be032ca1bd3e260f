internal import Backups
internal import Platform

/// The URL of a bucket.
struct S3Address: Sendable, Hashable {
    /// `http` or `https`
    var scheme: String
    /// As the header `Host` has it: with the port, unless it is the scheme's own.
    var host: String
    /// What the paths of all keys begin with, encoded: `/bucket`, or nothing.
    var base: String
    /// Whether it follows from the region, and changes with it.
    var isDerived: Bool

    /// The domains of AWS's partitions, by the prefix of their regions.
    private static let partitions: [(prefix: String, domain: String)] = [
        ("cn-", "amazonaws.com.cn"), ("eusc-de-", "amazonaws.eu"), ("us-iso-", "c2s.ic.gov"), ("us-isob-", "sc2s.sgov.gov"),
        ("eu-isoe-", "cloud.adc-e.uk"), ("us-isof-", "csp.hci.ic.gov"),
    ]
    private static let defaultDomain = "amazonaws.com"

    /// The domain of AWS's endpoints in a region.
    static func domain(of region: String) -> String {
        Self.partitions.first { region.lowercased().hasPrefix($0.prefix) }?.domain ?? Self.defaultDomain
    }

    /// - Parameter region: A name that ``isRegion(_:)`` accepts.
    init(
        of place: S3Location, region: String, environment: [String: String], profile: ProfileSettings = ProfileSettings()
    ) throws(BackupError) {
        try Self.check(place)
        let configured = profile.endpoint(of: "s3", environment: environment)
        let isNamed = !place.endpoint.isEmpty
        let endpoint = isNamed ? place.endpoint : configured?.url ?? "https://s3.\(region).\(Self.domain(of: region))"
        self.isDerived = !isNamed && configured == nil
        guard let parsed = Self.parse(endpoint) else {
            let source = isNamed ? "the endpoint" : configured?.source ?? "the endpoint"
            throw BackupError(
                .refused,
                at: place.uri, "\(source) is \"\(Self.printable(endpoint))\"; expected one such as https://s3.example.com:9000")
        }
        self.scheme = parsed.scheme
        self.host = parsed.host
        if parsed.scheme == "http", !isNamed, !isLoopbackHost(parsed.name) {
            throw BackupError(
                .refused,
                at: place.uri,
                "\(configured?.source ?? "") is \(endpoint), which is not encrypted; use https, or give the "
                    + "endpoint in the spec or with --s3-endpoint"
            )
        }
        let isAWS = ([Self.defaultDomain] + Self.partitions.map { $0.domain }).contains { parsed.name.hasSuffix(".\($0)") }
        if place.addressing == nil, parsed.name.hasPrefix("\(place.bucket).s3") {
            throw BackupError(
                .refused,
                at: place.uri, "the endpoint \(endpoint) contains the bucket's name; remove \"\(place.bucket).\" from it")
        }
        // A certificate for *.s3.… does not cover a name with further dots.
        let addressing = place.addressing ?? (isAWS && !place.bucket.contains(".") ? .host : .path)
        switch addressing {
        case .host:
            self.host = "\(place.bucket).\(self.host)"
            self.base = parsed.path
        case .path: self.base = "\(parsed.path)/\(PercentEncoding.path(place.bucket))"
        }
    }

    /// The path of a key, encoded; of the bucket itself where it is empty.
    func path(_ key: String) -> String {
        key.isEmpty && !self.base.isEmpty ? self.base : "\(self.base)/\(PercentEncoding.path(key))"
    }

    private static func check(_ place: S3Location) throws(BackupError) {
        let bucket = place.bucket.utf8
        let isBucket =
            (3...63).contains(bucket.count) && !place.bucket.contains("..")
            && bucket.allSatisfy {
                isLetterOrDigit($0) || [UInt8(ascii: "."), UInt8(ascii: "-"), UInt8(ascii: "_")].contains($0)
            }
            && bucket.first.map(isLetterOrDigit) == true && bucket.last.map(isLetterOrDigit) == true
        guard isBucket else {
            throw BackupError(
                .refused,
                "\"\(Self.printable(place.bucket))\" is not a bucket's name: expected 3 to 63 letters, digits, \"-\" or \".\"")
        }
        guard place.prefix.isEmpty || isFileName(place.prefix) else {
            throw BackupError(
                .refused,
                at: "s3://\(place.bucket)",
                "the prefix \"\(Self.printable(place.prefix))\" is not valid; expected one like "
                    + "backups/etcd"
            )
        }
    }

    /// - Returns: `name` is the host without port and brackets, `path` what follows it, without a `/` at its end.
    static func parse(_ text: String) -> (scheme: String, host: String, name: String, path: String)? {
        guard let url = URLParts(text), let scheme = url.scheme?.lowercased(), scheme == "https" || scheme == "http",
            url.login.isEmpty, url.port != 0, url.port != nil || url.isStandard
        else { return nil }
        var path = url.path[...]
        while path.last == "/" { path.removeLast() }
        guard path.isEmpty || isFileName(String(path.dropFirst())), !path.contains("?"), !path.contains("#"),
            !path.contains("%")
        else { return nil }
        let name = url.host.lowercased()
        let isName =
            url.isBracketed
            ? name.contains(":") && name.allSatisfy { $0.isHexDigit || $0 == ":" || $0 == "." }
            : name.utf8.allSatisfy { isLetterOrDigit($0) || $0 == UInt8(ascii: ".") || $0 == UInt8(ascii: "-") }
        guard isName, !name.isEmpty else { return nil }
        let port = url.port.flatMap { $0 == (scheme == "https" ? 443 : 80) ? nil : ":\($0)" } ?? ""
        return (scheme, HostAndPort.bracketed(name) + port, name, PercentEncoding.path(String(path)))
    }

    /// What somebody wrote, short enough for a message, on one line, and without a password before an `@`.
    private static func printable(_ text: String) -> String {
        let text = text.split(separator: "@").count > 1 ? "…@" + (text.split(separator: "@").last ?? "") : text
        return String(text.unicodeScalars.map { $0.value < 32 || $0.value == 127 ? " " : Character($0) }.prefix(100))
    }
}

private func isLetterOrDigit(_ byte: UInt8) -> Bool {
    switch byte {
    case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "A")...UInt8(ascii: "Z"), UInt8(ascii: "0")...UInt8(ascii: "9"):
        true
    default: false
    }
}

/// Whether a text is a name as `BackupFiles` says: of parts between single `/`, none of which is `.` or `..`.
func isFileName(_ text: String) -> Bool {
    let bytes = Array(text.utf8)
    let parts = bytes.split(separator: UInt8(ascii: "/"), omittingEmptySubsequences: false)
    return bytes.count <= 900 && bytes.allSatisfy { $0 >= 32 && $0 != 127 }
        && parts.allSatisfy { part in part.count > 2 || !part.allSatisfy { $0 == UInt8(ascii: ".") } }
}
