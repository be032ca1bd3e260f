/// Where resources live in the controller's store: `/quorate.dev/etcdclusters/default/orders`.
package enum ObjectKey {
    package static let root = "/quorate.dev/"

    package static func prefix(plural: String) -> String {
        "\(self.root)\(plural)/"
    }

    package static func prefix(plural: String, namespace: String) -> String {
        "\(self.root)\(plural)/\(namespace)/"
    }

    package static func key(plural: String, namespace: String, name: String) -> String {
        "\(self.root)\(plural)/\(namespace)/\(name)"
    }

    /// Events about one object: `/quorate.dev/events/default/EtcdCluster/orders/`, followed by the reason and a number.
    package static func eventPrefix(namespace: String, kind: String, name: String) -> String {
        "\(self.root)events/\(namespace)/\(kind)/\(name)/"
    }

    /// Under which controllers elect the one that acts.
    package static let election = "/quorate.dev/election"
}
