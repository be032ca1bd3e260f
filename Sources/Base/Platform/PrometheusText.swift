/// The lines of Prometheus' text format 0.0.4. Values are given as text: etcd's metrics and the controller's write numbers
/// differently.
/// Source: https://prometheus.io/docs/instrumenting/exposition_formats/#text-based-format
package enum PrometheusText {
    /// What stands before the samples of a metric.
    /// - Parameter kind: `counter`, `gauge` or `histogram`.
    package static func head(_ name: String, _ kind: String, _ help: String) -> String {
        "# HELP \(name) \(self.escape(help, quotes: false))\n# TYPE \(name) \(kind)\n"
    }

    package static func sample(_ name: String, _ labels: [(name: String, value: String)], _ value: String) -> String {
        "\(name)\(labels.isEmpty ? "" : "{\(self.labels(labels))}") \(value)\n"
    }

    /// `a="1",b="2"`.
    package static func labels(_ labels: [(name: String, value: String)]) -> String {
        labels.map { "\($0.name)=\"\(self.escape($0.value, quotes: true))\"" }.joined(separator: ",")
    }

    private static func escape(_ text: String, quotes: Bool) -> String {
        var escaped = ""
        for scalar in text.unicodeScalars {
            switch scalar {
            case "\\": escaped += "\\\\"
            case "\n": escaped += "\\n"
            case "\"" where quotes: escaped += "\\\""
            default: escaped.unicodeScalars.append(scalar)
            }
        }
        return escaped
    }
}
