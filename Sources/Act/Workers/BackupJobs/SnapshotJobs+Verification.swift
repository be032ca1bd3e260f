package import Backups
package import ClusterState
internal import ObjectRecovery
internal import Platform
internal import Recovery
package import Resources
internal import Runtimes
internal import StateStore
internal import WALArchive

extension SnapshotJobs {
    /// Verifies a snapshot, and the part of the WAL archive that is replayed onto it, on a thread of the lowest priority.
    /// - Parameters:
    ///   - copy: The name of the copy to read; nil for the first store.
    ///   - agreed: Hashes that the members of the snapshot's timeline have agreed on, oldest first. They stand in for those that
    ///     large members are not asked for.
    package func verify(
        _ manifest: SnapshotManifest, _ level: VerificationSpec.Level, inCopy copy: String?, of cluster: EtcdCluster,
        agreed: [MemberHash], _ report: @escaping ActionProgress.Report
    ) async throws -> SnapshotVerification {
        let places = try ClusterPaths(cluster).reading(copy: copy)
        let path = try SnapshotLocation.parse(manifest.uri).path
        let disk = self.stores.backupDisk(for: places, job: IOJob(.background), progress: ActionProgress.decoding(report))
        let (clock, directory) = (self.stores.clock, places.cluster.dataDirectory)
        // Retention may remove other snapshots meanwhile, which this listing allows for.
        let listing: Result<SnapshotListing, any Error>
        do { listing = .success(try await self.stores.store(places.backups).list()) } catch { listing = .failure(error) }
        let snapshots = (try? listing.get().snapshots) ?? []
        // The segments are read even so: the replica read their pieces, and did that earlier.
        let replica = copy == nil ? self.replica.progress : nil
        let walLevel = replica?.hasVerifiedWAL(after: manifest, at: clock.now()) == true ? .checksum : level
        let hash = walLevel == .restore ? await self.hash(after: manifest, among: snapshots, of: cluster, agreed) : nil
        return try await blocking {
            giveWay()
            if places.backups.isInBucket {
                (try? self.stores.buckets?.files(of: places.backups) as? PiecedFiles)?.forgetPieces()
            }

            let progress = ActionProgress.progress(report)
            var proof = SnapshotVerification(manifest, .checked, at: clock.now())
            do throws(RecoveryError) {
                try Self.checkManifest(manifest, at: path, disk)
                switch level {
                case .checksum: try SnapshotTrial.check(manifest, at: path, disk: disk, progress: progress)
                case .restore:
                    let restored = try Self.tryRestore(
                        manifest.comparable(with: agreed), path, in: directory, disk, clock, progress)
                    proof.result = restored.isCompared ? .compared : .restored
                    proof.restoreMilliseconds = Int64(restored.duration / .milliseconds(1))
                }
            } catch  where error.code == .needsIdentity && places.identity == nil {
                proof.result = .bytesChecked
            } catch {
                proof.result = error.code == .damaged ? .damaged : .unknown
                proof.message = error.description
            }
            if proof.result.isGood {
                Self.checkArchive(after: manifest, in: listing, expecting: hash, walLevel, places, disk, progress, &proof)
            }
            proof.time = clock.now()
            self.record(proof, after: cluster.status.backup[verificationOf: copy], isCopy: copy != nil, places)
            return proof
        }
    }

    /// The cluster's HashKV at the end of the archive after a snapshot: recorded with the next snapshot, or requested now.
    /// Failing that, the last agreed hash within that part of the archive.
    private func hash(
        after snapshot: SnapshotManifest, among all: [SnapshotManifest], of cluster: EtcdCluster, _ agreed: [MemberHash]
    ) async -> MemberHash? {
        guard snapshot.labels.externalClusterID != nil else { return nil }
        let timeline = snapshot.labels.clusterID
        func lastAgreed(through end: UInt64) -> MemberHash? {
            agreed.last { snapshot.lastEntry < $0.revision && $0.revision <= end }
        }
        if let next = all.first(where: { $0.labels.clusterID == timeline && $0.lastEntry > snapshot.lastEntry }) {
            return next.labels.memberHash ?? lastAgreed(through: next.lastEntry)
        }
        guard let archive = await self.stores.archives.observation(of: cluster.storeKey), archive.clusterID == timeline,
            archive.timelineEnd == nil, archive.failure == nil,
            let member = cluster.status.members.first(where: { $0.state == .ready && !$0.hasDifferentData })
        else { return nil }
        let end = archive.position.index
        return await self.members.memberHash(at: Int64(clamping: end), member.endpoint, of: cluster) ?? lastAgreed(through: end)
    }

