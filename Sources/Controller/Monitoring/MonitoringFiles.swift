internal import YAML

/// What Prometheus and Grafana are given.
public enum MonitoringFiles {
    public struct File: Sendable, Hashable {
        /// `alerts.yaml`, in the folder `manifests`.
        public var name: String
        public var text: String
    }

    public static var all: [File] { [self.alerts, self.dashboard] }

    /// Rules for Prometheus.
    private static var alerts: File {
        let groups = [
            ("quorate", Alert.ofClusters), ("quorate-members", Alert.ofMembers + Alert.ofRequests),
        ].map { name, alerts in
            Node.mapping(["name": .string(name), "rules": .sequence(alerts.map(\.node))])
        }
        let header = """
            # Alerts for Prometheus; docs/metrics.md says how to use them, docs/troubles.md what to do when one comes.
            # Made by `UPDATE=1 swift test --filter ManifestFileTests`.

            """
        return File(
            name: "alerts.yaml", text: header + Node.mapping(["groups": .sequence(groups)]).yaml())
    }

    /// A dashboard for Grafana 9 and later.
    private static var dashboard: File {
        let document: Mapping = [
            "uid": "quorate", "title": "Quorate: an etcd cluster", "tags": ["etcd", "quorate"], "schemaVersion": 36,
            "editable": true, "graphTooltip": 1, "refresh": "30s", "time": .mapping(["from": "now-3h", "to": "now"]),
            "templating": .mapping([
                "list": [
                    .mapping(["name": "datasource", "label": "Prometheus", "type": "datasource", "query": "prometheus"]),
                    self.choice("namespace", among: "quorate_cluster_quorate"),
                    self.choice("cluster", among: "quorate_cluster_quorate{namespace='$namespace'}"),
                ]
            ]),
            "panels": .sequence(self.panels),
        ]
        return File(
            name: "grafana.json", text: String(decoding: Node.mapping(document).json(isPretty: true), as: UTF8.self))
    }

    private static func choice(_ label: String, among series: String) -> Node {
        let query = "label_values(\(series), \(label))"
        return .mapping([
            "name": .string(label), "type": "query", "datasource": Panel.source, "definition": .string(query),
            "query": .mapping(["query": .string(query), "refId": .string(label)]), "refresh": 2, "sort": 1,
        ])
    }

    /// One after another, in lines as wide as the page.
    private static var panels: [Node] {
        var (nodes, y): ([Node], Int) = ([], 0)
        for section in Panel.sections {
            if let title = section.title {
                nodes.append(
                    .mapping([
                        "id": .int(nodes.count + 1), "type": "row", "title": .string(title), "collapsed": false,
                        "gridPos": .mapping(["x": 0, "y": .int(y), "w": 24, "h": 1]), "panels": [],
                    ]))
                y += 1
            }
            let width = 24 / section.columns
            var (x, height) = (0, 0)
            for panel in section.panels {
                if x + width > 24 { (x, y, height) = (0, y + height, 0) }
                nodes.append(panel.node(id: nodes.count + 1, x: x, y: y, width: width))
                x += width
                height = max(height, panel.kind.height)
            }
            y += height
        }
        return nodes
    }
}
