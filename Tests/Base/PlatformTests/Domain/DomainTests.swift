import FoundationEssentials
import Platform
import Testing

@Suite("What a restore brought back, as places store it and agents send it")
struct RestoredDataTests {
    private struct Place: Codable, Hashable {
        var name: String
        var originReport: RestoredData?
    }

    /// As earlier versions declared it.
    private struct EarlierPlace: Codable {
        var name: String
        var originReport: String?
    }

    private let data = RestoredData(revision: 7, startRevision: 1007, sources: ["a \"b\".snapshot: revisions up to 7", "日本"])

    private func read(_ text: String?) throws -> Place {
        try JSONDecoder().decode(Place.self, from: JSONEncoder().encode(EarlierPlace(name: "a", originReport: text)))
    }

    @Test("What an earlier version stored is read")
    func earlier() throws {
        let text = #"{"revision":7,"startRevision":1007,"sources":["a \"b\".snapshot: revisions up to 7","日本"]}"#
        #expect(try self.read(text).originReport == self.data)
    }

    @Test("An earlier version reads what is stored now, and hands it back unchanged")
    func later() throws {
        let stored = try JSONEncoder().encode(Place(name: "a", originReport: self.data))
        let earlier = try JSONDecoder().decode(EarlierPlace.self, from: stored)
        #expect(try self.read(earlier.originReport).originReport == self.data)
    }

    @Test("A report that cannot be read hides no member", arguments: [nil, "", "whole", "{}", #"{"revision":7}"#])
    func unreadable(_ text: String?) throws {
        #expect(try self.read(text) == Place(name: "a", originReport: nil))
    }
}

@Suite("The target of a restore")
struct RestoreTargetTests {
    @Test("Any key can be named")
    func keys() {
        let key = Array(UInt8.min...UInt8.max) + Array(#"\x41"#.utf8)
        #expect(KeyText.bytes(KeyText.printable(key)) == key)
    }

    @Test("Moments within one second are told apart")
    func times() {
        let time = Timestamp(nanoseconds: 1_795_356_202_250_000_000)
        #expect(RestoreTarget.time(time).description == "time 2026-11-22T14:03:22.25Z")
    }
}
