// The former name of `ControllerRuntime`, for packages that use the library products.
@_exported public import ControllerRuntime
