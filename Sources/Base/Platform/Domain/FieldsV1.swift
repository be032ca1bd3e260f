/// The tree in which an entry of `metadata.managedFields` lists its fields: `{"f:spec":{"f:replicas":{}}}`. A field is listed
/// if it has no children, or has the child `.`.
package enum FieldsV1 {
    /// The steps to each listed field. An empty tree lists its root.
    /// - Parameter step: Makes a step of a key. Nil leaves the key out, with everything below it.
    package static func paths(in tree: Node, step: (String) -> String?) -> [[String]] {
        var paths: [[String]] = []
        func read(_ tree: Node, at path: [String]) {
            let children = tree.mapping?.entries ?? []
            if children.isEmpty || tree["."] != nil { paths.append(path) }
            for child in children where child.key != "." {
                if let step = step(child.key) { read(child.value, at: path + [step]) }
            }
        }
        read(tree, at: [])
        return paths
    }

    /// The tree that lists these paths of keys, with its keys in order.
    package static func tree(of paths: [[String]]) -> Node {
        guard paths.contains(where: { !$0.isEmpty }) else { return .mapping([:]) }
        let groups = Dictionary(grouping: paths) { $0.first ?? "." }.sorted { $0.key < $1.key }
        return .mapping(Mapping(groups.map { ($0.key, Self.tree(of: $0.value.map { Array($0.dropFirst()) })) }))
    }
}
