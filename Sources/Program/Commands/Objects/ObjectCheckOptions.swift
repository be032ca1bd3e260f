internal import ArgumentParser
internal import KubernetesStorage

/// Overrides the checks that hold Kubernetes objects back.
struct ObjectCheckOptions: ParsableArguments {
    @Option(
        name: .long,
        help: ArgumentHelp(
            "Write Kubernetes objects although this check holds them back. The preview names it. Can be repeated.",
            valueName: "name"),
        completion: .list(ObjectCheck.skippableNames))
    var skipCheck: [String] = []

    func validate() throws {
        guard self.skipCheck.allSatisfy(ObjectCheck.skippableNames.contains) else {
            throw ValidationError("--skip-check takes one of: \(ObjectCheck.skippableNames.joined(separator: ", ")).")
        }
    }
}
