internal import TestSupport

/// What the processes of one pod see: the files of this machine, which they cannot change, those that are mounted for them,
/// and the names of the cluster's pods. Whatever the image, `quorate` and etcd 3.5 with its tools are on the `PATH`.
enum PodBox {
    /// Run by `ip netns exec`, which gives it mounts of its own. They go with its last process.
    ///
    /// Arguments: the file with names, the user; what is mounted, and where; after `--`, what `env` is to run.
    private static let script = """
        set -e
        names=$1 user=$2 root=/mnt
        shift 2
        mount -t tmpfs -o mode=755 pod $root
        while [ "$1" != -- ]; do
            if [ -d "$1" ]; then mkdir -p "$root$2"; else : >"$root$2"; fi
            mount --bind "$1" "$root$2"
            shift 2
        done
        shift
        for path in /*; do
            if [ -e "$root$path" ] || [ "$path" = /tmp ] || [ "$path" = $root ]; then continue; fi
            if [ -L "$path" ]; then cp -P "$path" "$root$path"; continue; fi
            if [ -d "$path" ]; then mkdir "$root$path"; mount --rbind "$path" "$root$path"; fi
        done
        mount --bind "$names" $root/etc/hosts
        mount --bind /dev/null $root/etc/resolv.conf
        mount -o remount,ro $root
        exec chroot --userspec="$user" $root /usr/bin/env -i PATH=/:/etcd-bin:/usr/bin:/bin "$@"
        """

    /// The arguments of `ip` that run a program so.
    /// - Parameters:
    ///   - machine: What ``Machines/command(on:)`` says.
    ///   - user: `65532:65532`
    ///   - mounts: Files and directories of this machine, by the path at which the program finds them.
    ///   - command: Variables, `NAME=VALUE`, and the program, `quorate`, with its arguments.
    static func command(
        on machine: [String], names: String, user: String, mounts: [String: String], _ command: [String]
    ) -> [String] {
        var programs = ["/quorate": QuorateBinary.path]
        programs["/etcd-bin"] = (try? EtcdBinary.find(.v35))?.directory
        let all = mounts.merging(programs) { first, _ in first }
        let pairs = all.sorted { $0.key < $1.key }.flatMap { [$0.value, $0.key] }
        return machine + ["/bin/sh", "-c", self.script, "pod", names, user] + pairs + ["--"] + command
    }
}
