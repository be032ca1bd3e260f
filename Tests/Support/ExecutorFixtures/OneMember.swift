internal import Platform
internal import Runtimes

/// A machine on which one member runs, and on which nothing can be done.
struct OneMember: Runtime {
    private static let refusal = RuntimeError(.refused, "the test does nothing to it")
    var isThere = true

    func checkEngine(of cluster: RuntimeConfiguration) async throws(RuntimeError) { throw Self.refusal }
    func members(of cluster: RuntimeConfiguration) async throws(RuntimeError) -> [MemberProcess] {
        guard self.isThere else { return [] }
        let place = MemberLocation(
            name: "orders-1", clientURL: "http://127.0.0.1:1", peerURL: "http://127.0.0.1:2", dataDirectory: "/orders-1")
        return [MemberProcess(place: place, pid: 1, startedAt: nil, data: .present, engine: .etcd)]
    }
    func tend(_ cluster: RuntimeConfiguration) async throws(RuntimeError) -> [MemberProcess] {
        try await self.members(of: cluster)
    }
    func strangers(of cluster: RuntimeConfiguration) async throws(RuntimeError) -> [String] { [] }
    func provision(
        _ member: String, of cluster: RuntimeConfiguration, on host: String?, security: MemberSecurity?
    ) async throws(RuntimeError) -> MemberLocation { throw Self.refusal }
    func secure(
        _ member: String, of cluster: RuntimeConfiguration, with certificates: MemberCertificates
    ) async throws(RuntimeError) { throw Self.refusal }
    func start(
        _ member: String, of cluster: RuntimeConfiguration, with options: StartOptions
    ) async throws(RuntimeError) -> MemberProcess { throw Self.refusal }
    func stop(_ member: String, of cluster: RuntimeConfiguration, grace: Duration) async throws(RuntimeError) {
        throw Self.refusal
    }
    func retire(
        _ member: String, of cluster: RuntimeConfiguration, label: String
    ) async throws(RuntimeError) -> String? { throw Self.refusal }
    func deleteData(of cluster: RuntimeConfiguration) async throws(RuntimeError) { throw Self.refusal }
    func release(_ cluster: RuntimeConfiguration) async throws(RuntimeError) { throw Self.refusal }
    func needsData(
        _ member: String, of cluster: RuntimeConfiguration, from origin: DataOrigin
    ) async throws(RuntimeError) -> DataRequest? { throw Self.refusal }
    func fill(
        _ member: String, of cluster: RuntimeConfiguration, from origin: DataOrigin, with directory: String,
        report: RestoredData
    ) async throws(RuntimeError) { throw Self.refusal }
}
