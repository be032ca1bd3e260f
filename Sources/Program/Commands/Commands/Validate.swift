internal import ArgumentParser
internal import Client
internal import Glibc
internal import Platform
internal import Services

struct Validate: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "validate", abstract: "Validate spec files, without a controller.",
        discussion: """
            Prints every error and warning with its file, line and column, and exits with code 2 if there is an error. An \
            object that is defined in two files is an error. Time zones are checked if this host has a time zone database.

            Examples:
              quorate validate orders.yaml
              quorate validate examples/
              quorate validate -R clusters/
            """)

    @Argument(
        help: ArgumentHelp("Spec files, directories of spec files, or - for standard input.", valueName: "file"),
        completion: .file())
    var files: [String]

    @OptionGroup var directories: SpecDirectoryOptions

    func run() throws {
        let read = ManifestFiles.read(self.files, isRecursive: self.directories.isRecursive, knowsZone: Zones.machine()?.knows)
            .checkingNativeFlags(assumesNew: true)
        Terminal.write((read.errors + read.warnings.map { "warning: \($0)" }).map { "\($0)\n" }.joined(), to: STDERR_FILENO)
        Terminal.write(Self.summary(of: read) + "\n", to: read.errors.isEmpty ? STDOUT_FILENO : STDERR_FILENO)
        if !read.errors.isEmpty { throw CommandError.quietly(.usage) }
    }

    static func summary(of read: ManifestFiles) -> String {
        let files = Human.count(read.count, "file")
        let warnings = read.warnings.isEmpty ? "" : ", \(Human.count(read.warnings.count, "warning"))"
        guard read.errors.isEmpty else { return "\(Human.count(read.errors.count, "error"))\(warnings) in \(files)" }
        return "\(Human.count(read.objects.count, "object")) in \(files): valid\(warnings)"
    }
}
