// Former names, for packages that use the library products.

@_exported public import FieldSchema
@_exported public import Schedules

@_exported public import struct Domain.EtcdLevel

@available(*, deprecated, renamed: "OneTimeRequest") public typealias Order = OneTimeRequest
@available(*, deprecated, renamed: "OneTimeRequests") public typealias Orders = OneTimeRequests
@available(*, deprecated, renamed: "UndeleteRequest") public typealias UndeleteOrder = UndeleteRequest
@available(*, deprecated, renamed: "RestartRequest") public typealias RestartOrder = RestartRequest
@available(*, deprecated, renamed: "ReleaseRequest") public typealias ReleaseOrder = ReleaseRequest
@available(*, deprecated, renamed: "SnapshotVerification") public typealias SnapshotProof = SnapshotVerification
@available(*, deprecated, renamed: "UndeleteEvent") public typealias UndeleteNews = UndeleteEvent
