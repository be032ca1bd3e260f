// Its errors, findings and progress reports are part of this module's API.
@_exported public import EtcdFiles
