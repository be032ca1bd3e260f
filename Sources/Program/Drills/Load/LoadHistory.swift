/// What the clients of a drill asked and were told: all that the verdict is made of. Times are nanoseconds since the start.
struct LoadHistory: Sendable {
    typealias Operation = ClientOperation<LoadModel.Input, LoadModel.Output>

    var prefix: LoadPrefix
    /// All that were answered, and the puts of unknown outcome, in the order in which that was known.
    var operations: [Operation] = []
    /// When a request failed or timed out.
    var failures: [Int] = []
    /// What each watch delivered, in the order in which they began.
    var watches: [WatchedKeys] = []
    /// When the cluster went on from older data.
    var epochs: [Epoch] = []
    /// When an answer first came from a cluster with another id: a restore makes a new one.
    var newClusters: [Int] = []
    /// When the load was over.
    var end = 0

    /// What one watch delivered of the prefix since it last listed the keys.
    struct WatchedKeys: Sendable {
        var watcher: Int
        /// Whether the history that it had to resume with was compacted, so that it had to list again.
        var isAnew: Bool
        /// The first revision that it had not listed.
        var start: Int64
        var listed: Int
        var events: [(key: LoadKey, row: LoadModel.Row)] = []
    }

    /// The cluster goes on from older data on purpose.
    struct Epoch: Sendable {
        var start: Int
        /// Writes acknowledged later, and before the start, are not expected to be there.
        var kept: Int
    }

    /// The epochs after the first, each from the first answer of its cluster. Whoever began one may have said so a little
    /// before or after that.
    var settledEpochs: [Epoch] {
        var after = Int.min
        return self.epochs.indices.map { index in
            let epoch = self.epochs[index]
            let next = index + 1 < self.epochs.count ? self.epochs[index + 1].start : .max
            let start = self.newClusters.first { $0 > after && $0 < next } ?? epoch.start
            after = max(start, epoch.start)
            return Epoch(start: start, kept: epoch.kept)
        }
    }
}

/// What is under the prefix when the load is over.
struct RemainingKeys: Sendable {
    var rows: [LoadKey: LoadModel.Row] = [:]
    /// The store's revision then.
    var revision: Int64 = 0
}
