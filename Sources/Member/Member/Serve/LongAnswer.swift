internal import EtcdFiles
internal import HTTPServer
internal import Platform
internal import Store

/// A response whose rows are read from a snapshot of the database.
protocol LongAnswer: Sendable {
    associatedtype Reader: ByteSource

    var isQuickToFind: Bool { get }
    func reader(of snapshot: BoltReadTransaction, pause: () -> Void) throws(StoreError) -> Reader
}

extension LongRange: LongAnswer {}
extension LongTxn: LongAnswer {}

extension ReplyBatch {
    /// Finds the rows of a range, which may wait for the disk. The client's connection copies them from the database as the
    /// client takes them.
    mutating func reply(_ call: CallID, _ range: some LongAnswer, from snapshot: BoltReadTransaction) {
        var yielder = Yielder()
        do throws(StoreError) {
            self.reply(call, from: try range.reader(of: snapshot) { yielder.yield() })
        } catch {
            self.finish(call, GRPCStatus(error))
        }
    }
}
