package import Platform
package import Resources

extension EtcdDrill {
    /// What the controller runs a drill on.
    package enum Target: String {
        case copy = "Copy"
        case live = "Live"
    }

    private static let requestAnnotation = "requests.quorate.dev/run"

    private static let expiryAnnotation = "requests.quorate.dev/run-before"

    /// When a request for a live drill expires. It is absolute, so an object that is restored from a backup does not run again.
    package var requestExpiry: Timestamp? {
        get { self.metadata.annotations[Self.expiryAnnotation].flatMap { Timestamp(rfc3339: $0) } }
        set { self.metadata.annotations[Self.expiryAnnotation] = newValue?.description }
    }

    /// Asks the controller to run a drill that has no schedule, once.
    package var requestedTarget: Target? {
        get { self.metadata.annotations[Self.requestAnnotation].flatMap { Target(rawValue: $0) } }
        set { self.metadata.annotations[Self.requestAnnotation] = newValue?.rawValue }
    }
}
