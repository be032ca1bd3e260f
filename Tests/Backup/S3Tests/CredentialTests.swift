import Backups
import Platform
import Synchronization
import TestSupport
import Testing

@testable import S3

/// A store, with STS, a container agent and an instance metadata service next to it. Nothing goes over a network.
private final class Cloud: S3Transport {
    struct State {
        /// The requests that did not go to the store: `POST https://… Action`.
        var calls: [String] = []
        var issued = 0
        var isDown = false
        /// The error code of the next response of STS.
        var stsError: String?
    }

    let store = StrictStore()
    let disk = SimulatedDisk(seed: 1)
    let state = Mutex(State())

    var calls: [String] { self.state.withLock { $0.calls } }

    func write(_ text: String, to path: String) throws {
        try self.disk.makeDirectory("/home/.aws")
        try? self.disk.remove(path)
        let file = try self.disk.open(path, .create)
        try file.write(Array(text.utf8), at: 0)
        try file.close()
    }

    func files(_ environment: [String: String], credentialsFile: String? = nil) throws -> S3Files {
        try S3Files(
            S3Location(endpoint: self.store.endpoint, bucket: "bucket", credentialsFile: credentialsFile),
            environment: environment.merging(["HOME": "/home"]) { $1 }, over: self, disk: self.disk, clock: self.store.clock,
            limits: S3Limits(), pause: { _ in })
    }

    func send(_ call: S3HTTPRequest) throws(S3TransportError) -> S3HTTPResponse {
        if call.url.hasPrefix(self.store.endpoint) { return try self.store.send(call) }
        let headers = Dictionary(call.headers.map { ($0.name, $0.value) }) { $1 }
        let pairs = String(decoding: call.body ?? [], as: UTF8.self).split(separator: "&").map { $0.split(separator: "=") }
        let form = Dictionary(pairs.map { (String($0[0]), StrictRequest.decoded($0[1])) }) { $1 }
        let isDown = self.state.withLock { state in
            state.calls.append(
                ([call.method, call.url] + [form["Action"], form["RoleArn"]].compactMap(\.self)).joined(separator: " "))
            return state.isDown
        }
        if isDown { throw S3TransportError("Connection refused") }
        if let code = self.state.withLock({ $0.stsError.take() }) {
            let body = "<ErrorResponse><Error><Code>\(code)</Code></Error></ErrorResponse>"
            return S3HTTPResponse(status: 400, headers: [:], body: Array(body.utf8))
        }
        let roles = "http://metadata.test/latest/meta-data/iam/security-credentials/"
        let hasSession = headers["x-aws-ec2-metadata-token"] == "session"
        let text: String? =
            switch (call.method, call.url) {
            case ("POST", "https://sts.us-east-1.amazonaws.com/") where self.accepts(call, form, headers): self.xml(form)
            case ("GET", "http://127.0.0.1:8/v1/credentials") where headers["authorization"] == "pod-token": self.json()
            case ("PUT", "http://metadata.test/latest/api/token") where headers["x-aws-ec2-metadata-token-ttl-seconds"] != nil:
                "session"
            case ("GET", roles) where hasSession: "node\n"
            case ("GET", roles + "node") where hasSession: self.json()
            default: nil
            }
        let refusal = "<ErrorResponse><Error><Code>InvalidIdentityToken</Code><Message>\(form["WebIdentityToken"] ?? "")"
        let body = text ?? "\(refusal)</Message></Error></ErrorResponse>"
        return S3HTTPResponse(status: text == nil ? 400 : 200, headers: [:], body: Array(body.utf8))
    }

    private func accepts(_ call: S3HTTPRequest, _ form: [String: String], _ headers: [String: String]) -> Bool {
        guard form["Version"] == "2011-06-15", form["RoleSessionName"] != nil else { return false }
        if form["Action"] == "AssumeRoleWithWebIdentity" { return form["WebIdentityToken"]?.hasPrefix("jwt+") == true }
        let request = Signer.Request(
            method: "POST", path: "/", headers: call.headers.filter { $0.name != "authorization" },
            bodyHash: BodyHashes(call.body ?? []).sha256)
        return self.store.state.withLock { state in
            state.secrets.contains { key, secret in
                let signer = Signer(credentials: Credentials(key: key, secret: secret), region: "us-east-1", service: "sts")
                return signer.authorization(request, time: headers["x-amz-date"] ?? "") == headers["authorization"]
                    && state.tokens[key] == headers["x-amz-security-token"]
            }
        }
    }

    /// Issues credentials for an hour, which the store accepts.
    private func issue() -> [(name: String, value: String)] {
        let key = self.state.withLock { state in
            state.issued += 1
            return "ASIA\(state.issued)"
        }
        self.store.change { state in
            state.secrets[key] = "hidden"
            state.tokens[key] = "hidden-token"
        }
        return [("AccessKeyId", key), ("SecretAccessKey", "hidden"), ("Expiration", "\(self.store.now + .seconds(3600))")]
    }

