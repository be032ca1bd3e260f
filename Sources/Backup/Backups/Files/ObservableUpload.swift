/// An upload that sends in the background. On a slow link one `write` can block for minutes while bytes are moving, so its
/// caller cannot tell progress from a stall by itself.
package protocol ObservableUpload: BackupUpload {
    /// Has `handler` called, on any thread, whenever the network has accepted more bytes.
    func onProgress(_ handler: @escaping @Sendable () -> Void)
}
