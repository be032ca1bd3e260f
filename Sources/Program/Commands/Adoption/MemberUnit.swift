internal import Platform
internal import Resources

/// A member's process as it runs, and the systemd unit that starts the same.
struct MemberUnit: Sendable, Hashable {
    var cluster: String
    var member: String
    /// Absolute.
    var program: String
    /// Its command line, without the program.
    var arguments: [String]
    /// The variables of its environment by which etcd is configured.
    var environment: [String: String] = [:]
    /// The numbers of the user and the group that it runs as.
    var user: Int
    var group: Int
    var dataDirectory: String
    /// Where its relative paths begin.
    var workingDirectory = "/"
    /// The numbers of its supplementary groups.
    var groups: [Int] = []

    /// Where the commands that are printed install the environment.
    static let environmentDirectory = "/etc/etcd"

    var name: String { "etcd-\(self.member)" }
    var unitFile: String { "\(self.name).service" }
    var environmentFile: String { "\(self.name).env" }

    /// The words before etcd's flags, and with them the one flag that has no variable.
    private var parted: (words: [String], flags: [(name: String, value: String)]) {
        var (words, flags): ([String], [(String, String)]) = ([], [])
        var rest = self.arguments[...]
        if rest.first == "member" { words.append(rest.removeFirst()) }
        while let argument = rest.popFirst() {
            let flag = argument.drop { $0 == "-" }
            let parts = flag.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false).map(String.init)
            // A switch may stand alone. Any other flag has its value behind it, which may be empty or a negative number.
            // People write flags with one dash too.
            let isFlag = rest.first.map { $0.hasPrefix("-") && $0.dropFirst().first?.isNumber != true } ?? true
            let isAlone = parts.count == 1 && isFlag
            let value = parts.count > 1 ? parts[1] : isAlone ? "true" : rest.removeFirst()
            if parts[0] == "etcd-version" { words += ["--etcd-version", value] } else { flags.append((parts[0], value)) }
        }
        return (words, flags)
    }

    /// All settings as variables. A flag counts more than a variable of the process.
    private var variables: [String: String] {
        var variables = self.environment
        for (name, value) in self.parted.flags {
            variables["ETCD_" + name.uppercased().replacing("-", with: "_")] = value
        }
        // With data this counts for nothing; without any it must never begin a cluster of its own.
        variables["ETCD_INITIAL_CLUSTER_STATE"] = "existing"
        // A member that was taken over may have been started with it once. At each start it would drop all other members.
        variables["ETCD_FORCE_NEW_CLUSTER"] = nil
        return variables
    }

    /// What stays on the command line: a controller knows a member's process by it. etcd refuses some settings that are given
    /// in both ways.
    private static let flags = [("--name", "ETCD_NAME"), ("--data-dir", "ETCD_DATA_DIR")]

    /// What stands in the environment file, where a person can edit it.
    var settings: [String: String] { self.variables.filter { name, _ in !Self.flags.contains { $0.1 == name } } }

    /// What comes before the program of a member that reaches its files through its working directory. Only root can enter
    /// that, and systemd would change the user first.
    private var userSwitch: [String] {
        guard self.arguments.contains(where: { $0.contains("=/proc/self/cwd/") }) else { return [] }
        let groups = self.groups.isEmpty ? "--clear-groups" : "--groups=\(self.groups.map { "\($0)" }.joined(separator: ","))"
        return ["setpriv", "--reuid=\(self.user)", "--regid=\(self.group)", groups]
    }

    private var command: [String] {
        let variables = self.variables
        // A member of another user has a second --data-dir, by which that user reaches the first.
        let hasTwo = self.arguments.contains(self.dataDirectory) && variables["ETCD_DATA_DIR"] != self.dataDirectory
        return self.userSwitch + [self.program] + self.parted.words + (hasTwo ? ["--data-dir", self.dataDirectory] : [])
            + Self.flags.flatMap { flag, name in variables[name].map { [flag, $0] } ?? [] }
    }

    var environmentText: String {
        self.settings.sorted { $0.key < $1.key }.map { "\($0.key)=\(Self.quoted($0.value))\n" }.joined()
    }

    var unitText: String {
        let log = self.settings["ETCD_WAL_DIR"].flatMap { $0.isEmpty ? nil : $0 } ?? "\(self.dataDirectory)/member/wal"
        let command = self.command.map { Self.quoted($0).replacing("$", with: "$$") }
        return """
            [Unit]
            Description=etcd member \(Self.plain(self.member)) of \(Self.plain(self.cluster))
            Wants=network-online.target
            After=network-online.target
            # A member that lost its data must be removed and added anew: started empty, it could forget what it had agreed to.
            AssertPathExists=\(Self.plain(log))

            [Service]
            # It is ready once it has found a quorum, however long the others take.
            Type=notify
            TimeoutStartSec=infinity
            User=\(self.userSwitch.isEmpty ? self.user : 0)
            Group=\(self.group)
            WorkingDirectory=\(Self.plain(self.workingDirectory))
            EnvironmentFile=\(Self.environmentDirectory)/\(Self.plain(self.environmentFile))
            ExecStart=\(Self.plain(command.joined(separator: " ")))
            Restart=always
            RestartSec=5
            LimitNOFILE=65536

            [Install]
            WantedBy=multi-user.target

            """
    }

    /// How the files become a unit, and how systemd takes the running process over.
    func installation(from directory: String, pid: Int32) -> [String] {
        func path(_ file: String) -> String { shellQuoted("\(directory)/\(file)") }
        return [
            "install -D -m 644 \(path(self.unitFile)) /etc/systemd/system/\(self.unitFile)",
            "install -D -m 600 \(path(self.environmentFile)) \(Self.environmentDirectory)/\(self.environmentFile)",
            "systemctl daemon-reload && systemctl enable \(self.name)",
            "kill \(pid); tail --pid=\(pid) -f /dev/null; systemctl start \(self.name)",
        ]
    }

    // MARK: Quoting for systemd

    /// A value of an environment file, or a word of a command (systemd.exec(5), systemd.service(5)).
    private static func quoted(_ text: String) -> String {
        let isPlain = shellQuoted(text) == text
        return isPlain ? text : "\"\(text.replacing("\\", with: "\\\\").replacing("\"", with: "\\\""))\""
    }

    /// systemd replaces what follows a percent sign.
    private static func plain(_ text: String) -> String { text.replacing("%", with: "%%") }
}
