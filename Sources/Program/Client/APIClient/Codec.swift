package import Platform
package import Resources

/// Objects to and from the bytes that a controller sends and a file holds.
package enum Codec {
    package static func object<Object: NamedObject>(_ bytes: [UInt8]) throws(CommandError) -> Object {
        try self.read(self.node(bytes))
    }

    package static func list<Object: NamedObject>(_ bytes: [UInt8]) throws(CommandError) -> ResourceList<Object> {
        let node = try self.node(bytes)
        return ResourceList(
            items: try self.items(node), resourceVersion: node["metadata"]?["resourceVersion"]?.string ?? "")
    }

    /// One line of a watch: `{"type":"MODIFIED","object":{…}}`.
    static func watchEvent<Object: NamedObject>(_ line: [UInt8]) throws(CommandError) -> ResourceEvent<Object> {
        let node = try self.node(line)
        guard let type = node["type"]?.string, let object = node["object"] else { throw self.strange("a change with no type") }
        switch type {
        case "ADDED", "MODIFIED": return .present(try self.read(object))
        case "DELETED": return .deleted(try self.read(object))
        case "BOOKMARK": return .bookmark
        case "ERROR": return .failed(object["message"]?.string ?? "the watch ended")
        default: throw self.strange("a change of type \(quoted(type))")
        }
    }

    package static func plan(_ bytes: [UInt8]) throws(CommandError) -> Plan {
        let node = try self.node(bytes)
        // Unknown fields are passed over, so that any object would read as an empty plan.
        guard node["summary"]?.string != nil else { throw self.strange("something that is not a plan") }
        return try self.read(node)
    }

    package static func certificate(_ bytes: [UInt8]) throws(CommandError) -> IssuedCertificate {
        let node = try self.node(bytes)
        guard let certificate = node["certificate"]?.string, let authorities = node["authorities"]?.string,
            let ends = node["ends"]?.string
        else { throw self.strange("something that is not a certificate") }
        return IssuedCertificate(certificate: certificate, authorities: authorities, ends: ends)
    }

    /// What a Kubernetes `Status` says; nil when it is none.
    package static func status(_ response: [UInt8]) -> (reason: String, message: String)? {
        guard let node = try? self.node(response), node["kind"]?.string == "Status", let message = node["message"]?.string
        else {
            return nil
        }
        return (node["reason"]?.string ?? "", message)
    }

    package static func list(_ objects: [any NamedObject]) -> Node {
        .mapping(Mapping([("apiVersion", "v1"), ("kind", "List"), ("items", .sequence(objects.map { $0.document }))]))
    }

    /// Reads a file of specs. Of one with an error no object is taken.
    static func manifest(
        _ bytes: [UInt8], file: String, skipsForeign: Bool = false, knowsZone: ((String) -> Bool)? = nil,
        into read: inout ManifestFiles
    ) {
        let reading = Manifest.read(bytes, file: file, skipsForeign: skipsForeign, knowsZone: knowsZone)
        if let note = reading.foreignNote {
            read.warnings.append(note)
            if reading.documents.isEmpty, reading.errors.isEmpty {
                read.foreignCount += 1
                return
            }
        }
        read.errors += reading.errors.map(\.description)
        read.warnings += reading.warnings.map(\.description)
        read.documents += reading.documents
        // A list without items, as `get -o yaml` may print, is not an empty file.
        if reading.errors.isEmpty, reading.resources.isEmpty, Node.read(yaml: bytes).allSatisfy({ $0.root?.isNull ?? true }) {
            read.emptyFiles.append(file)
        }
        if reading.errors.isEmpty {
            read.objects += reading.resources.map { $0.resource.object }
        }
    }

    package static func node(_ bytes: [UInt8]) throws(CommandError) -> Node {
        var limits = Limits()
        limits.size = ControllerClient.maximumAnswer
        limits.nodes = 10_000_000
        do throws(YAMLError) {
            return try Node.read(json: bytes, limits: limits)
        } catch {
            throw self.strange("something that is not JSON (\(error))")
        }
    }

    package static func read<Value: Documented>(_ node: Node) throws(CommandError) -> Value {
        // Who applied which field is for the server. Like kubectl, the commands do not show it.
        var node = node
        if var object = node.mapping, var metadata = object["metadata"]?.mapping, metadata["managedFields"] != nil {
            metadata["managedFields"] = nil
            object["metadata"] = .mapping(metadata)
            node = .mapping(object)
        }
        do throws(SpecErrors) {
            return try Value(document: node, file: "")
        } catch {
            throw self.strange("something that this command cannot read: \(error)")
        }
    }

    static func items<Value: Documented>(_ list: Node) throws(CommandError) -> [Value] {
        try (list["items"]?.sequence ?? []).map { item throws(CommandError) in try self.read(item) }
    }

    private static func strange(_ what: String) -> CommandError {
        CommandError(.failed, "the controller sent \(what); check that it has the same version as this command")
    }
}

extension AnyResource {
    fileprivate var object: any NamedObject {
        switch self {
        case .cluster(let cluster): cluster
        case .snapshot(let snapshot): snapshot
        case .restore(let restore): restore
        case .drill(let drill): drill
        }
    }
}