    private func xml(_ form: [String: String]) -> String {
        let fields = (self.issue() + [("SessionToken", "hidden-token")]).map { "<\($0.name)>\($0.value)</\($0.name)>" }.joined()
        let action = form["Action"] ?? ""
        return "<\(action)Response><\(action)Result><Credentials>\(fields)</Credentials></\(action)Result></\(action)Response>"
    }

    private func json() -> String {
        "{\((self.issue() + [("Token", "hidden-token")]).map { "\"\($0.name)\": \"\($0.value)\"" }.joined(separator: ", "))}"
    }
}

@Suite struct CredentialTests {
    private static let keys = "aws_access_key_id = test\naws_secret_access_key = testsecret\n"
    private static let webIdentity = ["AWS_WEB_IDENTITY_TOKEN_FILE": "/home/token", "AWS_ROLE_ARN": "arn:backup"]
    private static let sts = "POST https://sts.us-east-1.amazonaws.com/"

    private let cloud = Cloud()

    private func failure(_ files: S3Files) -> BackupError? { trouble { () throws(BackupError) in _ = try files.list("") } }

    @Test(arguments: [
        "[default]\n\(Self.keys)",
        "[other]\nregion = x\n[profile default]\nAWS_ACCESS_KEY_ID=test\naws_secret_access_key: testsecret",
        "\u{FEFF}[default] # ours\r\naws_access_key_id = \"test\" ; old\r\naws_secret_access_key='testsecret'\r\n\r\n",
        "[other]\nregion = x\n\u{FEFF}[default]\n\(Self.keys)",
        "[default]\n\(Self.keys)s3 =\n  aws_access_key_id = nested\n[sso-session default]\naws_access_key_id = other",
    ])
    func readsFilesAsPeopleSaveThem(text: String) throws {
        try self.cloud.write(text, to: "/home/.aws/credentials")
        #expect(self.failure(try self.cloud.files([:])) == nil)
    }

    @Test(arguments: [
        ("", "no profile [default]"), ("[default]", "no aws_access_key_id"), ("[default\n", "line 1"),
        ("[default]\nhidden", "line 2"), ("[default]\naws_access_key_id = hidden", "no aws_secret_access_key"),
        ("[default]\nsso_session = a", "uses SSO"), ("[default]\nrole_arn = a", "no source_profile"),
        ("[default]\nrole_arn = a\nsource_profile = b\n[b]\nrole_arn = b\nsource_profile = default", "form a cycle"),
        ("[default]\ncredential_process = true", "credential_process is not allowed"),
        ("[default]\nrole_arn = a\ncredential_source = Ec2InstanceMetadata", "credential_source is not allowed"),
        ("[default]\nrole_arn = a\nweb_identity_token_file = /home/token", "web_identity_token_file is not allowed"),
    ])
    func namesWhatIsWrongWithTheFileOfASpec(text: String, problem: String) throws {
        try self.cloud.write(text, to: "/home/keys")
        let error = try #require(self.failure(try self.cloud.files([:], credentialsFile: "/home/keys")))
        #expect(error.code == .denied && error.message.contains(problem) && !error.message.contains("hidden"), "\(error)")
        #expect(self.cloud.calls == [])
    }

    @Test func neverPrintsAToken() throws {
        self.cloud.store.change { $0.tokens["test"] = "hidden" }
        var environment = ["AWS_ACCESS_KEY_ID": "test", "AWS_SECRET_ACCESS_KEY": "testsecret", "AWS_SESSION_TOKEN": "hidden\n"]
        #expect(self.failure(try self.cloud.files(environment)) == nil)
        environment["AWS_SESSION_TOKEN"] = "hidden\nhidden"
        try self.cloud.write("hidden", to: "/home/token")
        for (environment, cause) in [(environment, "AWS_SESSION_TOKEN contains"), (Self.webIdentity, "InvalidIdentityToken")] {
            let error = try #require(self.failure(try self.cloud.files(environment)))
            #expect(error.code == .denied && error.message.contains(cause) && !error.message.contains("hidden"), "\(error)")
        }
    }

    @Test func usesAReplacedKeyAfterAccessDenied() throws {
        self.cloud.store.change { state in
            state.secrets["reader"] = "a"
            state.readOnlyKeys = ["reader"]
        }
        try self.cloud.write("[default]\naws_access_key_id = reader\naws_secret_access_key = a", to: "/home/keys")
        let files = try self.cloud.files([:], credentialsFile: "/home/keys")
        #expect(trouble { () throws(BackupError) in try files.put("a", [1], if: .always) }?.code == .denied)
        #expect(self.cloud.store.state.withLock { $0.count } == 1, "The same key is not sent twice")
        try self.cloud.write("[default]\n\(Self.keys)", to: "/home/keys")
        try files.put("a", [1], if: .always)
    }

