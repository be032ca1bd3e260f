extension AuthSpec: Fielded {
    package static var blank: AuthSpec { AuthSpec() }

    package mutating func fields(_ list: inout Fields) {
        list.field(
            "rootPasswordFile", &self.rootPasswordFile, .path,
            "A file on the controller's host with the root password. Changing the file changes the password.")
        list.field(
            "rootPasswordSecret", &self.rootPasswordSecret, .object,
            "On Kubernetes, instead of a file: a Secret in the cluster's namespace.")
        list.field("jwt", &self.jwt, .object, "On Kubernetes: members issue JSON Web Tokens instead of simple tokens.")
        list.rule(
            "rootPasswordFile", "rootPasswordSecret",
            message: (self.rootPasswordFile == nil) == (self.rootPasswordSecret == nil)
                ? "give either rootPasswordFile or, on Kubernetes, rootPasswordSecret" : nil)
    }
}

extension JWTSpec: Fielded {
    package static var blank: JWTSpec { JWTSpec() }

    package mutating func fields(_ list: inout Fields) {
        // Both become part of a path in a flag with comma-separated options.
        let name = Format<String>.text { text in
            let isName = text.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "-._".contains($0)) }
            return isName && !text.hasPrefix("..") && text != "." ? nil : "expected only letters, digits, -, . and _"
        }
        list.field("secretName", &self.secretName, name, "A Secret in the cluster's namespace with the private key.", .required)
        list.field("secretKey", &self.secretKey, name, "The key in the Secret that holds the private key.")
        list.field("signMethod", &self.signMethod, .choice, "The algorithm that signs tokens.")
        list.field("ttl", &self.ttl, .duration(.seconds(1)...Duration.seconds(86_400 * 365)), "How long a token is valid.")
    }
}

extension SecretKeySpec: Fielded {
    package static var blank: SecretKeySpec { SecretKeySpec(name: "") }

    package mutating func fields(_ list: inout Fields) {
        list.field("name", &self.name, .text, "The name of the Secret.", .required)
        list.field("key", &self.key, .text, "The key in the Secret that holds the password.")
    }
}
