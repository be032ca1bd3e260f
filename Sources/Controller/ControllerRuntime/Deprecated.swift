// Former names, for packages that use the library products.

@_exported public import struct Platform.Backoff

@available(*, deprecated, renamed: "CompactingStore") public typealias KeptStore = CompactingStore
