@_exported public import ClusterModel
@_exported public import Detectors
@_exported public import PlanningCore
