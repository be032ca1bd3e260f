/// The controller's own finalizer. It holds a deleted cluster or machine until its members are stopped.
public let membersFinalizer = "quorate.dev/members"
