// The former name of `Resources`, for packages that use the library products.
@_exported public import Resources
