internal import ArgumentParser
internal import Client
internal import Platform
internal import Resources

extension CompletionKind {
    /// Names that the running controller has.
    static func names(_ wanted: NamesOnOffer.Wanted) -> CompletionKind {
        .custom { words, index, _ in NamesOnOffer(words: words, index: index).names(wanted) }
    }
}

/// What a shell offers for a word that is a name: asked of the controller while a person types. It only looks, says nothing,
/// and without an answer there are soon no names.
struct NamesOnOffer {
    enum Wanted: Sendable {
        case clusters, clustersAndMembers, hosts, plans, namespaces
        /// Scenarios of drills, and the cluster that comes after them.
        case scenariosAndClusters
        /// Kinds, the objects of one as in `ec/orders`, and these words.
        case kinds(and: [String] = [])
        /// The same, and clusters by their names alone.
        case kindsAndClusters
        /// The objects of the kind that was typed before.
        case ofKind
    }

    /// How long a shell is kept waiting.
    static let timeout: Duration = .milliseconds(400)

    /// The words before the one that is typed, and that one.
    private let before: [String]
    private let word: String

    /// - Parameters:
    ///   - words: The command line, as the shell splits it.
    ///   - index: Which of them is typed.
    init(words: [String], index: Int) {
        self.before = Self.joined(words.prefix(max(0, index)))
        self.word = words.indices.contains(index) ? words[index] : ""
    }

    /// bash makes words of their own of `:` and `=`: `--server=unix:/run/q.sock` comes in five.
    private static func joined(_ words: ArraySlice<String>) -> [String] {
        var (joined, isOpen): ([String], Bool) = ([], false)
        for word in words {
            let isSign = word == ":" || word == "="
            if isSign || isOpen, let last = joined.popLast() { joined.append(last + word) } else { joined.append(word) }
            isOpen = isSign
        }
        return joined
    }

    func names(_ wanted: Wanted) -> [String] {
        switch wanted {
        case .clusters: self.objects(.cluster)
        case .clustersAndMembers:
            self.list(EtcdCluster.plural).flatMap { cluster in
                let members = cluster["status"]?["members"]?.sequence ?? []
                return [Self.name(cluster)] + members.map { $0["name"]?.string }
            }.compactMap(\.self)
        case .hosts: self.objects(.host)
        case .plans: self.objects(.restore)
        case .namespaces:
            Set(self.list(EtcdCluster.plural, everywhere: true).compactMap { $0["metadata"]?["namespace"]?.string })
                .union(["default"]).sorted()
        case .scenariosAndClusters: DrillScenario.allCases.map(\.rawValue) + self.objects(.cluster)
        case .kinds(let others): self.objectsOfKind(in: self.word) ?? ResourceKind.allValueStrings + others
        case .kindsAndClusters:
            self.objectsOfKind(in: self.word) ?? self.objects(.cluster) + ResourceKind.allValueStrings
        case .ofKind: self.objects(self.before.lazy.reversed().compactMap { ResourceKind(argument: $0) }.first ?? .cluster)
        }
    }

    /// `ec/orders` and the like for a word that begins with `ec/`.
    private func objectsOfKind(in word: String) -> [String]? {
        guard let slash = word.firstIndex(of: "/") else { return nil }
        return ResourceKind(argument: String(word[..<slash])).map { self.objects($0).map { "\(word[...slash])\($0)" } } ?? []
    }

    private func objects(_ kind: ResourceKind) -> [String] { self.list(kind.type.plural).compactMap(Self.name) }

    private static func name(_ object: Node) -> String? { object["metadata"]?["name"]?.string }

    // MARK: Asking

    private func list(_ plural: String, everywhere: Bool = false) -> [Node] {
        let namespace = self.value(of: ["-n", "--namespace"]) ?? "default"
        let response = self.ask(ControllerClient.path(plural, namespace: everywhere ? nil : namespace))
        return response.flatMap { try? Codec.node($0) }?["items"]?.sequence ?? []
    }

    /// What was given for an option; nil where it was not.
    private func value(of names: [String]) -> String? {
        for (index, word) in self.before.enumerated().reversed() {
            if names.contains(word), index + 1 < self.before.count { return self.before[index + 1] }
            if let name = names.first(where: { word.hasPrefix("\($0)=") }) { return String(word.dropFirst(name.count + 1)) }
        }
        return nil
    }

    /// Waits on the calling thread, and needs no other of Swift's: it is called from within the parser.
    private func ask(_ path: String) -> [UInt8]? {
        let options = ["--server", "--cacert", "--cert", "--key"].flatMap { name in
            self.value(of: [name]).map { [name, $0] } ?? []
        }
        // The way to an operator may ask a person to log in, which must not happen while he types.
        guard !self.before.contains("--kubernetes"), let address = try? ServerOptions.parse(options).address(),
            address.place == nil
        else { return nil }
        return address.get(path, timeout: Self.timeout)
    }
}
