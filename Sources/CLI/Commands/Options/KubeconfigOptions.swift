internal import ArgumentParser
internal import KubernetesOperator

/// Which Kubernetes is meant, and who we are there.
struct KubeconfigOptions: ParsableArguments {
    @Option(
        name: .long,
        help: ArgumentHelp(
            "The kubeconfig file. The default is KUBECONFIG or ~/.kube/config, or in a pod its service account.",
            valueName: "file"), completion: .file())
    var kubeconfig: String?

    @Option(name: .long, help: ArgumentHelp("The kubeconfig context. The default is the current context.", valueName: "name"))
    var context: String?

    var choice: KubeconfigChoice { KubeconfigChoice(file: self.kubeconfig, context: self.context) }

    /// As they stand on a command line.
    var words: [String] {
        [("--kubeconfig", self.kubeconfig), ("--context", self.context)].flatMap { name, value in
            value.map { [name, $0] } ?? []
        }
    }
}
