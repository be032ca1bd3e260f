package import Platform

/// What the leading controller measured of a cluster in the last hour.
package struct TrendReport: Sendable, Hashable {
    /// One measurement. A value is nil if it was not known.
    package struct Sample: Sendable, Hashable {
        package var time: Timestamp
        /// The largest database of a healthy member.
        package var databaseBytes: Int64?
        package var quotaBytes: Int64?
        package var revisionsPerMinute: Int64?
        /// The 99th percentile of the slowest member's WAL syncs.
        package var syncMicroseconds: Int64?
        /// The highest lag since the previous sample.
        package var archiveLagSeconds: Int64?

        package init(time: Timestamp) {
            self.time = time
        }
    }

    package var time: Timestamp
    /// Oldest first.
    package var samples: [Sample]

    package init(time: Timestamp, samples: [Sample]) {
        self.time = time
        self.samples = samples
    }

    package var document: Node { self.written }
}

extension TrendReport: Fielded {
    package static var blank: TrendReport { TrendReport(time: Timestamp(seconds: 0), samples: []) }

    package mutating func fields(_ list: inout Fields) {
        list.field("time", &self.time, .timestamp, "", .required)
        list.field("samples", &self.samples, .list(of: .object), "", .required)
    }
}

extension TrendReport.Sample: Fielded {
    package static var blank: Self { Self(time: Timestamp(seconds: 0)) }

    package mutating func fields(_ list: inout Fields) {
        list.field("time", &self.time, .timestamp, "", .required)
        list.field("databaseBytes", &self.databaseBytes, .integer, "")
        list.field("quotaBytes", &self.quotaBytes, .integer, "")
        list.field("revisionsPerMinute", &self.revisionsPerMinute, .integer, "")
        list.field("syncMicroseconds", &self.syncMicroseconds, .integer, "")
        list.field("archiveLagSeconds", &self.archiveLagSeconds, .integer, "")
    }
}
