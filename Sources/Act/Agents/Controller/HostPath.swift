package import Platform

/// A path on another machine, as people write it for `scp`: `b:/var/lib/quorate/clusters/default.orders/orders-2`
package struct HostPath: Sendable, Hashable, CustomStringConvertible {
    /// The name of a machine, or of a member in a pod.
    package var host: String
    package var path: String

    package init(host: String, path: String) {
        self.host = host
        self.path = path
    }

    /// Nil for a path on this machine.
    package init?(_ text: String) {
        guard !text.hasPrefix("/"), let colon = text.firstRange(of: ":/") else { return nil }
        self.init(host: String(text[..<colon.lowerBound]), path: "/" + text[colon.upperBound...])
    }

    package var description: String { "\(self.host):\(self.path)" }

    /// The directory of the cluster that the file is of, `default.orders`, below an agent's `clusters`. The agent's own
    /// directory may have that word in its path too; nothing below a cluster's directory is called so.
    package var cluster: String? {
        let parts = self.path.split(separator: "/")
        guard let index = parts.lastIndex(of: "clusters"), index + 1 < parts.count else { return nil }
        return String(parts[index + 1])
    }
}

/// Reads members' files elsewhere, for threads that may block. What is asked for is a file of a known cluster's member.
package protocol RemoteFiles: Sendable {
    /// Whether a path that begins with this name is read here.
    func has(_ host: String) -> Bool
    /// Empty where no directory is.
    func list(_ place: HostPath) throws(DiskError) -> [String]
    /// Nil where nothing is.
    func stat(_ place: HostPath) throws(DiskError) -> FileInfo?
    /// Fewer bytes than wanted where the file ends, or where one answer takes no more.
    func read(_ place: HostPath, at offset: Int64, count: Int) throws(DiskError) -> [UInt8]
}
