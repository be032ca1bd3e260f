/// The holes in the tree of one state, and the donors that close them.
struct TreeSurvey {
    /// For how many holes the rows before them are kept in memory.
    private static let alignedHoles = 32

    /// Donors that share the state's history, those that reach furthest first.
    private(set) var donors: [RowDonor] = []
    /// In order.
    private(set) var closed: [(hole: Hole, donor: RowDonor)] = []
    private(set) var open: [Hole] = []
    /// The rows before the first open hole; the last rows if there is none.
    private(set) var beforeFirstHole = LogAlignment()
    /// The last intact row.
    private(set) var last = RowPosition.start

    /// The first revision with a value that may have lost a sector.
    private(set) var firstWithZeros = Int64.max

    /// Whether the state's last rows are there, so that its revision is known.
    var endsIntact: Bool { self.open.last?.isAtEnd != true }

    init(_ state: DamagedDatabase.State?, of damaged: DamagedDatabase, donors: [RowDonor]) throws(RecoveryError) {
        var (holes, rows, last) = ([(hole: Hole, rows: LogAlignment?)](), LogAlignment(), RowPosition.start)
        var firstWithZeros = Int64.max
        // For each donor, the last row that both should have.
        var witnesses = [IntactRow?](repeating: nil, count: donors.count)
        try damaged.forEachRow(of: state) { row in
            rows.add(row)
            last = row.position
            if row.hasLostSector(showing: 8) { firstWithZeros = min(firstWithZeros, row.revision) }
            for place in donors.indices where row.revision <= donors[place].summary.revision { witnesses[place] = row }
        } hole: { hole in
            holes.append((hole, holes.count < Self.alignedHoles ? rows : nil))
        }
        self.last = last
        self.firstWithZeros = firstWithZeros
        self.donors = zip(donors, witnesses).filter { donor, witness in witness.map(donor.has) ?? true }.map(\.0)
            .sorted { $0.summary.revision > $1.summary.revision }
        let proven = zip(donors, witnesses).filter { donor, witness in witness.map(donor.has) ?? false }.map(\.0)
        self.beforeFirstHole = rows
        for (hole, before) in holes {
            var closing: RowDonor?
            for donor in proven where closing == nil {
                if let state, try donor.closes(hole, of: state.meta) { closing = donor }
            }
            if let closing {
                self.closed.append((hole, closing))
                continue
            }
            if self.open.isEmpty { self.beforeFirstHole = before ?? LogAlignment() }
            self.open.append(hole)
        }
    }
}
