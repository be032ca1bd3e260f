internal import Platform

/// Makes a commit durable, on any thread: it syncs the commit's pages, and then writes and syncs the meta page that refers to
/// them. A crash at any point leaves the previous durable state or this one.
package struct BoltSync: Sendable {
    let file: any DiskFile
    let meta: BoltMeta
    let stamp: UInt64
    /// 0 to leave it out.
    var usedPages: UInt64 = 0

    /// - Throws: If the disk failed. What it holds is then unknown, and the process must stop.
    package func run() throws(BoltError) {
        try onDisk(self.file.path) { () throws(DiskError) in try self.write(syncs: true) }
    }

    func write(syncs: Bool) throws(DiskError) {
        let page = self.meta.transactionID % 2
        if syncs { try self.file.sync() }
        let bytes = self.meta.encoded(id: page, stamp: self.stamp, usedPages: self.usedPages)
        try self.file.write(bytes, at: Int64(page) * Int64(self.meta.pageSize))
        if syncs { try self.file.sync() }
    }
}
