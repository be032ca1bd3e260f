// Former names, for packages that use the library products.

@available(*, deprecated, renamed: "CompactingStore") public typealias KeptStore = CompactingStore
