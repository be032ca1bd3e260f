internal import Platform

/// An annotation with which a user asks the controller to do something. Spec files, the API, the status and the reference
/// are all checked against ``all``.
package struct RequestAnnotation: Sendable {
    /// The objects on which a request has an effect. The raw value is shown in messages and in the reference.
    package enum Scope: String, Sendable {
        case cluster = "an EtcdCluster"
        case managedCluster = "an EtcdCluster without spec.external"
        case externalCluster = "an EtcdCluster with spec.external"
        case clusterWithBackups = "an EtcdCluster with spec.backup"
        case unscheduledDrill = "an EtcdDrill without spec.schedule"
        case restoreWithTarget = "an EtcdRestore with a target time"

        fileprivate func includes(_ object: any Resource) -> Bool {
            let cluster = object as? EtcdCluster
            switch self {
            case .cluster: return cluster != nil
            case .managedCluster: return cluster != nil && cluster?.spec.external == nil
            case .externalCluster: return cluster?.spec.external != nil
            case .clusterWithBackups: return cluster?.spec.backup != nil
            case .unscheduledDrill: return (object as? EtcdDrill).map { $0.spec.schedule == nil } ?? false
            case .restoreWithTarget:
                if case .time? = (object as? EtcdRestore)?.spec.source.target { return true }
                return false
            }
        }
    }

    private static let domain = "requests.quorate.dev"

    package let key: String
    package let scope: Scope
    package let effect: String
    /// Completes the sentence "The value must be …".
    package let value: String
    /// How the request can lose data or protection, as a phrase that follows its name; nil if it cannot.
    private let risk: String?
    private let isValid: @Sendable (String) -> Bool

    /// - Parameter isValid: Whether a value is well-formed. By default it must be one word.
    init(
        _ key: String, on scope: Scope, _ effect: String, value: String, risk: String? = nil,
        isValid: @escaping @Sendable (String) -> Bool = { !$0.isEmpty && !$0.contains(where: \.isWhitespace) }
    ) {
        self.key = key
        self.scope = scope
        self.effect = effect
        self.value = value
        self.risk = risk
        self.isValid = isValid
    }

    /// The key without its prefix.
    package var name: String { String(self.key.dropFirst(Self.domain.count + 1)) }

    /// The requests that can have no effect, as far as the object alone shows; sorted by key. They are warnings, never errors:
    /// a stale annotation must not keep a spec from being applied.
    package static func ignored(on object: any Resource) -> [IgnoredRequest] {
        object.metadata.annotations.sorted { $0.key < $1.key }.compactMap { key, value in
            guard let request = Self.all.first(where: { $0.key == key }) else { return Self.misspelling(key) }
            guard request.scope.includes(object) else {
                return IgnoredRequest(key, "it applies only to \(request.scope.rawValue)")
            }
            return request.isValid(value)
                ? nil : IgnoredRequest(key, "its value must be \(request.value), not \(IgnoredRequest.quote(value))")
        }
    }

    /// How the requests that an object has gained or changed can lose data or protection, as phrases.
    static func risks(on object: any Resource, since old: (any Resource)?) -> [String] {
        Self.all.compactMap { request in
            guard let value = object.metadata.annotations[request.key], value != old?.metadata.annotations[request.key],
                request.scope.includes(object), request.isValid(value), request.key != Self.run || value == "Live"
            else { return nil }
            return request.risk.map { "the request \(request.name) \($0)" }
        }
    }

    /// Nil if an unknown key does not look like a request.
    private static func misspelling(_ key: String) -> IgnoredRequest? {
        let parts = key.split(separator: "/").map(String.init)
        let names = Self.all.map(\.name)
        guard parts.count == 2,
            parts[0] == "quorate.dev" ? names.contains(parts[1]) : nearest(parts[0], in: [Self.domain]) != nil
        else { return nil }
        let hint = nearest(parts[1], in: names).map { "the closest is \(Self.domain)/\($0)" }
        return IgnoredRequest(key, "there is no such request; \(hint ?? "the requests are \(names.joined(separator: ", "))")")
    }
}

/// A request annotation that has no effect, and why.
package struct IgnoredRequest: Sendable, Hashable {
    package let key: String
    package let reason: String

    package init(_ key: String, _ reason: String) {
        self.key = key
        self.reason = reason
    }

    package var message: String {
        "The annotation \(self.key) is ignored: \(self.reason)\(self.reason.hasSuffix(".") ? "" : ".")"
    }

    /// A user's value for a message: escaped, and of limited length.
    package static func quote(_ value: String) -> String { Node.string(value).shown }
}

extension Fields {
    /// Warns of the ignored requests of an object in a spec file.
    mutating func checkRequests(of object: some Resource) {
        guard self.reading.origin == .file, self.reading.errors.isEmpty else { return }
        for request in RequestAnnotation.ignored(on: object) {
            self.warning(onAnnotation: request.key, "is ignored: \(request.reason)")
        }
    }
}
