internal import Platform

/// An IAM role to assume.
struct Role {
    var arn: String
    var sessionName: String?
    var externalID: String?
    /// The lifetime of the session; STS chooses an hour if it is nil.
    var seconds: String?
}

/// The services that issue temporary credentials: STS, the agents of ECS and EKS Pod Identity, and EC2 instance metadata.
struct CredentialServices {
    private static let timeout = Duration.seconds(10)
    /// Errors of STS that come with status 400, but may pass.
    private static let transientCodes: Set<String> = [
        "IDPCommunicationError", "RequestTimeout", "RequestTimeoutException", "PriorRequestNotComplete", "Throttling",
        "ThrottlingException", "ThrottledException", "RequestThrottled", "RequestThrottledException", "RequestLimitExceeded",
        "TooManyRequestsException",
    ]

    let files: LocalFiles
    let transport: any S3Transport
    /// The region whose STS endpoint is used. Its tokens are valid in every region.
    let region: String
    /// Additional CAs to trust, in PEM.
    let authorities: [UInt8]?
    let now: Timestamp

    // MARK: STS

    /// Exchanges an OpenID Connect token, as IAM roles for service accounts (IRSA) provide. The file is rotated, so it is read
    /// each time.
    func assume(_ role: Role, withTokenIn file: String) throws(CredentialsError) -> Credentials {
        let token = trimmed(try self.files.text(file))
        return try self.callSTS("AssumeRoleWithWebIdentity", role, token: token, signedBy: nil)
    }

    func assume(_ role: Role, as source: Credentials) throws(CredentialsError) -> Credentials {
        try self.callSTS("AssumeRole", role, token: nil, signedBy: source)
    }

    private func callSTS(
        _ action: String, _ role: Role, token: String?, signedBy source: Credentials?
    ) throws(CredentialsError) -> Credentials {
        let domain = S3Address.domain(of: self.region)
        let endpoint = self.files.profile.endpoint(of: "sts", environment: self.files.environment)?.url
        guard let url = S3Address.parse(endpoint ?? "https://sts.\(self.region).\(domain)"),
            url.scheme == "https" || isLoopbackHost(url.name)
        else { throw CredentialsError("the STS endpoint must be an https URL: set AWS_ENDPOINT_URL_STS") }
        let form: [(String, String?)] = [
            ("Action", action), ("Version", "2011-06-15"), ("RoleArn", role.arn),
            ("RoleSessionName", role.sessionName ?? "quorate"), ("WebIdentityToken", token),
            ("ExternalId", source == nil ? nil : role.externalID), ("DurationSeconds", role.seconds),
        ]
        let body = Array(PercentEncoding.query(form.compactMap { name, value in value.map { (name, $0) } }).utf8)
        var headers = [(name: "host", value: url.host), ("content-type", "application/x-www-form-urlencoded")]
        if let source {
            let time = Signer.stamp(self.now)
            headers.append(("x-amz-date", time))
            if let token = source.token { headers.append(("x-amz-security-token", token)) }
            let request = Signer.Request(
                method: "POST", path: "\(url.path)/", headers: headers, bodyHash: BodyHashes(body).sha256)
            let signer = Signer(credentials: source, region: self.region, service: "sts")
            headers.append(("authorization", signer.authorization(request, time: time)))
        }
        let service = "\(action) of \(role.arn) at \(url.host)"
        let response = try self.send("POST", "\(url.scheme)://\(url.host)\(url.path)/", headers, body, to: service)
        let document = XMLReader.read(response.body)
        guard response.status == 200 else {
            let error = document?.all("Error").first ?? document
            var text = "\(error?["Code"] ?? "") \(error?["Message"] ?? "")"
            for secret in [token, source?.token].compactMap(\.self) where !secret.isEmpty { text.replace(secret, with: "…") }
            let code = error?["Code"] ?? ""
            let isTransient = response.status >= 500 || response.status == 429 || Self.transientCodes.contains(code)
            throw CredentialsError("\(service): \(response.status) \(S3Response.line(text, 400))", isTransient: isTransient)
        }
        let fields = document?.all("\(action)Result").first?.all("Credentials").first
        return try Credentials(tokenField: "SessionToken", from: service) { fields?[$0] }
    }

    // MARK: Local endpoints

