internal import TestSupport
internal import Testing

@Suite("The agent in an image without libc", .enabled(if: Machines.arePossible))
struct InstallAgentTests {
    /// Installs twice, as a restarted init container does. Then runs the copy as PID 1 of an otherwise empty root.
    private static let script = """
        unset SWIFT_BACKTRACE
        exec 3<"$1"
        mount -t tmpfs -o mode=755 agent /mnt
        /proc/self/fd/3 install-agent /mnt/agent
        /proc/self/fd/3 install-agent /mnt/agent
        mkdir -p /mnt/root/mnt /mnt/root/proc
        mv /mnt/agent /mnt/root/mnt/
        mount -t proc proc /mnt/root/proc
        exec /usr/sbin/chroot /mnt/root /mnt/agent/quorate member --version
        """

    @Test func runsInEmptyRoot() async throws {
        let output = try await Command.run(
            "/usr/bin/unshare", ["--mount", "--pid", "--fork", "/bin/sh", "-ec", Self.script, "sh", QuorateBinary.path])
        #expect(output.status == 0 && output.text.hasPrefix("etcd Version: "), "\(output.text)")
    }

    @Test func refusesLongPath() async throws {
        let directory = try TemporaryDirectory()
        let output = try await Command.run(QuorateBinary.path, ["install-agent", "\(directory.path)/longer-than-the-loader"])
        #expect(output.status != 0 && output.text.contains("is too long"), "\(output.text)")
    }
}
