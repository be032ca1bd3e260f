extension AuthSpec: Fielded {
    package static var blank: AuthSpec { AuthSpec() }

    package mutating func fields(_ list: inout Fields) {
        list.field(
            "rootPasswordFile", &self.rootPasswordFile, .path,
            "A file on the controller's host with the root password. Changing the file changes the password.")
        list.field(
            "rootPasswordSecret", &self.rootPasswordSecret, .object,
            "On Kubernetes, instead of a file: a Secret in the cluster's namespace.")
        list.rule(
            "rootPasswordFile", "rootPasswordSecret",
            message: (self.rootPasswordFile == nil) == (self.rootPasswordSecret == nil)
                ? "give either rootPasswordFile or, on Kubernetes, rootPasswordSecret" : nil)
    }
}

extension SecretKeySpec: Fielded {
    package static var blank: SecretKeySpec { SecretKeySpec(name: "") }

    package mutating func fields(_ list: inout Fields) {
        list.field("name", &self.name, .text, "The name of the Secret.", .required)
        list.field("key", &self.key, .text, "The key in the Secret that holds the password.")
    }
}
