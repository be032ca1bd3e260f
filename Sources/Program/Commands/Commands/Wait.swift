internal import ArgumentParser
internal import Client
internal import Platform
internal import Resources

struct Wait: ControllerCommand {
    static let configuration = CommandConfiguration(
        commandName: "wait", abstract: "Wait until an object has a condition, or is deleted.",
        discussion: """
            A condition counts only after the controller has observed the latest spec. On a timeout, the command prints the \
            current state and exits with code 1. `quorate describe NAME` lists a cluster's conditions.

            Examples:
              quorate wait ec/orders --for=condition=Available --timeout 60s
              quorate wait ec/orders --for=condition=Progressing=False
              quorate wait ec/orders --for=delete
            """)

    enum Goal: Sendable, Hashable {
        case gone
        case condition(String, status: String)

        static func read(_ word: String) throws -> Goal {
            if word == "delete" { return .gone }
            let parts = word.split(separator: "=", omittingEmptySubsequences: false).map(String.init)
            guard (2...3).contains(parts.count), parts[0] == "condition", !parts.contains("") else {
                throw ValidationError("use delete, condition=TYPE or condition=TYPE=STATUS")
            }
            return .condition(parts[1], status: parts.count > 2 ? parts[2] : "True")
        }
    }

    @Argument(help: "A cluster's name, or KIND/NAME.", completion: .names(.kindsAndClusters))
    var kind: String

    @Argument(help: "The object's name, after its kind.", completion: .names(.ofKind))
    var name: String?

    @Option(
        name: .customLong("for"),
        help: ArgumentHelp("condition=TYPE, condition=TYPE=STATUS, or delete.", valueName: "what"),
        completion: .list(["condition=Available", "delete"]), transform: Goal.read)
    var goal: Goal

    @Option(name: .long, help: ArgumentHelp("How long to wait, such as 60s or 5m.", valueName: "time"))
    var timeout = Timeout(seconds: 30)

    @OptionGroup var server: ServerOptions

    func validate() throws {
        _ = try ObjectName(self.kind, self.name, mayBeCluster: true)
    }

    func run(in context: Context) async throws {
        let object = try ObjectName(self.kind, self.name, mayBeCluster: true)
        try await self.wait(for: object.kind.type, object.name, in: context)
    }

    private func wait<Object: NamedObject>(for type: Object.Type, _ name: String, in context: Context) async throws {
        let reference = "\(type.kind.lowercased())/\(name)"
        // The controller reads spec files that were saved a moment ago before it plans: else the old spec would count.
        if type == EtcdCluster.self, self.goal != .gone { _ = try? await context.client.plan(name) }
        let deadline = context.clock.uptime() + self.timeout.duration
        var first: String?
        var isNoted = false
        while true {
            var state = "it still exists"
            do {
                let object = try await context.client.get(type, name)
                switch self.goal {
                case .gone:
                    // What has its name then is another one.
                    if let first, first != object.metadata.uid { return context.print("\(reference) deleted") }
                    first = object.metadata.uid
                case .condition(let condition, let status):
                    guard let found = object.state(of: condition, status) else {
                        return context.print("\(reference) condition met")
                    }
                    state = found
                    if !isNoted, let note = (object as? EtcdCluster)?.standbyNote(on: condition) {
                        context.note("note: \(note)\n")
                        isNoted = true
                    }
                }
            } catch let error as RefusedRequest where error.code == 404 && self.goal == .gone {
                return context.print("\(reference) deleted")
            }
            guard context.clock.uptime() < deadline else {
                throw CommandError(.failed, "\(reference): timed out after \(self.timeout): \(state)")
            }
            try await context.clock.sleep(for: .milliseconds(500))
        }
    }
}

extension EtcdCluster {
    /// Why a wait for `BackupReady` may never end on this host; nil if it writes the backups.
    func standbyNote(on condition: String) -> String? {
        guard self.status.isPassive, condition.lowercased() == ConditionKind.backupReady.rawValue.lowercased() else {
            return nil
        }
        return "this controller is a standby, so BackupReady becomes True here only if it takes over. "
            + "\(self.status.backup.writerName) writes the backups: run this command there"
    }
}
