internal import Client
internal import Platform
internal import Resources

/// Clusters as the dashboard's page gets them: each has its ``EtcdCluster/troubles`` beside its status, so that the page ranks
/// nothing by itself.
struct RankedClusters: Sendable {
    var caller: @Sendable (_ namespace: String) -> Caller = { _ in .plain }

    /// The answer to a list of clusters.
    func list(_ response: [UInt8]) throws(CommandError) -> [UInt8] {
        let list = try Codec.node(response)
        guard var document = list.mapping, let items = document["items"]?.sequence else { return response }
        document["items"] = .sequence(items.map(self.ranked))
        return Node.mapping(document).json()
    }

    /// One line of a watch. What tells of no cluster that is there stays as it is.
    func change(_ line: [UInt8]) throws(CommandError) -> [UInt8] {
        let change = try Codec.node(line)
        guard var document = change.mapping, ["ADDED", "MODIFIED"].contains(document["type"]?.string),
            let object = document["object"]
        else { return line }
        document["object"] = self.ranked(object)
        return Node.mapping(document).json()
    }

    private func ranked(_ object: Node) -> Node {
        guard var document = object.mapping else { return object }
        let caller = self.caller(object["metadata"]?["namespace"]?.string ?? "default")
        document["program"] = .string(caller.start)
        document["troubles"] = .sequence(self.troubles(of: object).map { self.node($0, caller) })
        return .mapping(document)
    }

    private func troubles(of object: Node) -> [Trouble] {
        do throws(CommandError) {
            let cluster: EtcdCluster = try Codec.read(object)
            return cluster.troubles
        } catch {
            // The others are shown all the same.
            return [Trouble(what: "Unknown health", message: error.message, urgency: 0, severity: .warning)]
        }
    }

    private func node(_ trouble: Trouble, _ caller: Caller) -> Node {
        var node: Mapping = [
            "what": .string(trouble.what), "message": .string(caller.adapt(trouble.message)),
            "remedy": .string(caller.adapt(trouble.remedy.introduction)),
            "urgency": .int(trouble.urgency), "isGrave": .bool(trouble.isGrave),
        ]
        if let command = trouble.remedy.command { node["command"] = .string(caller.adapt(command)) }
        if let begins = trouble.begins { node["begins"] = .string(begins.rfc3339) }
        return .mapping(node)
    }
}
