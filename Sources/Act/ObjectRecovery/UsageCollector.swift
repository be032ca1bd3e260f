internal import KubernetesStorage
internal import Recovery

/// Adds up sizes and writes by resource and by namespace, and finds the most written objects.
struct UsageCollector {
    private let request: ObjectRequest
    private let layout: KeyLayout
    private var total = UsageReport.Row(name: "total")
    private var resources: [String: UsageReport.Row] = [:]
    private var namespaces: [String: UsageReport.Row] = [:]
    private var objects = WriteCounter()
    private var firstWrite: Int64?
    private(set) var hasSeenObjects = false

    init(_ request: ObjectRequest) {
        self.request = request
        self.layout = request.layout
    }

    mutating func addObject(_ key: [UInt8], size: Int) {
        self.update(key) { row in
            row.objects += 1
            row.bytes += Int64(size)
        }
    }

    /// - Parameter size: Bytes of the value.
    mutating func addWrite(of key: [UInt8], at revision: Int64, size: Int) {
        self.firstWrite = min(self.firstWrite ?? revision, revision)
        let object = self.update(key) { row in
            row.writes += 1
            row.writtenBytes += Int64(key.count + size)
        }
        if let object { self.objects.add(object, at: revision, bytes: key.count + size) }
    }

    /// Blocks.
    func report(of state: PastState) throws(RecoveryError) -> UsageReport {
        UsageReport(
            revision: state.revision, writesSinceRevision: self.firstWrite, total: self.total,
            resources: self.top(self.resources),
            namespaces: self.top(self.namespaces), mostWritten: try self.objects.report(self.request.limit, managersFrom: state)
        )
    }

    /// - Returns: The object, if the key is that of a selected one.
    @discardableResult
    private mutating func update(_ bytes: [UInt8], _ change: (inout UsageReport.Row) -> Void) -> StorageKey? {
        let key = self.layout.parse(bytes)
        if key != nil { self.hasSeenObjects = true }
        if let wanted = self.request.namespace, key?.namespace != wanted { return nil }
        let resource = key?.resource.description ?? "(other keys)"
        let namespace = key.map { $0.namespace.isEmpty ? "(cluster-scoped)" : $0.namespace } ?? resource
        change(&self.total)
        change(&self.resources[resource, default: UsageReport.Row(name: resource)])
        change(&self.namespaces[namespace, default: UsageReport.Row(name: namespace)])
        return key
    }

    private func top(_ rows: [String: UsageReport.Row]) -> [UsageReport.Row] {
        let bySize = rows.values.sorted { ($1.bytes, $0.name) < ($0.bytes, $1.name) }
        let byWrites = bySize.filter { $0.writes > 0 }.sorted { $0.writes > $1.writes }
        let shown = Set(bySize.prefix(self.request.limit) + byWrites.prefix(self.request.limit))
        return bySize.filter(shown.contains)
    }
}
