extension TextTable {
    /// Headers of the columns that show an object's health. Like the first column, they are never dropped.
    private static let essentialColumns: Set = ["READY", "PHASE", "STATE", "STATUS", "TROUBLE"]
    /// Headers of the columns that get the remaining space first, in this order. The others follow from left to right.
    private static let preferredColumns = [
        "QUORATE", "HOST", "ROLE", "MESSAGE", "DOING", "LEADER", "LAST SNAPSHOT", "ENDPOINT",
    ]
    /// A name may be truncated to this many characters to make space for the essential columns.
    private static let minNameWidth = 16
    /// Characters reserved for the last column, at most. A long message is truncated instead of displacing other columns.
    private static let maxLastWidth = 32

    /// A table of objects or members without the less important columns that do not fit a terminal.
    /// - Parameter width: The terminal's width in characters; nil keeps every column.
    package func fitted(to width: Int?) -> TextTable {
        guard let width, let last = self.header.indices.last else { return self }
        let columns = self.header.indices
        var widths = columns.map { column in self.rows.reduce(self.header[column].count) { max($0, $1[column].text.count) } }
        widths[last] = min(widths[last], Self.maxLastWidth)
        var kept = columns.filter { $0 == 0 || Self.essentialColumns.contains(self.header[$0]) }
        // One position stays free: when a line is full, erasing the rest of it also erases its last character.
        var free = width - 1 - kept.dropFirst().reduce(widths[0]) { $0 + Self.gap + widths[$1] }
        let nameWidth = max(Self.minNameWidth, widths[0] + free)
        for column in Self.preferredColumns.compactMap({ self.header.firstIndex(of: $0) }) + columns {
            guard !kept.contains(column), Self.gap + widths[column] <= free else { continue }
            kept.append(column)
            free -= Self.gap + widths[column]
        }
        kept.sort()
        var table = TextTable(header: kept.map { self.header[$0] }, rows: self.rows.map { row in kept.map { row[$0] } })
        for row in table.rows.indices { table.rows[row][0].text = Self.cut(table.rows[row][0].text, to: nameWidth) }
        return table
    }

    /// The table without as many of these columns, from the first on, as it takes to fit a default view. No cell is cut.
    func dropping(_ names: [String], indent: Int) -> TextTable {
        var table = self
        for name in names where table.lines(indent: indent).contains(where: { $0.count > Prose.width }) {
            guard let column = table.header.firstIndex(of: name) else { continue }
            table.header.remove(at: column)
            for row in table.rows.indices { table.rows[row].remove(at: column) }
        }
        return table
    }
}
