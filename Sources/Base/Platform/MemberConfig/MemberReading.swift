/// The settings that were given, and where; what is wrong with them; and what is to be said of them.
struct MemberReading {
    private struct Given {
        var setting: MemberSetting
        var text: String
        /// How the person named it: `--name`, `ETCD_NAME`, `etcd.yaml:3:1: name`.
        var place: String
        /// The same, shorter where it stands with others: `name`.
        var name: String
    }

    private var given: [Given] = []
    var problems: [String] = []
    var remarks: [String] = []
    /// Names of settings that make no difference.
    private var idle: [String] = []
    private var unknown: [String] = []
    /// The values of flags that only some other version of etcd has.
    private var unknownFlags: [String: String] = [:]
    private(set) var configurationFile: String?
    private(set) var isFile = false

    func has(_ name: String) -> Bool { self.given.contains { $0.setting.name == name } }

    func isOn(_ name: String) -> Bool { self.text(name).flatMap(boolean) ?? false }

    func text(_ name: String) -> String? { self.given.last { $0.setting.name == name }?.text }

    /// A line for all that has no effect, not one for each.
    var allRemarks: [String] {
        var all = self.remarks
        if !self.idle.isEmpty { all.append("without effect here: \(self.idle.joined(separator: ", "))") }
        if !self.unknown.isEmpty {
            all.append("not settings of etcd, and ignored: \(self.unknown.joined(separator: ", "))")
        }
        return all
    }

    /// See ``EtcdSettings/values``.
    var values: [String: String] {
        var values = self.unknownFlags
        // A setting without a flag cannot be passed on. The one that restricts access must not go unnoticed.
        for given in self.given where !given.setting.isOnlyInFile || given.setting.name == "client-cert-allowed-cn" {
            values[given.setting.name] = given.setting.isBool ? boolean(given.text).map { String($0) } : given.text
        }
        return values.filter { !$0.value.isEmpty && $0.key != "etcd-version" }
    }

    // MARK: Flags and variables

    /// - Returns: The path of the configuration file, if one is given. It replaces flags and variables, and the caller adds it.
    mutating func add(arguments: [String], environment: [String: String]) -> String? {
        self.add(arguments: arguments)
        let files = [self.configurationFile, environment[MemberSetting.configurationFile.variable]]
        let file = files.compactMap { $0 }.first { !$0.isEmpty }
        if let file { self.begin(file: file) } else { self.add(environment: environment) }
        return file
    }

    mutating func add(arguments: [String]) {
        var rest = arguments[...]
        while let argument = rest.popFirst() {
            let dashes = argument.prefix { $0 == "-" }.count
            guard (1...2).contains(dashes), argument.count > dashes else {
                self.problems.append("'\(argument)' is not a flag; a member takes only flags")
                continue
            }
            let parts = argument.dropFirst(dashes).split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
            let name = String(parts[0])
            guard let setting = Self.flag(name) else {
                let hint = Self.suggestion(name).map { "; did you mean --\($0)?" } ?? ""
                self.problems.append("--\(name): there is no such flag\(hint)")
                let next = rest.first.flatMap { $0.hasPrefix("-") ? nil : $0 }
                self.unknownFlags[name] = parts.count == 2 ? String(parts[1]) : next ?? "true"
                continue
            }
            var text = parts.count == 2 ? String(parts[1]) : nil
            if text == nil, setting.isBool {
                text = "true"
                if let next = rest.first, boolean(next) != nil {
                    rest.removeFirst()
                    self.problems.append("--\(name) \(next): should be --\(name)=\(next)")
                }
            }
            guard let text = text ?? rest.popFirst() else {
                self.problems.append("--\(name): needs a value")
                continue
            }
            if name == MemberSetting.configurationFile.name {
                self.configurationFile = text
            } else {
                self.given.append(Given(setting: setting, text: text, place: "--\(name)", name: "--\(name)"))
            }
        }
    }

    private static func flag(_ name: String) -> MemberSetting? {
        (MemberSetting.all + [.configurationFile]).first { $0.name == name && !$0.isOnlyInFile }
    }

    /// A name that the person may have meant.
    private static func suggestion(_ name: String) -> String? {
        let names = (MemberSetting.all + [.configurationFile]).filter { !$0.isOnlyInFile }.map(\.name)
        if let near = nearestName(name, in: names) { return near }
        guard name.utf8.count > 2 else { return nil }
        return names.first { $0.hasPrefix(name) || name.hasPrefix($0 + "-") || $0.hasSuffix("-" + name) }
    }

    mutating func add(environment: [String: String]) {
        for setting in MemberSetting.all where !setting.isOnlyInFile {
            let name = setting.variable
            guard let text = environment[name], !text.isEmpty else { continue }
            if self.has(setting.name) {
                self.idle.append("\(name) beside --\(setting.name)")
            } else {
                self.given.append(Given(setting: setting, text: text, place: name, name: name))
            }
        }
    }

    // MARK: The file

    /// Sections whose settings are flags too, and what the flags of each begin with.
    private static let sections = ["client-transport-security": "", "peer-transport-security": "peer-"]

    /// Leaves what flags said.
    mutating func begin(file: String) {
        if !self.given.isEmpty {
            let names = self.given.map(\.name).joined(separator: ", ")
            self.remarks.append("without effect beside the configuration file \(file): \(names)")
        }
        self.given = []
        self.unknownFlags = [:]
        self.isFile = true
    }

