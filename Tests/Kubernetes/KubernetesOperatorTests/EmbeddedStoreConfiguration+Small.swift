internal import StateStore

extension EmbeddedStoreConfiguration {
    /// Has small WAL segments, because a simulated disk keeps preallocated space in memory.
    static var small: EmbeddedStoreConfiguration {
        var configuration = EmbeddedStoreConfiguration()
        configuration.segmentBytes = 1 << 18
        return configuration
    }
}
