internal import CPlatform

/// A file whose pages pass through this host's page cache.
package protocol CachedFile: DiskFile {
    /// Starts to write the dirty pages to the disk, once those of the last call are written. It makes nothing durable.
    /// - Parameter waits: Whether to wait for these pages too.
    /// - Throws: If the disk has failed. A later sync does not report that again.
    func writeBack(waits: Bool) throws(DiskError)
}

/// Whether less than an eighth of the host's memory is unused. Pages that are added to the cache then soon displace others.
package func isMemoryScarce() -> Bool {
    var (free, total): (UInt64, UInt64) = (0, 0)
    return unsafe quorate_memory(&free, &total) == 0 && free < total / 8
}
