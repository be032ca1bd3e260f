@_exported public import struct Platform.Backoff
