internal import Platform

/// One picture of the dashboard.
struct Panel: Sendable {
    /// A query, and what its lines are called.
    struct Query: Sendable {
        var expression: String
        var legend: String

        init(_ expression: String, _ legend: String = "{{member}}") {
            self.expression = expression
            self.legend = legend
        }
    }

    /// As Grafana calls them.
    enum Kind: String, Sendable {
        /// One figure, as it is now.
        case stat
        /// Lines over time.
        case timeseries
        /// A bar for each series, coloured by its value.
        case timeline = "state-timeline"

        /// In squares of a page that is 24 wide.
        var height: Int {
            switch self {
            case .stat: 3
            case .timeseries, .timeline: 6
            }
        }
    }

    /// What a value means from here up to the next level.
    struct Level: Sendable {
        var from: Double
        /// One of Grafana's names.
        var color: String
        /// Shown in place of exactly this value.
        var text: String?

        init(_ from: Double, _ color: String, _ text: String? = nil) {
            self.from = from
            self.color = color
            self.text = text
        }
    }

    var title: String
    var kind: Kind
    /// Grafana's name for it: `s`, `bytes`, `short`.
    var unit: String
    /// One or two sentences.
    var help: String
    var queries: [Query]
    /// From the lowest. A figure without any has no colour.
    var levels: [Level]
    /// Where a trouble begins: a red line, which the axis reaches up to, so that all is well where lines lie low.
    var limit: Double?
    /// What a figure says where there is none.
    var none: String

    init(
        _ title: String, as kind: Kind = .timeseries, unit: String = "short", limit: Double? = nil, levels: [Level] = [],
        none: String = "?", _ help: String, _ queries: [Query]
    ) {
        self.title = title
        self.kind = kind
        self.unit = unit
        self.help = help
        self.queries = queries
        self.limit = limit
        self.levels = levels
        self.none = none
    }

    static let source: Node = .mapping(["type": "prometheus", "uid": "${datasource}"])

    func node(id: Int, x: Int, y: Int, width: Int) -> Node {
        let targets = self.queries.enumerated().map { index, query in
            var target: Mapping = [
                "refId": .string(String(UnicodeScalar(UInt8(ascii: "A") + UInt8(index)))), "datasource": Self.source,
                "expr": .string(query.expression), "legendFormat": .string(query.legend),
            ]
            // Else it would be the last one that there was, however long ago.
            if self.kind == .stat { (target["instant"], target["range"]) = (true, false) }
            return Node.mapping(target)
        }
        return .mapping([
            "id": .int(id), "type": .string(self.kind.rawValue), "title": .string(self.title),
            "description": .string(self.help), "datasource": Self.source,
            "gridPos": .mapping(["x": .int(x), "y": .int(y), "w": .int(width), "h": .int(self.kind.height)]),
            "fieldConfig": .mapping(["defaults": .mapping(self.defaults), "overrides": []]),
            "options": .mapping(self.options), "targets": .sequence(targets),
        ])
    }

    /// How values are shown.
    private var defaults: Mapping {
        var defaults: Mapping = ["unit": .string(self.unit)]
        var levels = self.levels
        switch self.kind {
        case .stat:
            defaults["noValue"] = .string(self.none)
            // Grafana's own would colour it red from 80 on.
            if levels.isEmpty { levels = [Level(0, "text")] }
        case .timeseries:
            defaults["min"] = 0
            defaults["custom"] = .mapping(["lineWidth": 2])
            guard let limit = self.limit else { return defaults }
            defaults["custom"] = .mapping([
                "lineWidth": 2, "axisSoftMax": .float(limit), "thresholdsStyle": .mapping(["mode": "line"]),
            ])
            levels = [Level(0, "green"), Level(limit, "red")]
        case .timeline: break
        }
        if self.kind != .timeseries { defaults["color"] = .mapping(["mode": "thresholds"]) }
        let texts = levels.compactMap { level in
            level.text.map { (String(Int(level.from)), Node.mapping(["text": .string($0)])) }
        }
        if !texts.isEmpty {
            var options = Mapping()
            for (value, text) in texts { options[value] = text }
            defaults["mappings"] = [.mapping(["type": "value", "options": .mapping(options)])]
        }
        let steps = levels.enumerated().map { index, level in
            Node.mapping(["color": .string(level.color), "value": index == 0 ? .null : .float(level.from)])
        }
        defaults["thresholds"] = .mapping(["mode": "absolute", "steps": .sequence(steps)])
        return defaults
    }

    private var options: Mapping {
        switch self.kind {
        case .stat: ["colorMode": self.levels.isEmpty ? "value" : "background", "graphMode": "none"]
        case .timeseries: ["tooltip": .mapping(["mode": "multi", "sort": "desc"])]
        case .timeline: ["showValue": "auto"]
        }
    }
}