    @Test func renewsAWebIdentityBeforeItExpires() throws {
        try self.cloud.write("[default]\nregion = us-east-1", to: "/home/.aws/config")
        try self.cloud.write("jwt+one\n", to: "/home/token")
        let files = try self.cloud.files(Self.webIdentity)
        func calls(after seconds: Int) -> Int {
            self.cloud.store.clock.advance(by: .seconds(seconds))
            #expect(self.failure(files) == nil)
            return self.cloud.calls.count
        }
        #expect([calls(after: 0), calls(after: 3290), calls(after: 20)] == [1, 1, 2])
        #expect(Set(self.cloud.calls) == ["\(Self.sts) AssumeRoleWithWebIdentity arn:backup"])

        // While STS is down, the old credentials are used until they expire, and STS is asked every 30 s.
        self.cloud.state.withLock { $0.isDown = true }
        #expect([calls(after: 3400), calls(after: 10), calls(after: 30)] == [3, 3, 4])
        self.cloud.store.clock.advance(by: .seconds(200))
        #expect(self.failure(files)?.code == .unavailable)
        self.cloud.state.withLock { $0.isDown = false }
        #expect(self.failure(files) == nil)
    }

    @Test(arguments: ["IDPCommunicationError", "RequestTimeout", "ThrottlingException"])
    func retriesSTS(code: String) throws {
        try self.cloud.write("jwt+one", to: "/home/token")
        self.cloud.state.withLock { $0.stsError = code }
        #expect(self.failure(try self.cloud.files(Self.webIdentity)) == nil)
        #expect(self.cloud.calls.count == 2)
    }

    @Test func readsTheSettingsOfAProfile() throws {
        let profile = "[profile minio]\nregion = GRA\nca_bundle = /ca.pem\nendpoint_url = https://all.test\nservices = own\n"
        try self.cloud.write(profile + "[services own]\ns3 =\n  endpoint_url = https://s3.test\n", to: "/home/.aws/config")
        let files = LocalFiles(environment: ["HOME": "/home", "AWS_PROFILE": "minio"], disk: self.cloud.disk)
        let place = S3Location(bucket: "bucket")
        let settings = try ProfileSettings(of: place, files: files)
        #expect(settings.region == "GRA" && settings.caBundle == "/ca.pem")
        #expect(try S3Address(of: place, region: "GRA", environment: [:], profile: settings).host == "s3.test")
        #expect(settings.endpoint(of: "sts", environment: [:])?.url == "https://all.test")
        #expect(settings.endpoint(of: "s3", environment: ["AWS_ENDPOINT_URL": "https://env.test"])?.url == "https://env.test")

        try self.cloud.write("[profile minio", to: "/home/.aws/config")
        #expect(throws: BackupError.self) { try ProfileSettings(of: place, files: files) }
    }

    @Test func assumesAChainOfRoles() throws {
        let roles = "[profile b]\nrole_arn = arn:b\nsource_profile = a\n[profile a]\nrole_arn = arn:a\nsource_profile = default"
        try self.cloud.write(roles, to: "/home/.aws/config")
        try self.cloud.write("[default]\n\(Self.keys)", to: "/home/.aws/credentials")
        let files = try self.cloud.files(["AWS_PROFILE": "b"])
        #expect(self.failure(files) == nil)
        #expect(self.cloud.calls == ["\(Self.sts) AssumeRole arn:a", "\(Self.sts) AssumeRole arn:b"])
    }

    @Test func asksTheContainerAgent() throws {
        try self.cloud.write("pod-token\n", to: "/home/token")
        var environment = [
            "AWS_CONTAINER_CREDENTIALS_FULL_URI": "http://127.0.0.1:8/v1/credentials",
            "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE": "/home/token",
        ]
        #expect(self.failure(try self.cloud.files(environment)) == nil)
        environment["AWS_CONTAINER_CREDENTIALS_FULL_URI"] = "http://elsewhere.test/v1/credentials"
        #expect(self.failure(try self.cloud.files(environment))?.message.contains("must use https") == true)
        #expect(self.cloud.calls.count == 1)
    }

    @Test(arguments: [nil, "true", "false"])
    func asksInstanceMetadataOnlyOnRequest(disabled: String?) throws {
        var environment = ["AWS_EC2_METADATA_SERVICE_ENDPOINT": "http://metadata.test"]
        environment["AWS_EC2_METADATA_DISABLED"] = disabled
        let error = self.failure(try self.cloud.files(environment))
        #expect((error == nil) == (disabled == "false") && self.cloud.calls.count == (disabled == "false" ? 3 : 0))
    }

    @Test func runsACredentialProcess() throws {
        let json = #"{"Version": 1, "AccessKeyId": "test", "SecretAccessKey": "testsecret"}"#
        for (command, problem) in [("printf %s '\(json)'", nil), ("echo hidden", "did not return JSON"), ("false", "code 1")] {
            try self.cloud.write("[default]\ncredential_process = \(command)", to: "/home/.aws/config")
            let message = self.failure(try self.cloud.files([:]))?.message
            #expect(message.map { $0.contains(problem ?? "?") && !$0.contains("hidden") } == problem.map { _ in true })
        }
    }
}
