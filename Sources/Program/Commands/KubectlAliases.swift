internal import ArgumentParser

/// Rewrites kubectl-style command lines to the form that the parser accepts.
enum KubectlAliases {
    /// What a word that is no command here is called. Others are found by their letters.
    static let commands = [
        "backup": "snapshot", "create": "apply", "edit": "apply", "explain": "validate", "events": "get events", "list": "get",
        "ls": "get", "remove": "delete", "rm": "delete", "rollout": "restart", "status": "describe", "undelete": "restore",
        "defrag": "defragment",
    ]

    /// The commands whose `-o` and `-n` may have their value in the same word.
    private static let commandsWithOptions: Set = [
        "backups", "certificates", "dashboard", "delete", "describe", "endpoints", "get", "logs", "objects", "pause", "plan",
        "report", "restart", "check", "diff", "drill", "inspect", "rehearse", "restore-files", "verify", "restore", "resume",
        "scale", "snapshot", "wait",
    ]

    /// Options that every command takes which speaks to a controller, and whether they have a value.
    private static let shared = [
        "--kubernetes": false, "--kubeconfig": true, "--context": true, "--operator-namespace": true, "-n": true,
        "--namespace": true, "--server": true, "--cacert": true, "--cert": true, "--key": true,
    ]

    /// Puts such options after the command that stand before it, as in `quorate --kubernetes -n shop get ec`.
    static func ordered(_ arguments: [String]) -> [String] {
        var (moved, rest) = ([String](), arguments[...])
        while let word = rest.first, let hasValue = self.shared[String(word.prefix { $0 != "=" })] {
            let count = hasValue && !word.contains("=") ? 2 : 1
            moved += rest.prefix(count)
            rest = rest.dropFirst(count)
        }
        // Before it is only what the command is: what follows a `--` are no options any more.
        let end = rest.firstIndex(of: "--") ?? rest.endIndex
        return moved.isEmpty || rest.isEmpty ? arguments : Array(rest[..<end]) + moved + Array(rest[end...])
    }

    /// Parts such words as `-oyaml`, which the parser takes for several options.
    static func parted(_ arguments: [String]) -> [String] {
        // The parser's own help command cannot be given a flag.
        if ShortHelp.isBypassed(by: arguments) { return arguments.filter { $0 != "--all" } }
        let arguments = arguments.first == "member" ? arguments : self.withWaitAsFlag(arguments)
        if arguments.first == "apply" {
            // kubectl's `--dry-run` has an optional value.
            let values = Apply.DryRun.allValueStrings
            return zip(arguments, arguments.dropFirst() + [""]).map {
                $0 == "--dry-run" && !values.contains($1) ? "--dry-run=server" : $0
            }
        }
        guard let command = arguments.first, self.commandsWithOptions.contains(command) else { return arguments }
        return arguments.flatMap { word in
            let isShort = word.hasPrefix("-o") || word.hasPrefix("-n")
            guard isShort, word.utf8.count > 2 else { return [word] }
            return [String(word.prefix(2)), String(word.dropFirst(word.dropFirst(2).first == "=" ? 3 : 2))]
        }
    }

    /// Rewrites `--wait=false` and `--wait false` to `--no-wait`, and the same with `true` to `--wait`.
    private static func withWaitAsFlag(_ arguments: [String]) -> [String] {
        var result: [String] = []
        for word in arguments {
            let joined = result.last == "--wait" ? "--wait=\(word)" : word
            guard let flag = ["--wait=true": "--wait", "--wait=false": "--no-wait"][joined] else {
                result.append(word)
                continue
            }
            if joined != word { result.removeLast() }
            result.append(flag)
        }
        return result
    }
}
