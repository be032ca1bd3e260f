// Former names, for packages that use the library products.

@available(*, deprecated, renamed: "BackupLocation") public typealias BackupPlace = BackupLocation
@available(*, deprecated, renamed: "S3Location") public typealias S3Place = S3Location
