public import Domain
public import Platform

// Former names, for packages that use the library products.

@available(*, deprecated, renamed: "RuntimeConfiguration") public typealias ClusterPlace = RuntimeConfiguration
@available(*, deprecated, renamed: "MemberLocation") public typealias MemberPlace = MemberLocation
@available(*, deprecated, renamed: "PodConfiguration") public typealias PodPlace = PodConfiguration
@available(*, deprecated, renamed: "DataRequest") public typealias DataWish = DataRequest
@available(*, deprecated, renamed: "VolumeObservation") public typealias VolumeSight = VolumeObservation
@available(*, deprecated, renamed: "ListenAddresses") public typealias MemberDoors = ListenAddresses

extension MemberProcess {
    @available(*, deprecated, renamed: "lastOutput")
    public var lastWords: String? {
        get { self.lastOutput }
        set { self.lastOutput = newValue }
    }

    @available(*, deprecated, renamed: "isUnreachable")
    public var isUnseen: Bool {
        get { self.isUnreachable }
        set { self.isUnreachable = newValue }
    }

    @available(*, deprecated, renamed: "init(place:pid:startedAt:data:lastOutput:tuning:engine:origin:security:certificates:)")
    public init(
        place: MemberLocation, pid: Int32?, startedAt: Timestamp?, data: DataState, lastWords: String?,
        tuning: MemberTuning? = nil, engine: EngineType? = nil, origin: RestoredData? = nil, security: MemberSecurity? = nil,
        certificates: MemberCertificates.Mark? = nil
    ) {
        self.init(
            place: place, pid: pid, startedAt: startedAt, data: data, lastOutput: lastWords, tuning: tuning, engine: engine,
            origin: origin, security: security, certificates: certificates)
    }
}
