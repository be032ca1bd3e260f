import Platform
import Testing

@testable import KubernetesClient

@Suite("What events and ends of a watch mean")
struct ReflectorStateTests {
    private func event(_ type: String, _ name: String, _ version: Int) -> [UInt8] {
        Array(#"{"type":"\#(type)","object":{"metadata":{"name":"\#(name)","resourceVersion":"\#(version)"}}}"#.utf8)
    }

    private func begun() -> ReflectorState {
        var course = ReflectorState(kind: .pod, seed: 1)
        course.listed("5")
        return course
    }

    private func version(_ course: inout ReflectorState) -> String? { course.request("shop", nil)?.query["resourceVersion"] }

    @Test("All is listed first, then watched from the list's version, for five to ten minutes")
    func request() throws {
        var course = ReflectorState(kind: .pod, seed: 1)
        #expect(course.request("shop", nil) == nil)
        course.listed("5")
        let next = course.request("shop", "a=b")
        let request = try #require(next)
        #expect(request.path == "/api/v1/namespaces/shop/pods")
        #expect(request.query["resourceVersion"] == "5" && request.query["labelSelector"] == "a=b")
        #expect(request.query["watch"] == "1" && request.query["allowWatchBookmarks"] == "true")
        #expect((300...600).contains(Int(request.query["timeoutSeconds"] ?? "") ?? 0))
    }

    @Test("Changes are told, bookmarks are not, and both say where the next watch begins")
    func events() {
        var course = self.begun()
        guard case .changed(let object) = course.take(self.event("ADDED", "a", 6)) else {
            Issue.record("an object that is new is a change")
            return
        }
        #expect(object["kind"]?.string == "Pod" && object["apiVersion"]?.string == "v1")
        guard case .deleted = course.take(self.event("DELETED", "a", 7)) else {
            Issue.record("a deletion is told")
            return
        }
        #expect(course.take(self.event("BOOKMARK", "", 9)) == nil)
        #expect(course.ended(nil, after: .seconds(400)) == (.zero, nil))
        #expect(self.version(&course) == "9")
    }

    @Test("After 410 all is listed again, at once if anything came since the last list")
    func gone() {
        let expired = Array(#"{"type":"ERROR","object":{"kind":"Status","code":410,"reason":"Expired","message":"old"}}"#.utf8)
        var course = self.begun()
        _ = course.take(self.event("MODIFIED", "a", 6))
        #expect(course.take(expired) == nil)
        #expect(course.take(self.event("MODIFIED", "a", 7)) == nil, "Nothing counts after an error")
        #expect(course.ended(nil, after: .seconds(1)) == (.zero, nil))
        #expect(self.version(&course) == nil)

        course.listed("8")
        let next = course.ended(KubernetesError(.gone, "old"), after: .seconds(1))
        #expect(next.pause >= .milliseconds(400) && next.pause <= .milliseconds(800) && next.log == "old")
        #expect(self.version(&course) == nil)
    }

    @Test("A connection that was silent for long is followed by a new one from the same version")
    func silence() {
        var course = self.begun()
        #expect(course.ended(KubernetesError(.unavailable, "silent"), after: .seconds(90)) == (.zero, nil))
        #expect(self.version(&course) == "5")
    }

    @Test("Watches that end at once are begun less and less often; this is said once, and needs no list")
    func ends() {
        var course = self.begun()
        let ends = (0..<8).map { _ in course.ended(nil, after: .zero) }
        #expect(ends.map { $0.log != nil } == [true] + Array(repeating: false, count: 7))
        #expect(ends[0].pause <= .milliseconds(800) && ends[2].pause >= .milliseconds(1600))
        #expect(ends.allSatisfy { $0.pause <= .seconds(30) } && ends[7].pause >= .seconds(15))
        #expect(self.version(&course) == "5")
    }

    @Test("A version that the server refuses three times is given up")
    func refused() {
        var course = self.begun()
        let refusal = KubernetesError(.unavailable, "Too large resource version", reason: "Timeout", retryAfter: .seconds(40))
        #expect(course.ended(refusal, after: .seconds(3)).pause == .seconds(40))
        _ = course.ended(refusal, after: .seconds(3))
        #expect(self.version(&course) == "5")
        _ = course.ended(refusal, after: .seconds(3))
        #expect(self.version(&course) == nil)
    }

    @Test(
        "Events that cannot be read end the watch, and it begins again where it was",
        arguments: ["{", "[]", #"{"type":"ADDED"}"#])
    func unreadable(line: String) {
        var course = self.begun()
        #expect(course.take(Array(line.utf8)) == nil)
        #expect(course.ended(nil, after: .seconds(1)).log != nil)
        #expect(self.version(&course) == "5")
    }
}
