internal import Glibc
package import Platform

/// The system's words for an error number.
func systemError(_ code: Int32) -> String {
    unsafe strerror(code).map { unsafe String(cString: $0) } ?? "error \(code)"
}

extension RuntimeError: DiskFailure {
    package init(_ error: DiskError) {
        self.init(.disk, error.description)
    }
}
