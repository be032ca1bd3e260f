internal import Backups
internal import Platform

/// Finds the credentials for a bucket. Every call reads its sources again, and may block on the network.
///
/// The variables, the profile settings and their precedence within a profile are those of the AWS SDK for Go.
struct CredentialChain {
    typealias Found = (credentials: Credentials, source: String)

    /// The most roles that are assumed one after another, which also ends a cycle of profiles.
    private static let maxRoles = 8

    let place: S3Location
    let readSecret: S3Files.ReadSecret?
    let services: CredentialServices

    private var files: LocalFiles { self.services.files }
    private var profileName: String { self.files.profileName }

    /// The Secret or file that the spec names, and otherwise the identity of this process.
    func resolve() throws -> Found {
        if let secret = self.place.credentialsSecret {
            guard let readSecret else { throw CredentialsError("only the operator in Kubernetes reads credentialsSecret") }
            guard let credentials = try Credentials(environment: try readSecret(secret)) else {
                throw CredentialsError("\(secret) needs AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY")
            }
            return (credentials, "\(secret)")
        }
        guard let file = self.place.credentialsFile else { return try self.ambient() }
        let path = try self.files.expanded(file)
        let profiles = try self.files.profiles(in: [path])
        return (try naming(path) { try self.credentials(of: self.profileName, in: profiles, isTrusted: false) }, path)
    }

    private func ambient() throws -> Found {
        if let credentials = try Credentials(environment: self.files.environment) { return (credentials, "AWS_ACCESS_KEY_ID") }
        let paths = try self.files.profilePaths()
        let profiles = try self.files.profiles(in: paths)
        // A default profile that only sets a region does not hide the sources below.
        let sources = ["aws_access_key_id", "aws_secret_access_key", "role_arn", "credential_process"] + Self.ssoSettings
        if self.files.variable("AWS_PROFILE") != nil || sources.contains(where: { profiles.all["default"]?[$0] != nil }) {
            let source = paths.isEmpty ? "~/.aws/credentials" : paths.joined(separator: " or ")
            return (try naming(source) { try self.credentials(of: self.profileName, in: profiles, isTrusted: true) }, source)
        }
        if let file = self.files.variable("AWS_WEB_IDENTITY_TOKEN_FILE") {
            guard let arn = self.files.variable("AWS_ROLE_ARN") else {
                throw CredentialsError("AWS_WEB_IDENTITY_TOKEN_FILE is set, but AWS_ROLE_ARN is not")
            }
            let role = Role(arn: arn, sessionName: self.files.variable("AWS_ROLE_SESSION_NAME"))
            return (try self.services.assume(role, withTokenIn: file), "the web identity token for \(arn)")
        }
        if let credentials = try self.services.containerCredentials() { return (credentials, "the container's credentials") }
        if self.files.variable("AWS_EC2_METADATA_DISABLED")?.lowercased() == "false" {
            return (try self.services.instanceCredentials(), "the instance profile")
        }
        let missing = paths.isEmpty ? "" : " in the profile [default] of \(paths.joined(separator: " or "))"
        throw CredentialsError(
            "no credentials\(missing): set credentialsFile in the spec, or AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY in the "
                + "environment; for an EC2 instance profile, set AWS_EC2_METADATA_DISABLED=false. With --spec, a file that is not "
                + "found from the current directory is ignored: give it with --s3-credentials")
    }

    private static let ssoSettings = ["sso_session", "sso_start_url"]

