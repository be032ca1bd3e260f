internal import Platform
internal import Resources

/// A resource that is served.
protocol ServedResource: AdmittedResource, ShownResource {}

extension EtcdCluster: ServedResource {}
extension EtcdSnapshot: ServedResource {}
extension EtcdRestore: ServedResource {}
extension EtcdDrill: ServedResource {}
extension EtcdHost: ServedResource {}

/// The tables that the API makes of objects, as Kubernetes' API does.
enum APITables {
    static func definitions(_ rows: [Row<some Any>]) -> [Node] {
        rows.filter { $0.inAPI != .never }.map { self.definition($0.name, $0.help, isWide: $0.inAPI == .wide) }
    }

    /// - Parameter isWide: Whether it is shown only where there is room (`-o wide`).
    static func definition(_ name: String, _ help: String = "", isWide: Bool = false) -> Node {
        .mapping([
            "name": .string(name), "type": "string", "format": name == "Name" ? "name" : "", "description": .string(help),
            "priority": .int(isWide ? 1 : 0),
        ])
    }

    static func cells<Object>(_ rows: [Row<Object>], of object: Object, at now: Timestamp) -> [Node] {
        rows.filter { $0.inAPI != .never }.map { row in
            switch row.value(object, now).value {
            case .word(let text): .string(text)
            case .text(let text): .string(text.flatMap { $0.isEmpty ? nil : $0 } ?? "-")
            case .bytes(let count): .string(count.flatMap { $0 > 0 ? Human.bytes($0) : nil } ?? "-")
            case .age(let time): age(time, now)
            }
        }
    }
}

/// How long ago, in one unit, as `kubectl` writes ages.
func age(_ time: Timestamp?, _ now: Timestamp) -> Node {
    guard let time else { return "-" }
    let seconds = max(0, (now - time).components.seconds)
    return switch seconds {
    case ..<120: .string("\(seconds)s")
    case ..<7200: .string("\(seconds / 60)m")
    case ..<172_800: .string("\(seconds / 3600)h")
    default: .string("\(seconds / 86_400)d")
    }
}
