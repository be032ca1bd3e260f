/// A runtime whose members' files are on other hosts or in pods, where their agents read them.
package protocol RemoteRuntime: Runtime {
    /// Has a stopped member's agent hash the live keys in its database, which is too large to be sent.
    /// - Returns: The text of a `MemberHash`; nil if not all rows can be read.
    func keyHash(
        of member: String, in cluster: RuntimeConfiguration, timeout: Duration
    ) async throws(RuntimeError) -> String?
}
