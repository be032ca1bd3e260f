internal import Platform
internal import Testing

@testable import KubernetesStorage

/// Compares the merge with a model in which an object is a row of independent cells. Zero is a field that is absent.
struct ObjectMergeModelTests {
    /// The cells are labels, environment variables and resource limits.
    private static func content(_ cells: [Int], order: [Int] = [3, 4, 5]) -> Node {
        func members(_ indices: [Int]) -> Node? {
            let present = indices.filter { cells[$0] != 0 }.map { ("n\($0)", Node.string("\(cells[$0])")) }
            return present.isEmpty ? nil : .mapping(Mapping(present))
        }
        var (metadata, resources) = (Mapping(), Mapping())
        metadata["labels"] = members([0, 1, 2])
        resources["limits"] = members([6, 7, 8])
        var container: Mapping = ["name": "c", "resources": .mapping(resources)]
        container["env"] = members(order).map {
            .sequence($0.entries.map { .mapping(["name": .string($0.key), "value": $0.value]) })
        }
        let template = Node.mapping(["spec": .mapping(["containers": [.mapping(container)]])])
        return Node.mapping(["metadata": .mapping(metadata), "spec": .mapping(["selector": .null, "template": template])])
            .sortingKeys()
    }

    private static func template(_ encoding: StorageEncoding) throws -> StoredObject {
        var object = try StoredObject(MergeVector("scaled-later").before)
        object.node.remove(["managedFields"], under: "metadata")
        if encoding == .protobuf { return object }
        var writer = CBORWriter()
        try writer.write(object.node)
        return try StoredObject(encoding == .json ? object.node.json() : [0xD9, 0xD9, 0xF7] + writer.bytes)
    }

    private static func merge(_ contents: [Node], in template: StoredObject) throws -> ObjectMerge {
        let values = try contents.enumerated().map { index, content in
            var object = template
            object.replaceContent(with: content)
            object.node[path: ["status", "replicas"]] = .int(index)
            return try object.encoded()
        }
        return ObjectMerge(
            before: values[0], during: values.dropFirst().dropLast(), current: values.last, time: .init(seconds: 1))
    }

    @Test(arguments: [StorageEncoding.protobuf, .json, .cbor])
    func randomEditsAreUndone(encoding: StorageEncoding) throws {
        let template = try Self.template(encoding)
        for seed in UInt64(0)..<100 {
            var random = SeededRandom(seed: seed)
            var rows = [(0..<9).map { _ in Int.random(in: 0...2, using: &random) }]
            for index in 0..<3 {
                var row = rows[index]
                for _ in 0..<3 { row[.random(in: row.indices, using: &random)] = .random(in: 0...2, using: &random) }
                rows.append(row)
            }
            let (before, last, current) = (rows[0], rows[2], rows[3])
            let conflicts = before.indices.count { Set([before[$0], last[$0], current[$0]]).count == 3 }
            let expected = before.indices.map { before[$0] == last[$0] ? current[$0] : before[$0] }
            let merge = try Self.merge(rows.map { Self.content($0) }, in: template)
            #expect(merge.conflicts.count == conflicts, "seed \(seed)")
            #expect((merge.value != nil) == (conflicts == 0 && expected != current), "seed \(seed)")
            guard let value = merge.value else { continue }
            let result = try StoredObject(value)
            // The order of two variables is defined only if some version had both.
            let orders = [[3, 4, 5], [3, 5, 4], [4, 3, 5], [4, 5, 3], [5, 3, 4], [5, 4, 3]].filter { order in
                [before, current].allSatisfy { row in
                    let present = order.filter { row[$0] != 0 && expected[$0] != 0 }
                    return present == present.sorted()
                }
            }
            #expect(orders.contains { Self.content(expected, order: $0) == result.content }, "seed \(seed)")
            #expect(StorageEncoding(value) == encoding && result.node["status"]?["replicas"] == .int(3))
            #expect(result.generation == .int(expected[3...] == current[3...] ? 1 : 2), "seed \(seed)")
        }
    }

    /// The order before the period, after it, now, and in the result. An empty result is a conflict.
    @Test(arguments: [
        [[1, 2, 3], [1, 3], [4, 1, 3, 5], [4, 1, 2, 3, 5]], [[1, 2, 3], [3, 2, 1], [4, 3, 2, 1], [4, 1, 2, 3]],
        [[1, 2, 3], [3, 2, 1], [2, 3, 1], []], [[1, 2], [1, 2, 3], [2, 3, 1], [2, 1]],
        [[1, 2], [2, 1], [2, 1, 3], [1, 2, 3]], [[1, 2, 3], [1, 2], [2, 1], [2, 1, 3]],
    ])
    func orderIsMerged(orders: [[Int]]) throws {
        let contents = orders.map { Self.content(Array(repeating: 1, count: 9), order: $0) }
        let merge = try Self.merge(contents.dropLast(), in: Self.template(.protobuf))
        #expect(try merge.value.map { try StoredObject($0).content } == (orders[3].isEmpty ? nil : contents[3]))
    }
}