    /// The credentials of an ECS task or of EKS Pod Identity; nil if the environment names no endpoint.
    func containerCredentials() throws(CredentialsError) -> Credentials? {
        let relative = self.files.variable("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI").map { "http://169.254.170.2\($0)" }
        guard let uri = relative ?? self.files.variable("AWS_CONTAINER_CREDENTIALS_FULL_URI") else { return nil }
        // Plaintext goes only to this host, and to the addresses that AWS reserves for its agents.
        let agents = ["169.254.170.2", "169.254.170.23", "fd00:ec2::23"]
        guard let url = S3Address.parse(String(uri.prefix { $0 != "?" })),
            url.scheme == "https" || isLoopbackHost(url.name) || agents.contains(url.name)
        else { throw CredentialsError("the container credentials URI must use https, a loopback address, or AWS's agent") }
        var token = self.files.variable("AWS_CONTAINER_AUTHORIZATION_TOKEN")
        if let file = self.files.variable("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE") { token = try self.files.text(file) }
        let headers = [("host", url.host)] + (token.map { [("authorization", trimmed($0))] } ?? [])
        let service = "the container credentials endpoint \(url.host)"
        return try Credentials(json: try self.fetch("GET", uri, headers, from: service), tokenField: "Token", from: service)
    }

    /// The credentials of the EC2 instance profile, by IMDSv2.
    func instanceCredentials() throws(CredentialsError) -> Credentials {
        guard self.files.variable("AWS_EC2_METADATA_DISABLED")?.lowercased() != "true" else {
            throw CredentialsError("the instance profile cannot be used, because AWS_EC2_METADATA_DISABLED is true")
        }
        guard let url = S3Address.parse(self.files.variable("AWS_EC2_METADATA_SERVICE_ENDPOINT") ?? "http://169.254.169.254")
        else { throw CredentialsError("AWS_EC2_METADATA_SERVICE_ENDPOINT is not a URL") }
        let (base, service) = ("\(url.scheme)://\(url.host)/latest", "the instance metadata service \(url.host)")
        func line(_ bytes: [UInt8]) -> String { String(String(decoding: bytes, as: UTF8.self).prefix { !$0.isNewline }) }
        let lifetime = ("x-aws-ec2-metadata-token-ttl-seconds", "300")
        let token = line(try self.fetch("PUT", "\(base)/api/token", [("host", url.host), lifetime], from: service))
        let (headers, roles) = (
            [("host", url.host), ("x-aws-ec2-metadata-token", token)], "\(base)/meta-data/iam/security-credentials/"
        )
        let role = line(try self.fetch("GET", roles, headers, from: service))
        let json = try self.fetch("GET", roles + PercentEncoding.component(role), headers, from: service)
        return try Credentials(json: json, tokenField: "Token", from: service)
    }

    private func fetch(
        _ method: String, _ url: String, _ headers: [(name: String, value: String)], from service: String
    ) throws(CredentialsError) -> [UInt8] {
        let response = try self.send(method, url, headers, method == "PUT" ? [] : nil, to: service)
        guard response.status == 200 else {
            throw CredentialsError(
                "\(service) responded with \(response.status); check that a role is attached",
                isTransient: response.status >= 500 || response.status == 429)
        }
        return response.body
    }

    private func send(
        _ method: String, _ url: String, _ headers: [(name: String, value: String)], _ body: [UInt8]?, to service: String
    ) throws(CredentialsError) -> S3HTTPResponse {
        guard headers.allSatisfy({ isHeaderValue($0.value) }) else {
            throw CredentialsError("\(service): its token contains a line break, or a character that is not ASCII")
        }
        do {
            return try self.transport.send(
                S3HTTPRequest(
                    method: method, url: url, headers: headers, body: body, authorities: self.authorities, maxBytes: 1 << 20,
                    limit: Self.timeout))
        } catch {
            throw CredentialsError("\(service) does not respond: \(error.reason)", isTransient: true)
        }
    }
}

extension Credentials {
    /// Reads the JSON of a `credential_process`, a container endpoint or the instance metadata service.
    init(json: [UInt8], tokenField: String, from source: String) throws(CredentialsError) {
        // The parser's error could quote a secret.
        guard let node = try? Node.read(json: json) else { throw CredentialsError("\(source) did not return JSON") }
        try self.init(tokenField: tokenField, from: source) { node[$0]?.string }
    }

    fileprivate init(tokenField: String, from source: String, _ field: (String) -> String?) throws(CredentialsError) {
        guard let credentials = try Credentials(["AccessKeyId", "SecretAccessKey", tokenField], in: field) else {
            throw CredentialsError("\(source) returned no AccessKeyId and SecretAccessKey")
        }
        self = credentials
        self.expiration = field("Expiration").flatMap { Timestamp(rfc3339: $0) }
    }
}