    mutating func add(file: String, _ bytes: [UInt8]) {
        for document in Node.read(yaml: bytes, duplicateKeys: .keepLast) {
            for error in document.errors { self.problems.append("\(file):\(error)") }
            guard let root = document.root, !root.isNull else { continue }
            guard case .mapping(let mapping) = root.value else {
                self.problems.append("\(file): should be settings, one a line: `name: a`")
                continue
            }
            self.add(mapping, of: file, section: nil)
        }
    }

    private mutating func add(_ mapping: Mapping, of file: String, section: String?) {
        for entry in mapping.entries {
            let place = "\(file):\(entry.value.mark.line):\(entry.value.mark.column): \(pathComponent(entry.key))"
            // A setting without a value is as if it were not there.
            if entry.value.isNull { continue }
            // etcd's reader does not tell capitals apart.
            let key = entry.key.lowercased()
            if section == nil, let prefix = Self.sections[key] {
                if case .mapping(let settings) = entry.value.value {
                    self.add(settings, of: file, section: prefix)
                } else {
                    self.problems.append("\(place): should be settings such as cert-file, indented on the lines below")
                }
                continue
            }
            guard let setting = Self.setting(named: key, in: section) else {
                self.addUnknown(entry.key, place, in: section)
                continue
            }
            let value = entry.value
            var text = setting.isDuration ? value.durationText : value.settingText
            if setting.isBool, let isOn = value.yaml11Bool { text = String(isOn) }
            // Of what is not used no value is wrong.
            if case .used = setting.support {} else { text = text ?? "{…}" }
            if let text {
                self.given.append(Given(setting: setting, text: text, place: place, name: entry.key))
            } else {
                self.problems.append("\(place): should be one value")
            }
        }
    }

    /// etcd passes over what it does not know, so files live on over releases. A slip of the hand is no such thing, and what
    /// stands under security was to protect something.
    private mutating func addUnknown(_ key: String, _ place: String, in section: String?) {
        let names = section == nil ? MemberSetting.all.map(\.name) + Array(Self.sections.keys).sorted() : Self.namesOfSecurity
        let near = nearestName(key, in: names) ?? (section == nil ? nil : names.first { $0.hasSuffix("-" + key) })
        if section == nil, near == nil { return self.unknown.append(key) }
        self.problems.append("\(place): there is no such setting\(near.map { "; did you mean \($0)?" } ?? "")")
    }

    private static let namesOfSecurity = [
        "cert-file", "key-file", "client-cert-file", "client-key-file", "trusted-ca-file", "client-cert-auth", "auto-tls",
        "allowed-cn", "allowed-hostname", "client-crl-file", "skip-client-san-verification",
    ]

    /// - Parameter section: What the flags of the section begin with. Some of its names have a beginning less than their flag.
    private static func setting(named name: String, in section: String?) -> MemberSetting? {
        guard let section else { return MemberSetting.all.first { $0.name == name } }
        let kind = section.isEmpty ? "client-" : section
        let flags = [
            "allowed-cn": "cert-allowed-cn", "allowed-hostname": "cert-allowed-hostname", "client-crl-file": "crl-file",
        ]
        let names = [section + name, kind + (flags[name] ?? name)]
        return names.lazy.compactMap { name in MemberSetting.security.first { $0.name == name } }.first
    }

    // MARK: What they say

    mutating func apply(to configuration: inout MemberConfiguration) {
        for given in self.given {
            switch given.setting.support {
            case .used(let apply):
                do throws(MemberSetting.Expected) { try apply(&configuration, given.text) } catch {
                    self.problems.append("\(given.place): '\(given.text)' should be \(error.what)")
                }
            case .ignored(let why):
                // These ask for nothing.
                guard !given.text.isEmpty, given.text != "false", !self.idle.contains(given.name) else { continue }
                if why.isEmpty { self.idle.append(given.name) } else { self.remarks.append("\(given.name): \(why)") }
            case .refused(let off, let why):
                guard given.text != off, !given.text.isEmpty else { continue }
                self.problems.append("\(given.place): '\(given.text)' is refused: \(why)")
            }
        }
    }

    /// The mode decides what the retention means.
    func autoCompaction() throws(MemberSetting.Expected) -> MemberConfiguration.AutoCompaction {
        let retention = self.text("auto-compaction-retention") ?? "0"
        if retention == "0" || retention.isEmpty { return .off }
        if self.text("auto-compaction-mode") == "revision" {
            guard let count = Int64(retention), count > 0 else {
                throw MemberSetting.Expected(what: "a number of revisions, in mode revision")
            }
            return .revision(count)
        }
        // A bare number is hours.
        if let hours = Int64(retention), hours > 0, hours < 1_000_000 { return .periodic(.seconds(hours * 3600)) }
        guard let duration = goDuration(retention), duration >= .zero else {
            throw MemberSetting.Expected(what: "hours, or a duration such as 30m")
        }
        return duration == .zero ? .off : .periodic(duration)
    }
}

extension Node {
    /// A scalar as one would write it behind a flag; a list of strings joined by commas.
    fileprivate var settingText: String? {
        switch self.value {
        case .string(let text): text
        case .int(let number): String(number)
        case .float(let number): self.wholeNumber.map { String($0) } ?? String(number)
        case .bool(let value): value ? "true" : "false"
        case .null: ""
        case .sequence(let nodes):
            nodes.allSatisfy { $0.settingText != nil } ? nodes.compactMap(\.settingText).joined(separator: ",") : nil
        case .mapping: nil
        }
    }

    /// etcd's file has durations in nanoseconds.
    fileprivate var durationText: String? {
        guard let nanoseconds = self.wholeNumber else { return self.settingText }
        return "\(nanoseconds)ns"
    }
}
