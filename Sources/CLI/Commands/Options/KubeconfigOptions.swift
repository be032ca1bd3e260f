internal import ArgumentParser
internal import KubernetesOperator

/// Which Kubernetes is meant, and who we are there.
struct KubeconfigOptions: ParsableArguments {
    @Option(
        name: .long,
        help: ArgumentHelp(
            "The kubeconfig, instead of KUBECONFIG or ~/.kube/config; in a pod the default is its service account.",
            valueName: "file"), completion: .file())
    var kubeconfig: String?

    @Option(name: .long, help: ArgumentHelp("The context of the kubeconfig, instead of its current one.", valueName: "name"))
    var context: String?

    var choice: KubeconfigChoice { KubeconfigChoice(file: self.kubeconfig, context: self.context) }

    /// As they stand on a command line.
    var words: [String] {
        [("--kubeconfig", self.kubeconfig), ("--context", self.context)].flatMap { name, value in
            value.map { [name, $0] } ?? []
        }
    }
}
