internal import Platform

/// All controllers of the server together.
extension APIServer {
    /// Goes on until nothing is left to do. Real controllers take seconds for it, these none.
    mutating func work() {
        // Without a change or a new time there is nothing to do.
        if let last = self.worked, last == (self.table.version, self.now) { return }
        var before: Int64
        repeat {
            before = self.table.version
            self.learnKinds()
            self.collect()
            self.schedule()
            self.watchNodes()
        } while self.table.version != before
        self.worked = (self.table.version, self.now)
    }
}
