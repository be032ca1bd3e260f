package import ObjectRecovery

/// A plan as a shell script of kubectl commands. Everything else in it is a comment.
package struct PatchScript {
    package private(set) var text = ""
    /// How many objects the script does not recover.
    package private(set) var omittedCount = 0

    package init(_ plan: ObjectPlan) {
        self.comment("Check that kubectl uses the right cluster. A patch fails if one of its fields has changed again.")
        for warning in plan.warnings { self.comment(warning) }
        for item in plan.objects where item.action != .unchanged {
            let name = ObjectsView.name(item.object)
            let command = item.action == .blocked ? nil : item.command
            self.text += "\n"
            if command != nil {
                self.comment(name + (item.action == .remove ? ": kubectl deletes it even if it has changed by then" : ""))
            } else {
                let fallback =
                    item.action == .revert
                    ? "the controller's version has no patches"
                    : "kubectl cannot restore an object with its UID and status. Run this command without -o patch"
                self.comment("No command for \(name), because \(item.reason ?? fallback).")
                if item.action != .skip { self.omittedCount += 1 }
                if let manual = item.command { self.comment("  To remove it yourself:  \(manual)") }
            }
            for line in ObjectsView.fields(of: item) { self.comment("  \(line)") }
            if let command { self.text += command + "\n" }
        }
    }

    /// Replaces control characters. A line break in a name would end a comment.
    static func printable(_ text: String) -> String {
        String(decoding: text.utf8.map { $0 < 0x20 || $0 == 0x7f ? UInt8(ascii: "?") : $0 }, as: UTF8.self)
    }

    private mutating func comment(_ line: String) { self.text += "# \(Self.printable(line))\n" }
}
