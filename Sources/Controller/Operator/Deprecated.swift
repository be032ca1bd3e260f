// Keeps packages compiling that use the library products by their former names.
@_exported public import ClusterState
@_exported public import Planning
@_exported public import WALArchive
