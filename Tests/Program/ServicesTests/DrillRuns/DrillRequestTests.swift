internal import CLITestSupport
import Drills
import Resources
import Testing

@testable import Platform
@testable import Services

@Suite struct DrillRequestTests {
    private static let cluster = "apiVersion: quorate.dev/v1alpha1\nkind: EtcdCluster\nmetadata: {name: orders}\nspec: {}\n"
    private static let drill = """
        ---
        apiVersion: quorate.dev/v1alpha1
        kind: EtcdDrill
        metadata: {name: weekly}
        spec: {clusterRef: orders, steps: [leader-loss], load: {writes: 7}}

        """

    @Test func aFileWithAClusterNamesIt() throws {
        let file = try TemporaryFile(Self.cluster)
        let order = try DrillRequest.read(words: ["scale-up", "quorum-loss"], files: [file.path])
        #expect(order.spec.steps == [.scaleUp, .quorumLoss])
        #expect(order.cluster?.metadata.name == "orders")
    }

    @Test func aFileWithADrillHasItsSteps() throws {
        let file = try TemporaryFile(Self.cluster + Self.drill)
        let order = try DrillRequest.read(words: [], files: [file.path])
        #expect(order.spec.steps == [.leaderLoss] && order.spec.load.writes == 7 && order.cluster != nil)
        let other = try DrillRequest.read(words: ["restore"], files: [file.path])
        #expect(other.spec.steps == [.restore] && other.spec.load.writes == 7)
    }

    @Test func aNameAloneIsForTheController() throws {
        let order = try DrillRequest.read(words: ["scale-up", "orders"], files: [])
        #expect(order.cluster == nil && order.spec.clusterRef == "orders")
    }

    @Test(arguments: [
        (["orders"], "name a scenario"), (["scale-up"], "name the cluster"), (["scaleup", "orders"], "not scenarios"),
    ])
    func whatIsMissingIsSaid(words: [String], message: String) {
        let error = #expect(throws: CommandError.self) { try DrillRequest.read(words: words, files: []) }
        #expect(error?.message.contains(message) == true, "\(error?.message ?? "")")
        #expect(error?.status == .usage)
    }

    @Test func theLogSaysWhatWasDecided() throws {
        let log = """
            {"level":"info","ts":"2026-12-18T05:13:36.000Z","logger":"q","msg":"Stop a","cluster":"a","why":"early"}
            {"level":"info","ts":"2026-12-18T05:13:37.100Z","logger":"q","msg":"Start a","cluster":"a","why":"It is down."}
            {"level":"warning","ts":"2026-12-18T05:13:38.000Z","msg":"QuorumLost: 1 of 3","cluster":"a","reason":"QuorumLost"}
            {"level":"info","ts":"2026-12-18T05:13:38.500Z","logger":"q","msg":"Note: not an event","cluster":"a"}
            {"level":"info","ts":"2026-12-18T05:13:39.000Z","logger":"q","msg":"listening","address":"unix:/x"}
            no json
            """
        let start = try #require(Timestamp(rfc3339: "2026-12-18T05:13:37Z"))
        let decisions = ControllerLog.decisions(in: Array(log.utf8), since: start)
        #expect(decisions.map(\.action) == ["Start a", "QuorumLost"])
        #expect(decisions.map(\.why) == ["It is down.", "1 of 3"])
        #expect(decisions.map(\.isWarning) == [false, true])
    }
}
