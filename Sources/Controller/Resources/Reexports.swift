@_exported public import FieldSchema
@_exported public import Schedules
@_exported public import struct Domain.EtcdLevel
