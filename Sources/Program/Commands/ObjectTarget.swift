internal import ArgumentParser
internal import Client
internal import Platform

/// What a command line names: kinds of objects, or one object, as `ec orders` or `ec/orders`.
struct ObjectTarget: Sendable, Hashable {
    var kinds: [ResourceKind]
    /// Nil for all objects of these kinds.
    var name: String?

    /// - Parameter word: Nil or `all` for every kind; otherwise kinds with commas between them, or `KIND/NAME`.
    init(_ word: String?, _ name: String?) throws(ValidationError) {
        guard let word, word != "all" else {
            guard name == nil else {
                throw ValidationError("\"all\" means every object, so it cannot be combined with a name.")
            }
            self.kinds = ResourceKind.allCases
            self.name = nil
            return
        }
        let parts = word.split(separator: "/", maxSplits: 1, omittingEmptySubsequences: false).map(String.init)
        self.kinds = []
        for part in parts[0].split(separator: ",", omittingEmptySubsequences: false) {
            let kind = try ResourceKind.named(String(part))
            if !self.kinds.contains(kind) { self.kinds.append(kind) }
        }
        self.name = name
        guard parts.count > 1 else { return }
        guard !parts[1].isEmpty, self.kinds.count == 1, name == nil else {
            throw ValidationError("Give one object as \(self.kinds[0].rawValue)/NAME, not \(quoted(word)).")
        }
        self.name = parts[1]
    }
}

/// One object, and its kind.
struct ObjectName: Sendable, Hashable {
    var kind: ResourceKind
    var name: String

    /// - Parameter mayBeCluster: Whether a word alone is a cluster's name.
    init(_ word: String, _ name: String?, mayBeCluster: Bool = false) throws(ValidationError) {
        if mayBeCluster, name == nil, !word.contains("/"), ResourceKind(argument: word) == nil {
            self.kind = .cluster
            self.name = word
            return
        }
        let target = try ObjectTarget(word, name)
        guard target.kinds.count == 1, let name = target.name else {
            throw ValidationError("Give an object's name, as in \(target.kinds[0].rawValue)/NAME.")
        }
        self.kind = target.kinds[0]
        self.name = name
    }

    /// The objects of `ec a b` or `ec/a es/b`.
    static func all(_ word: String, _ names: [String], mayBeCluster: Bool = false) throws(ValidationError) -> [ObjectName] {
        if names.isEmpty { return [try ObjectName(word, nil, mayBeCluster: mayBeCluster)] }
        if ([word] + names).allSatisfy({ $0.contains("/") }) {
            return try ([word] + names).map { word throws(ValidationError) in try ObjectName(word, nil) }
        }
        return try names.map { name throws(ValidationError) in try ObjectName(word, name) }
    }
}
