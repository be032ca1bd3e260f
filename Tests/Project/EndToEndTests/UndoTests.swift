internal import Resources
internal import TestSupport
internal import Testing

extension EndToEnd {
    @Suite("A restore taken back", .enabled(if: EtcdVersion.v35.isEnabled))
    struct UndoTests {
        @Test(
            "Keys that a restore to an earlier snapshot lost are all there after --undo", .timeLimit(.minutes(5)),
            arguments: StageEngine.among(.native))
        func undone(_ engine: StageEngine) async throws {
            try await Stage.play(engine) { stage in
                try stage.write(stage.spec())
                let before = try await stage.awaitsSettled(3)
                let writer = Writer(stage.connector, before.endpoints)
                await writer.write(0..<200)
                let taken = try await stage.quorate("snapshot", "orders", "--wait")
                #expect(taken.exitCode == 0, "\(taken.text)")
                await writer.write(200..<500)

                let none = try await stage.quorate("restore", "orders", "--undo")
                #expect(none.exitCode == 1 && none.text.contains("moved aside"), "\(none.text)")
                let snapshot = try #require(try await stage.cluster()?.status.backup.lastSnapshot?.uri)
                let restored = try await stage.quorate("restore", "orders", "--from", snapshot, "--approve")
                #expect(restored.exitCode == 0, "\(restored.text)")
                let earlier = try await stage.awaitsSettled(3)
                let kept = try await Writer.stored(stage.connector, earlier.endpoints)
                #expect(kept[Writer.key(199)] != nil && kept[Writer.key(499)] == nil, "the mistake")

                let shown = try await stage.quorate("restore", "orders", "--undo")
                #expect(
                    shown.exitCode == 3 && shown.text.contains("the data that the last restore moved aside"), "\(shown.text)")
                #expect(shown.text.contains("/removed/orders-"), "it names whose data is brought back: \(shown.text)")
                let undone = try await stage.quorate("restore", "orders", "--undo", "--approve")
                #expect(undone.exitCode == 0, "\(undone.text)")
                let after = try await stage.awaitsSettled(3)
                try await LifeTests.expectKeys(0..<500, stage, after)
                try await LifeTests.expectAgreement(stage, after)

                let late = try await stage.quorate("restore", "orders", "--cancel")
                #expect(late.exitCode == 3 && late.text.contains("quorate restore orders --undo"), "\(late.text)")
            }
        }
    }
}
