package import Platform

/// The role of one site of a cluster with `spec.standby`. It is `status.site`, and is written to the site's own backup store
/// and its copies, where the other site reads it. Only `SiteProtocol` changes it.
package struct SiteRecord: Sendable, Hashable, DefaultFielded {
    package enum Role: String, Sendable, CaseIterable {
        case active = "Active"
        /// Its members are stopped, and only the successor decides which of the two sites runs next.
        case handedOver = "HandedOver"
        /// The same, and it asks the successor to release the handover.
        case reclaiming = "Reclaiming"
        case standby = "Standby"
        /// Its first member may be running, and its store has no snapshot of that yet.
        case promoting = "Promoting"
    }

    /// One handover between two sites, as either of them records it.
    package struct Handover: Sendable, Hashable, DefaultFielded {
        /// The ID of the other site.
        package var site = ""
        /// Counts the handovers of the site that made it.
        package var number: Int64 = 0
        /// Only at that site: its last committed entry, as `CLUSTERID/INDEX`. Nil without a WAL archive.
        package var end: String?

        package init() {}

        package init(site: String, number: Int64, end: String? = nil) {
            self.site = site
            self.number = number
            self.end = end
        }

        package mutating func fields(_ list: inout Fields) {
            list.field("site", &self.site, .text, "The ID of the other site.")
            list.field("number", &self.number, .integer, "Counts the handovers of the site that made it.")
            list.field("end", &self.end, .text, "The cluster ID and the last committed entry that are handed over.")
        }
    }

    package var id = ""
    /// Rises with each change, so that an old status does not overwrite a newer record.
    package var sequence: Int64 = 0
    package var role = Role.standby
    /// Rises with each promotion. Of two sites that both claim the cluster, the higher epoch was promoted later.
    package var epoch: Int64 = 0
    /// The last handover that this site has made. It is open while the role is `handedOver` or `reclaiming`.
    package var handover: Handover?
    /// The handover on which the promotion under way rests.
    package var accepting: Handover?
    /// The last handover of each other site that this one has answered. An answer is final.
    package var accepted: [Handover] = []
    package var released: [Handover] = []

    package init() {}

    package mutating func fields(_ list: inout Fields) {
        list.field("id", &self.id, .text, "Identifies the site in handovers.")
        list.field("sequence", &self.sequence, .integer, "Rises with each change of this record.")
        // Such a site neither accepts nor releases anything, and keeps the other one from starting.
        list.field("role", &self.role, .choice(unknown: .promoting), "Active, HandedOver, Reclaiming, Standby or Promoting.")
        list.field("epoch", &self.epoch, .integer, "Rises with each promotion.")
        list.field("handover", &self.handover, .object, "The last handover that this site has made, and its successor.")
        list.field("accepting", &self.accepting, .object, "The handover on which a promotion under way rests.")
        list.field("accepted", &self.accepted, .list(of: .object), "The last handover of each site that this one accepted.")
        list.field("released", &self.released, .list(of: .object), "The last handover of each site that this one released.")
    }

    package var node: Node { self.written }

    /// Nil if it is malformed.
    package init?(node: Node) {
        guard let record = try? Self.read(stored: node, file: ""), !record.id.isEmpty,
            [record.sequence, record.epoch, record.handover?.number ?? 0].allSatisfy({ $0 >= 0 && $0 < 1 << 52 })
        else { return nil }
        self = record
    }
}
