internal import EtcdFiles
internal import EtcdWire
internal import Store

/// The database is copied without its free pages on another thread, while the member goes on.
extension MemberCore {
    /// Who asks while it is under way is answered with those who asked before.
    mutating func defragment(_ caller: Caller) {
        self.defragmenting.append(caller)
        if self.defragmenting.count == 1 { self.defragmentationResult = .success(nil) }
    }

    /// Takes the next step between two syncs of the database, because the last step replaces its file.
    mutating func continueDefragmentation() {
        guard self.files.syncingSince == nil, let last = self.defragmentationResult.take() else { return }
        do throws(StoreError) {
            self.effects.defragmentation = try self.files.defragment(self.store, last.get())
            // Without a header, as etcd's.
            if self.effects.defragmentation == nil { self.endDefragmentation(.success(.other(HeaderResponse()))) }
        } catch {
            if error.isFatal { self.failure = MemberError(.disk, error.message) }
            self.files.backend.endDefragmentation()
            self.endDefragmentation(.failure(error))
        }
    }

    private mutating func endDefragmentation(_ response: Response) {
        for caller in self.defragmenting { self.effects.answers.append((caller, response)) }
        self.defragmenting = []
    }
}
