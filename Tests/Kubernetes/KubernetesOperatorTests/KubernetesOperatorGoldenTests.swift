import TestSupport
import Testing

@testable import KubernetesOperator

@Suite("The JSON of KubernetesOperator")
struct KubernetesOperatorGoldenTests {
    @Test("Stored and transmitted types keep their names")
    func names() throws {
        try golden(PodRemoval.self, #"{"label": "a", "at": {"nanoseconds": 1}, "path": "a"}"#)
    }
}
