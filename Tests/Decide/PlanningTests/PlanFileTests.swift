import Resources
import Testing

@testable import Planning
@testable import PlanningTestSupport

@Suite("What a plan says of the cluster's spec file")
struct PlanFileTests {
    /// A plan for a cluster that has three members, as its spec says.
    private static func plan(_ note: SpecFileNote?, replicas: Int = 3) -> Plan {
        var play = Play(replicas: 3)
        #expect(play.run { $0.isSettled })
        play.cluster.spec.replicas = replicas
        play.cluster.metadata.annotations[SpecFileNote.annotation] = note?.text
        return Planner.plan(play.input)
    }

    private static func note(replicas: Int, _ problem: SpecFileNote.Problem? = nil) throws -> SpecFileNote {
        let text = #"{"file": "/specs/o.yaml", "line": 3, "spec": {"replicas": \#(replicas)}, "lines": {"spec.replicas": 5}}"#
        var note = try #require(SpecFileNote(text))
        note.problem = problem
        return note
    }

    @Test("All is well only where the file says so too")
    func wellness() throws {
        for note in [nil, try Self.note(replicas: 3)] {
            let plan = Self.plan(note)
            #expect(plan.steps.isEmpty && plan.notes.isEmpty && plan.summary.contains("matches its spec"), "\(plan)")
        }
        let other = Self.plan(try Self.note(replicas: 5))
        #expect(other.steps.isEmpty && other.summary.hasSuffix("Its spec file differs from its current spec."), "\(other)")
        #expect(other.notes.count == 1 && other.notes[0].hasPrefix("spec.replicas is 3, and 5 in /specs/o.yaml:5"))
    }

    @Test(
        "A file that is refused, or not read yet, is told of with the reason, whether there is something to do or not",
        arguments: [
            ("SpecRejected", "rejected"), ("NotRead", "not been read yet"),
            ("Duplicate", "The cluster is defined in more than one"),
        ])
    func problems(reason: String, word: String) throws {
        let message = "/specs/o.yaml:5:13: spec.replicas: 12: must be 1 to 9"
        let note = try Self.note(replicas: 3, .init(reason: ConditionReason(reason), message: message))
        let idle = Self.plan(note)
        #expect(idle.steps.isEmpty && idle.notes == [message])
        #expect(idle.summary.contains(word) && !idle.summary.contains("matches its spec"), "\(idle.summary)")
        let busy = Self.plan(note, replicas: 4)
        #expect(!busy.steps.isEmpty && busy.notes == [message] && busy.summary.contains(word), "\(busy.summary)")
    }
}
