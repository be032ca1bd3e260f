extension AuthSpec: Fielded {
    package static var blank: AuthSpec { AuthSpec() }

    package mutating func fields(_ list: inout Fields) {
        list.field(
            "rootPasswordFile", &self.rootPasswordFile, .path,
            "A file of the controller's machine with the password of etcd's user root. When it changes, the password does.")
        list.field(
            "rootPasswordSecret", &self.rootPasswordSecret, .object,
            "On Kubernetes, in place of a file: a Secret in the cluster's namespace.")
        list.rule(
            "rootPasswordFile", "rootPasswordSecret",
            message: (self.rootPasswordFile == nil) == (self.rootPasswordSecret == nil)
                ? "give either rootPasswordFile or, on Kubernetes, rootPasswordSecret" : nil)
    }
}

extension SecretKeySpec: Fielded {
    package static var blank: SecretKeySpec { SecretKeySpec(name: "") }

    package mutating func fields(_ list: inout Fields) {
        list.field("name", &self.name, .text, "The name of that Secret.", .required)
        list.field("key", &self.key, .text, "Which of its keys has the password.")
    }
}
