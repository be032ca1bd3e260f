internal import AsyncHTTPClient
internal import NIOCore
internal import NIOHTTP1
package import Platform
package import Resources

/// The objects of a controller.
extension ControllerClient {
    private var writeQuery: String { self.isDryRun ? "?dryRun=All" : "" }

    private func selectorQuery(after separator: String) -> String {
        self.selector.map { "\(separator)labelSelector=\(PercentEncoding.component($0))" } ?? ""
    }
    package func get<Object: NamedObject>(_: Object.Type, _ name: String) async throws -> Object {
        try Codec.object(await self.send(.GET, self.path(Object.plural, name)))
    }

    /// Nil if there is no such object.
    package func find<Object: NamedObject>(_ type: Object.Type, _ name: String) async throws -> Object? {
        do { return try await self.get(type, name) } catch let error as RefusedRequest where error.code == 404 { return nil }
    }

    /// The current state of an object; nil once it is gone. What has its name then is another one.
    package func current<Object: NamedObject>(_ object: Object) async throws -> Object? {
        try await self.find(Object.self, object.metadata.name).flatMap { $0.metadata.uid == object.metadata.uid ? $0 : nil }
    }

    package func list<Object: NamedObject>(_: Object.Type) async throws -> ResourceList<Object> {
        try Codec.list(await self.send(.GET, self.path(Object.plural) + self.selectorQuery(after: "?")))
    }

    package func create<Object: NamedObject>(_ object: Object) async throws -> Object {
        var object = object
        if let namespace { object.metadata.namespace = namespace }
        return try Codec.object(await self.send(.POST, self.path(Object.plural) + self.writeQuery, body: object.json()))
    }

    /// Creates an object under a name made of its cluster's and the second it was asked for in. Of several in one second
    /// all but the first get a number too.
    package func create<Object: NamedObject>(_ object: Object, for cluster: String, at time: Timestamp) async throws -> Object {
        var object = object
        var number = 1
        while true {
            object.metadata.name = DerivedName.name(cluster, time.namePart + (number > 1 ? "-\(number)" : ""))
            do {
                return try await self.create(object)
            } catch let error as RefusedRequest where error.isAlreadyExisting && number < 1000 {
                number += 1
            }
        }
    }

    /// Puts an object in the place of the one whose `resourceVersion` it carries.
    package func replace<Object: NamedObject>(_ object: Object) async throws -> Object {
        try Codec.object(
            await self.send(.PUT, self.path(Object.plural, object.metadata.name) + self.writeQuery, body: object.json()))
    }

    /// Replaces the status alone.
    package func replaceStatus<Object: NamedObject>(_ object: Object) async throws -> Object {
        try Codec.object(await self.send(.PUT, self.path(Object.plural, object.metadata.name, "status"), body: object.json()))
    }

    /// Changes the fields of a JSON merge patch (RFC 7386).
    package func patch<Object: NamedObject>(_: Object.Type, _ name: String, _ patch: String) async throws -> Object {
        try Codec.object(
            await self.send(
                .PATCH, self.path(Object.plural, name), body: Array(patch.utf8), type: "application/merge-patch+json"))
    }

    /// Sets annotations of a cluster, and removes those whose value is nil.
    @discardableResult
    package func annotate(_ cluster: String, _ values: [(name: String, value: String?)]) async throws -> EtcdCluster {
        let annotations = Mapping(values.map { ($0.name, $0.value.map { Node.string($0) } ?? .null) })
        let patch = Node.mapping(["metadata": .mapping(["annotations": .mapping(annotations)])]).json()
        return try await self.patch(EtcdCluster.self, cluster, String(decoding: patch, as: UTF8.self))
    }

    /// Deletes this very object: one that was made anew under its name stays.
    package func delete<Object: NamedObject>(_ object: Object) async throws {
        let options = Node.mapping([
            "apiVersion": "v1", "kind": "DeleteOptions",
            "preconditions": .mapping(object.metadata.uid.isEmpty ? [:] : ["uid": .string(object.metadata.uid)]),
        ])
        _ = try await self.send(.DELETE, self.path(Object.plural, object.metadata.name), body: options.json())
    }

    /// Changes to objects of one kind, from just after `resourceVersion`, until the controller ends the stream or
    /// `receive` returns false.
    package func watch<Object: NamedObject>(
        _: Object.Type, after resourceVersion: String, receive: (ResourceEvent<Object>) async throws -> Bool
    ) async throws {
        let version = resourceVersion.isEmpty ? "" : "&resourceVersion=\(PercentEncoding.component(resourceVersion))"
        try await self.watch(self.path(Object.plural) + "?watch=true\(version)" + self.selectorQuery(after: "&")) { line in
            try await receive(Codec.watchEvent(line))
        }
    }