    /// Leaves the result in the store for `quorate check` and the next writer. If that fails, the last one there only
    /// grows older. Blocks.
    private func record(
        _ proof: SnapshotVerification, after earlier: VerificationStatus?, isCopy: Bool, _ places: ClusterPaths
    ) {
        guard proof.result != .unknown, let files = try? self.stores.files(of: places.backups) else { return }
        // An intact snapshot does not make up for a damaged one that is newer.
        var known = VerificationStatus()
        known.proofs = (earlier?.proofs ?? []).filter { $0.snapshot != proof.snapshot } + [proof]
        let damage = known.damage(isCopy: isCopy)?.message ?? proof.damagedSegments.first.map { "\($0.path): \($0.message)" }
        let writer = places.snapshotOwner.boundWriter
        var record = VerificationRecord(snapshot: proof.snapshot, time: proof.time, damage: damage)
        record.results = known.document
        record.writer = VerificationRecord.id(of: writer)
        try? record.write(of: writer.cluster, to: FencedFiles(files: files, writer: writer, isClaimRequired: true))
    }

    /// Reads a manifest again. A listing does that only if its size or tag has changed, but a restore cannot date the snapshot
    /// without it.
    private static func checkManifest(_ manifest: SnapshotManifest, at path: String, _ disk: any Disk) throws(RecoveryError) {
        guard manifest.hasManifest else { return }
        let stored: SnapshotManifest?
        do { stored = try SnapshotManifest.beside(path, disk: disk) } catch { throw RecoveryError(error) }
        // A snapshot that is gone altogether is not damaged.
        guard stored == nil, (try? disk.stat(path)) != nil else { return }
        throw RecoveryError(.damaged, path, "its manifest is missing or damaged")
    }

    /// Reads the archive in the backup store from a sound snapshot to the next one, and at level `Restore` replays it.
    private static func checkArchive(
        after manifest: SnapshotManifest, in listing: Result<SnapshotListing, any Error>, expecting hash: MemberHash?,
        _ level: VerificationSpec.Level,
        _ places: ClusterPaths, _ disk: any Disk, _ progress: ProgressReport?, _ proof: inout SnapshotVerification
    ) {
        do {
            guard try !ArchiveRoot(places.archives, disk: disk).locationsWithBranches().isEmpty else { return }
            let store = try listing.get().snapshots
            let later = store.filter { $0.labels.clusterID == manifest.labels.clusterID && $0.name != manifest.name }
            var source = places.backupSource([manifest] + later, current: nil)
            source.archiveRoots = [places.archives]
            let scratch =
                level == .restore && proof.result != .bytesChecked
                ? try UndeleteScratch(in: places.cluster.dataDirectory, disk, named: ".proof-") : nil
            defer { scratch?.remove() }
            let (damaged, replay, missingIdentity) = try StoreVerification.checkArchive(
                after: manifest, in: source, scratch: scratch.map { "\($0.path)/data" }, expecting: hash, disk: disk,
                progress: progress)
            proof.replayedRevision = replay?.revision
            proof.damagedSegments = damaged.prefix(8).map(DamagedSegment.init)
            guard let missingIdentity else { return }
            guard places.identity == nil else { throw missingIdentity }
            proof.result = .bytesChecked
        } catch {
            proof.result = .unknown
            proof.message = "the snapshot is intact, but its WAL archive could not be verified: \(error)"
        }
    }

    /// Restores into a directory beside the members' data, which goes afterwards.
    private static func tryRestore(
        _ manifest: SnapshotManifest, _ path: String, in directory: String, _ disk: any Disk, _ clock: any WallClock,
        _ progress: ProgressReport?
    ) throws(RecoveryError) -> SnapshotTrial.Restored {
        let need = (manifest.stored == nil ? 2 : 3) * manifest.sizeBytes
        if let shortage = FreeSpaceReserve.standard.shortage(writing: need, at: directory) {
            throw RecoveryError(.disk, directory, "verification needs more space here: \(shortage)")
        }
        let scratch: UndeleteScratch
        do throws(DiskError) {
            scratch = try UndeleteScratch(in: directory, disk, named: ".proof-")
        } catch {
            throw RecoveryError(error)
        }
        defer { scratch.remove() }
        return try SnapshotTrial.restore(manifest, at: path, to: "\(scratch.path)/data", disk: disk, progress: progress) {
            clock.uptime()
        }
    }
}

extension SnapshotManifest {
    /// The same manifest with a hash that its keys must have, if it lacks one. That of the first compaction after a snapshot
    /// normally fits, because Kubernetes compacts to a revision that is five minutes old.
    fileprivate func comparable(with agreed: [MemberHash]) -> SnapshotManifest {
        var manifest = self
        manifest.labels.memberHash =
            self.labels.memberHash
            ?? agreed.last { $0.compactRevision == self.contents.compactRevision && $0.revision <= self.contents.reached }
        return manifest
    }
}

extension DamagedSegment {
    fileprivate init(_ segment: SegmentSummary) {
        self.init(
            path: segment.path, lastEntry: Int64(clamping: segment.last),
            message: segment.damage?.reason ?? "its timestamps are damaged or missing")
        self.lostThrough = segment.damage.map { Int64(clamping: $0.lostThrough ?? segment.last + 1) }
        self.lastTime = segment.times?.upperBound
    }
}
