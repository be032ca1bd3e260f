internal import EtcdFiles
internal import Platform

/// Finds the database's free pages after a crash, while the member serves. Only an orderly stop saves their list, and the search
/// reads from every page in use. Nothing waits for its thread.
///
/// Until it has ended, the pages that commits replace stay in use. So compactions proceed only as fast as writes, and `NOSPACE`
/// is not raised.
package struct FreePageRecovery: Sendable {
    /// With less room on the disk, the member searches before it starts, so that it need not lengthen its database.
    private static let minimumFreeBytes: Int64 = 1 << 30

    let search: FreePageSearch
    let indexCache: StampedFile

    /// A start without a saved key index reads every page anyway.
    static func applies(to directory: MemberDirectory, _ freeBytes: Int64?) -> Bool {
        freeBytes ?? .max >= Self.minimumFreeBytes && directory.indexCache.exists
    }

    /// Blocks.
    package func run() -> MemberCore.Event {
        do throws(BoltError) { return .freePagesFound(try self.search.run()) } catch {
            // The next start then finds the damage before it serves or writes.
            self.indexCache.remove()
            return .diskFailed(MemberError(.corrupt, error.description))
        }
    }
}
