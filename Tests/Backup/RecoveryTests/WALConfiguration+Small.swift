import EtcdFiles

extension WALConfiguration {
    /// For a simulated disk, which fills memory with every byte that a segment preallocates.
    static var small: WALConfiguration { WALConfiguration(segmentBytes: 1 << 20) }
}
