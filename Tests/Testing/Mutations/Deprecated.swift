// Former names, for packages that use the library products.

extension MutationTally {
    @available(*, deprecated, renamed: "timeout")
    public static var patience: Duration { Self.timeout }
}
