package import EtcdWire
package import Platform

// The metrics of members that something else runs, and that may serve them on a separate port or not at all.

extension ObservedMember {
    /// A scrape target whose member is not known yet. It is named after its URL.
    package init(metricsURL url: String) { self.init(name: url, endpoint: url, status: nil, process: nil) }

    /// The newest of the samples that are this member's: the one under its name, and those with its ID. So a metrics URL that
    /// leads to another member or cluster is never mistaken for it.
    /// - Parameter samples: By the name of the scrape target.
    package func metrics(among samples: [String: MemberMetrics]) -> MemberMetrics? {
        let id = self.status?.header.memberID
        let own = samples.filter { $0.key == self.name || id != nil && $0.value.memberID == id }
        return own.max { ($0.value.time, $0.key) < ($1.value.time, $1.key) }?.value
    }
}

extension MemberMetrics {
    /// How long a scraped sample is used. After that, the member may have been restarted with another quota.
    private static let maxAge = Duration.seconds(60)

    /// Completes a scraped sample with the quota and the database sizes. The quota is the one in the member's status, in the
    /// sample, or in the spec, in that order. There is no default.
    /// - Returns: Nil if there is neither a recent sample nor a known quota.
    package static func merged(
        _ scraped: MemberMetrics?, status: StatusResponse?, declaredQuota: Int64?, at now: Timestamp
    ) -> MemberMetrics? {
        let recent = scraped.flatMap { now - $0.time <= Self.maxAge ? $0 : nil }
        let quotas: [Double?] = [status.map { Double($0.dbSizeQuota) }, recent?.quotaBytes, declaredQuota.map { Double($0) }]
        guard let status, let quota = quotas.compactMap(\.self).first(where: { $0 > 0 && $0 < 0x1p60 }) else { return recent }
        var metrics = recent ?? MemberMetrics(time: now)
        metrics.quotaBytes = quota
        // The same range as for scraped values, so that no later conversion overflows.
        func size(_ bytes: Int64) -> Double? { (0..<1 << 60).contains(bytes) ? Double(bytes) : nil }
        metrics.databaseBytes = metrics.databaseBytes ?? size(status.dbSize)
        metrics.databaseBytesInUse = metrics.databaseBytesInUse ?? size(status.dbSizeInUse)
        return metrics
    }
}
