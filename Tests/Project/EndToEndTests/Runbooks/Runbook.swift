internal import TestSupport
internal import Testing

/// A section of a page in `docs/emergency` that has `console` blocks, as the page's file and the section's heading.
enum Runbook: String, CaseIterable {
    case lostQuorum = "lost-quorum.md: Restore the cluster"
    case damagedData = "damaged-data.md: Salvage the data"
    case deletedKeys = "deleted-data.md: Keys"
    case deletedObjects = "deleted-data.md: Kubernetes objects"
    case pointInTime = "point-in-time.md: Restore to a point in time"
    case undo = "point-in-time.md: Undo a restore"
    case everythingLost = "everything-lost.md: Restore from the backups"
    case keptAuthority = "everything-lost.md: Keep the CA, or see a plan first"
    case promotion = "lost-site.md: Promote the standby"
    case copy = "lost-site.md: Restore from a copy"
    case controllerRestart = "lost-controller.md: Restart the controller"
    case controllerState = "lost-controller.md: Recover the state"
    case kubeadmQuorum = "kubeadm.md: Recover from quorum loss"
    case kubeadmRollback = "kubeadm.md: Roll back to a point in time"
    case kubeadmHosts = "kubeadm.md: Recover from the loss of all hosts"
    case kubeadmBackups = "kubeadm.md: Check the backups"

    /// The commands of all pages, by the raw value that their section has or should have.
    static let sections: [String: [Transcript.Step]] = {
        var sections: [String: [Transcript.Step]] = [:]
        for file in Files.list(Repository.path("docs/emergency")) {
            for step in Transcript(page: "docs/emergency/\(file)").steps {
                sections["\(file): \(step.section)", default: []].append(step)
            }
        }
        return sections
    }()

    /// Types the section's commands as a reader would, and throws at the first one whose output differs from the page's.
    /// A command that an earlier one has printed is typed as it was printed, with the real plan or cluster ID.
    /// - Parameters:
    ///   - hosts: The prompt `NAME$` selects the host of that name, and `$` the first one.
    ///   - values: The reader's own values, by the examples that they replace in commands.
    func follow(on hosts: KubeadmSite.Host..., values: [String: String] = [:]) async throws {
        var outputs: [String] = []
        for step in try #require(Self.sections[self.rawValue], "no commands in \(self.rawValue)") {
            let host = try #require(hosts.first { step.host.isEmpty || $0.name == step.host }, "no host \(step.host)")
            var command = values.reduce(step.command) { $0.replacing($1.key, with: $1.value) }
            if command == step.command {
                command = outputs.compactMap { Transcript.printed(step.command, in: $0) }.last ?? command
            }
            if step.output.last == "^C" {
                try await Self.interrupt(command, on: host, after: Array(step.output.dropLast()))
                continue
            }
            let result = try await host.attempt(command)
            // A preview exits with 3.
            guard [0, 3 << 8].contains(result.status), Self.matches(result.text, step.output) else {
                let expected = step.output.joined(separator: "\n")
                throw TestSupportError(
                    "\(self.rawValue): \(command)\nwait status \(result.status):\n\(result.text)\nThe page shows:\n\(expected)")
            }
            outputs.append(result.text)
        }
    }

    /// Runs a command until it has printed the expected lines, and then stops it as Ctrl-C does.
    private static func interrupt(_ command: String, on host: KubeadmSite.Host, after expected: [String]) async throws {
        let start = "env --default-signal \(command) </dev/null >>/run/output 2>&1 &"
        let pid = try await host.run(": >/run/output; \(start) printf %s $!")
        var output = ""
        try await poll(every: .milliseconds(100), "\(command) prints \(expected):\n\(output)") { () -> Void? in
            output = try await host.run("cat /run/output")
            return Self.matches(output, expected) ? () : nil
        }
        try await host.run("kill -INT \(pid)")
        try await host.wait(until: "test ! -e /proc/\(pid)")
    }

    private static func matches(_ output: String, _ expected: [String]) -> Bool {
        Transcript.matches(output[...], expected, in: KubeadmSite.shared)
    }
}

extension KubeadmSite.Host {
    /// A time in whole seconds that is later than all that has happened so far, and earlier than all that follows.
    func timeBetweenEvents() async throws -> String {
        let second = try await self.run("printf %s $(($(date +%s) + 1))")
        try await self.wait(until: "test $(date +%s) -gt \(second)")
        return try await self.run("printf %s $(date -u -d @\(second) +%FT%TZ)")
    }
}