    /// - Parameter isTrusted: False for a file that a spec names. Whoever writes a spec must not be able to run a program, or
    ///   to choose a role for the controller's own identity.
    private func credentials(of name: String, in profiles: Profiles, isTrusted: Bool, depth: Int = 0) throws -> Credentials {
        guard let profile = profiles.all[name] else {
            throw CredentialsError("no profile [\(name)]; add it, or select another with AWS_PROFILE")
        }
        guard depth < Self.maxRoles else { throw CredentialsError("the source_profile settings of [\(name)] form a cycle") }
        let keys = try Credentials(["aws_access_key_id", "aws_secret_access_key", "aws_session_token"]) { profile[$0] }
        let hasSource = ["source_profile", "credential_source", "web_identity_token_file"].contains { profile[$0] != nil }
        // A source profile with its own keys ends the chain.
        if let keys, profile["role_arn"] == nil || !hasSource || depth > 0 { return keys }
        let privileged = ["credential_process", "credential_source", "web_identity_token_file"].first { profile[$0] != nil }
        if let privileged, !isTrusted {
            throw CredentialsError("\(privileged) is not allowed in a spec's credentialsFile; use it in ~/.aws/config")
        }
        guard let arn = profile["role_arn"] else { return try self.processCredentials(of: name, profile) }
        guard profile["mfa_serial"] == nil else {
            throw CredentialsError("[\(name)] needs an MFA code, which is not supported")
        }
        let role = Role(
            arn: arn, sessionName: profile["role_session_name"], externalID: profile["external_id"],
            seconds: profile["duration_seconds"])
        if let file = profile["web_identity_token_file"] { return try self.services.assume(role, withTokenIn: file) }
        let source: Credentials? =
            switch (profile["source_profile"], profile["credential_source"]) {
            case (name?, _): keys
            case (let other?, _): try self.credentials(of: other, in: profiles, isTrusted: isTrusted, depth: depth + 1)
            case (_, "Environment"): try Credentials(environment: self.files.environment)
            case (_, "EcsContainer"): try self.services.containerCredentials()
            case (_, "Ec2InstanceMetadata"): try self.services.instanceCredentials()
            default: nil
            }
        guard let source else {
            throw CredentialsError("[\(name)] has role_arn, but no source_profile or credential_source that has credentials")
        }
        return try self.services.assume(role, as: source)
    }

    private func processCredentials(of name: String, _ profile: [String: String]) throws -> Credentials {
        guard let command = profile["credential_process"].map(Profiles.words) else {
            if Self.ssoSettings.contains(where: { profile[$0] != nil }) {
                throw CredentialsError(
                    "[\(name)] uses SSO, which is not supported; use a profile with credential_process = aws configure "
                        + "export-credentials --profile \(shellQuoted(name))")
            }
            let missing = profile["aws_access_key_id"] == nil ? "aws_access_key_id" : "aws_secret_access_key"
            throw CredentialsError("no \(missing) in the profile [\(name)]")
        }
        let program = "the credential_process \(command.first ?? "")"
        let output: [UInt8]
        do { output = try HelperProgram(command).run(timeout: .seconds(60)) } catch {
            throw CredentialsError("\(program) \(error)", isTransient: error == .timedOut)
        }
        return try Credentials(json: output, tokenField: "SessionToken", from: program)
    }
}

/// Puts the name of a file before the message of an error.
private func naming<Value>(_ source: String, _ body: () throws -> Value) throws -> Value {
    do { return try body() } catch let error as CredentialsError {
        throw CredentialsError("\(source): \(error)", isTransient: error.isTransient)
    }
}

/// The environment and the files of this process.
struct LocalFiles: Sendable {
    let environment: [String: String]
    let disk: any Disk
    var profile = ProfileSettings()

    var profileName: String { self.variable("AWS_PROFILE") ?? "default" }

    /// The shared config and credentials files that exist.
    func profilePaths() throws -> [String] {
        try [("AWS_CONFIG_FILE", "config"), ("AWS_SHARED_CREDENTIALS_FILE", "credentials")].compactMap {
            let home = self.variable("HOME")
            return try (self.variable($0.0) ?? (home == nil ? nil : "~/.aws/\($0.1)")).map(self.expanded)
        }.filter(self.exists)
    }

    func profiles(in paths: [String]) throws -> Profiles {
        var profiles = Profiles()
        for path in paths {
            let text = try self.text(path)
            try naming(path) { try profiles.add(text) }
        }
        return profiles
    }

    /// Nil if the variable is missing or empty.
    func variable(_ name: String) -> String? { self.environment[name].flatMap { $0.isEmpty ? nil : $0 } }

    func exists(_ path: String) -> Bool { (try? self.disk.stat(path)) != nil }

    /// Replaces `~/` with the home directory.
    func expanded(_ path: String) throws(CredentialsError) -> String {
        guard path.hasPrefix("~/") else { return path }
        guard let home = self.variable("HOME") else {
            throw CredentialsError("\(path): there is no HOME in the environment; write the whole path")
        }
        return home + path.dropFirst()
    }

    func bytes(_ path: String) throws(CredentialsError) -> [UInt8] {
        do {
            let file = try self.disk.open(path, .read)
            defer { try? file.close() }
            return try file.read(at: 0, count: 1 << 20)
        } catch {
            throw CredentialsError("\(error)")
        }
    }

    func text(_ path: String) throws(CredentialsError) -> String {
        guard let text = String(saved: try self.bytes(path)) else { throw CredentialsError("\(path) \(notSavedAsUTF8)") }
        return text
    }
}