    package func events(kind: String, name: String) async throws -> [Event] {
        let about = PercentEncoding.component("\(kind)/\(name)")
        let place = PercentEncoding.component(self.namespace ?? "default")
        return try Codec.items(Codec.node(await self.send(.GET, "/api/v1/namespaces/\(place)/events?regarding=\(about)")))
    }

    /// Has the controller certify the public key (PEM) of a cluster's client.
    /// - Parameter isTemporary: Whether the client ends before its certificate does, so that its expiry concerns nobody.
    package func certify(
        _ name: String, publicKey: String, for cluster: String, isTemporary: Bool = false
    ) async throws -> IssuedCertificate {
        let body = Node.mapping(["name": .string(name), "publicKey": .string(publicKey), "temporary": .bool(isTemporary)])
        let path = self.path(EtcdCluster.plural, cluster, "certificates")
        return try Codec.certificate(await self.send(.POST, path, body: body.json()))
    }

    /// Has the controller stop announcing the expiry of client certificates.
    package func forgetCertificates(_ ids: [String], of cluster: String) async throws {
        let body = Node.mapping(["ids": .sequence(ids.map { Node.string($0) })]).json()
        _ = try await self.send(.DELETE, self.path(EtcdCluster.plural, cluster, "certificates"), body: body)
    }

    /// What to type on a machine that is to join.
    package func joinCommand() async throws -> String {
        String(decoding: try await self.send(.POST, "/join"), as: UTF8.self).trimmingPrefix { $0.isWhitespace }.description
    }

    /// What the controller would do for a cluster as it stands.
    package func plan(_ name: String) async throws -> Plan {
        try Codec.plan(await self.send(.GET, self.path(EtcdCluster.plural, name, "plan")))
    }

    /// What the controller would do were this the cluster's spec.
    package func plan(_ cluster: EtcdCluster) async throws -> Plan {
        let path = self.path(EtcdCluster.plural, cluster.metadata.name, "plan")
        return try Codec.plan(await self.send(.POST, path, body: cluster.json()))
    }

    package func backups(of cluster: String) async throws -> BackupReport {
        try Codec.read(await self.document(at: self.path(EtcdCluster.plural, cluster, "backups")))
    }

    /// What members of a cluster wrote, in whole lines.
    ///
    /// - Parameters:
    ///   - query: As the controller's API takes it.
    ///   - warn: Told whose log is not there.
    package func logs(
        of cluster: String, _ query: [(name: String, value: String)], warn: (String) -> Void, receive: (String) -> Void
    ) async throws {
        let words = query.map { "\($0.name)=\(PercentEncoding.component($0.value))" }
        let path = self.path(EtcdCluster.plural, cluster, "log") + (words.isEmpty ? "" : "?\(words.joined(separator: "&"))")
        // It lasts as long as someone reads.
        try await self.exchange(.GET, path, body: nil, type: "", timeout: .hours(24 * 365)) { response in
            for warning in response.headers["warning"] { warn(Self.text(ofWarning: warning)) }
            var rest: [UInt8] = []
            for try await part in response.body {
                rest += part.readableBytesView
                guard let end = rest.lastIndex(of: UInt8(ascii: "\n")) else { continue }
                receive(String(decoding: rest[...end], as: UTF8.self))
                rest.removeSubrange(...end)
            }
        }
    }

    /// `299 - "text"`, the text quoted as in JSON.
    static func text(ofWarning warning: String) -> String {
        guard let start = warning.firstIndex(of: "\"") else { return warning }
        return (try? Node.read(json: Array(warning[start...].utf8)))?.string ?? warning
    }

    /// Has missing keys found, and written where that is approved.
    package func undelete(_ order: UndeleteRequest, in cluster: String, receive: (UndeleteEvent) throws -> Void) async throws {
        let path = self.path(EtcdCluster.plural, cluster, "undelete")
        try await self.follow(path, body: order.json()) { line in
            try receive(Codec.read(Codec.node(line)))
            return true
        }
    }
}

/// A client's certificate and the authorities of its cluster, PEM, and when it ends.
package struct IssuedCertificate {
    package var certificate: String
    package var authorities: String
    package var ends: String
}

/// The objects of one kind, and the version from which to watch them.
package struct ResourceList<Object: NamedObject> {
    package var items: [Object]
    /// Where a watch that misses nothing begins.
    package var resourceVersion: String
}

/// One change that a watch reports.
package enum ResourceEvent<Object: NamedObject> {
    /// Added or changed.
    case present(Object)
    case deleted(Object)
    /// Says only how far the watch has come.
    case bookmark
    /// The controller gave the watch up: too old, or its own trouble. List and watch again.
    case failed(String)
}
