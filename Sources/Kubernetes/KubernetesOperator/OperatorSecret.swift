internal import KubernetesClient
internal import Network
internal import Platform
internal import Runtimes

/// What an operator must know before it leads, in a Secret of its own: what its authorities' keys are encrypted with, and the
/// highest term so far. Its pod's disk is gone with the pod.
struct OperatorSecret: Sendable {
    static let name = "quorate-operator"
    private static let (keyField, termField) = ("secrets.key", "term")

    let client: KubernetesClient
    let namespace: String

    /// Puts the key file in place, as every operator before had it.
    func placeKey(at path: String, on disk: any Disk) async throws {
        while true {
            let secret = try await self.client.get(.secret, self.namespace, Self.name)
            if let key = secret?.secretData(Self.keyField) {
                guard try disk.contents(of: path) != key else { return }
                return try disk.replace(path, with: key)
            }
            _ = try SecretBox(file: path, disk: disk)
            let key = try disk.contents(of: path) ?? []
            do throws(KubernetesError) { try await self.keep([Self.keyField: key], isThere: secret != nil) } catch {
                // Another operator made its own at the same moment: that one counts.
                guard error.code == .alreadyExists else { throw error }
            }
        }
    }

    /// The highest term that an operator has led for; 0 before the first. A lease that was deleted begins anew.
    func highestTerm() async throws(KubernetesError) -> Int64 {
        let text = try await self.client.get(.secret, self.namespace, Self.name)?.secretData(Self.termField)
        return text.flatMap { Int64(String(decoding: $0, as: UTF8.self)) } ?? 0
    }

    func keep(term: Int64) async throws(KubernetesError) {
        try await self.keep([Self.termField: Array("\(term)".utf8)], isThere: true)
    }

    private func keep(_ data: [String: [UInt8]], isThere: Bool) async throws(KubernetesError) {
        let object = Node.ownSecret(Self.name, self.namespace, data)
        if isThere {
            do throws(KubernetesError) {
                _ = try await self.client.merge(.secret, self.namespace, Self.name, .mapping(["data": object["data"] ?? .null]))
                return
            } catch {
                guard error.code == .notFound else { throw error }
            }
        }
        _ = try await self.client.create(.secret, object)
    }
}
