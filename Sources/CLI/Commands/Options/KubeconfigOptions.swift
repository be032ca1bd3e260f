internal import ArgumentParser
internal import KubernetesClient

/// Which Kubernetes is meant, and who we are there.
struct KubeconfigOptions: ParsableArguments {
    @Option(help: .kubeconfig, completion: .file()) var kubeconfig: String?
    @Option(help: .context) var context: String?

    var choice: KubeconfigChoice { KubeconfigChoice(file: self.kubeconfig, context: self.context) }
    var isGiven: Bool { self.kubeconfig != nil || self.context != nil }
}

extension ArgumentHelp {
    static var kubeconfig: Self {
        Self(
            "The kubeconfig file. The default is KUBECONFIG or ~/.kube/config, or in a pod its service account.",
            valueName: "file")
    }

    static var context: Self { Self("The kubeconfig context. The default is the current context.", valueName: "name") }
}
