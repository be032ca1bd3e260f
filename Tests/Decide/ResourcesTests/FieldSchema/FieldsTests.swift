import Platform
@testable import Resources
import Testing

@Suite struct FieldsTests {
    private struct Sample: DefaultFielded, Equatable {
        var replicas = 3
        var name: String?

        mutating func fields(_ list: inout Fields) {
            list.field("replicas", &self.replicas, .integer(1...9), "The number of members.")
            list.field("name", &self.name, .label, "A DNS label.")
        }
    }

    @Test func oneListReadsWritesAndDescribes() {
        let format = Format<Sample>.object
        var reader = DocumentReader(file: "", origin: .file)
        let sample = Sample(replicas: 5, name: "orders")
        let values = [format.write(sample), .mapping([:])].map { format.read($0, &reader) }
        #expect(values == [sample, Sample()])
        #expect(format.schema(true)["properties"]?["replicas"]?["default"] == .int(3))
    }

    @Test func everyErrorIsReportedAtItsField() {
        var reader = DocumentReader(file: "", origin: .file)
        _ = Format<Sample>.object.read(.mapping(["replicas": .int(10), "names": "orders"]), &reader)
        #expect(reader.errors.map(\.path) == ["replicas", "names"])
    }
}
