internal import CLITestSupport
internal import Glibc
internal import Platform
internal import Resources
internal import TestSupport
internal import Testing

@testable import APIServer
@testable import Client

@Suite("Other files in a directory of specs")
struct SpecDirectoryTests {
    private static func directory(with files: [String: String]) throws -> TemporaryDirectory {
        let directory = try TemporaryDirectory()
        for (name, text) in [("orders.yaml", Samples.manifest)] + files.map({ ($0.key, $0.value) }) {
            let file = try RealDisk().open("\(directory.path)/\(name)", .create)
            try file.write(Array(text.utf8), at: 0)
            try file.close()
        }
        return directory
    }

    /// A parser would report this file as an error: it is too large, and is not an object.
    @Test("A large file that names none of Quorate's kinds is skipped without being parsed")
    func largeFile() throws {
        let directory = try Self.directory(with: ["data.json": "[\(String(repeating: "\"Etc quorum\",", count: 340_000))1]"])
        let read = ManifestFiles.read([directory.path], isRecursive: true)
        #expect(read.errors == [] && read.objects.count == 1)
        #expect(read.warnings == ["\(directory.path)/data.json: is not a Quorate spec, and is skipped"])
        #expect(ManifestFiles.read(["\(directory.path)/data.json"]).errors.count == 1)
    }

    @Test("A large file is read if it names a kind anywhere, also between two chunks", arguments: [131_060, 300_000])
    func largeSpec(padding: Int) throws {
        let directory = try Self.directory(with: ["b.yaml": "#\(String(repeating: "x", count: padding))\nkind: EtcdCluster\n"])
        #expect(ManifestFiles.read([directory.path]).errors.contains { $0.hasPrefix("\(directory.path)/b.yaml:") })
    }

    @Test("A named pipe is not opened, by a command or by the controller", .timeLimit(.minutes(1)))
    func namedPipe() throws {
        let directory = try Self.directory(with: [:])
        try RealDisk().makeDirectory("\(directory.path)/below")
        for name in ["pipe.yaml", "below/pipe.yaml"] { try #require(unsafe mkfifo("\(directory.path)/\(name)", 0o600) == 0) }
        for isRecursive in [false, true] {
            let read = ManifestFiles.read([directory.path], isRecursive: isRecursive)
            #expect(read.errors == [] && read.objects.count == 1 && read.warnings.count == (isRecursive ? 2 : 1))
        }
        #expect(SpecFiles.clusters(in: [directory.path], disk: RealDisk()).count == 1)
    }
}
