/// A module's error that can stand for one of the disk.
package protocol DiskFailure: Error {
    init(_ error: DiskError)
}

extension DiskFailure {
    /// Runs file operations, and throws what goes wrong as this error.
    package static func onDisk<Value>(_ body: () throws(DiskError) -> Value) throws(Self) -> Value {
        do throws(DiskError) { return try body() } catch { throw Self(error) }
    }
}
