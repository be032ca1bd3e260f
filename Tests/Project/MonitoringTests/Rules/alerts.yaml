# What `promtool test rules` feeds the alerts with, and which come of it. Each cluster is named after its alert and has one
# trouble: nothing else may fire.
rule_files: [../../../../manifests/alerts.yaml]
evaluation_interval: 1m
tests:
# A controller acts.
- interval: 1m
  input_series:
  - {series: "quorate_leader{instance='a'}", values: "0+0x30"}
  - {series: "quorate_leader{instance='b'}", values: "1+0x30"}
  - {series: "quorate_cluster_condition{namespace='shop',cluster='QuorumLost',type='Quorate',status='false'}", values: "1+0x30"}
  - {series: "quorate_cluster_condition{namespace='shop',cluster='QuorumLost',type='Degraded',status='true'}", values: "1+0x30"}
  - {series: "quorate_cluster_condition{namespace='shop',cluster='DataLost',type='DataLost',status='true'}", values: "1+0x30"}
  - {series: "quorate_cluster_condition{namespace='shop',cluster='ClusterMixed',type='ClusterIDMismatch',status='true'}", values: "1+0x30"}
  - {series: "quorate_backup_copy_ready{namespace='shop',cluster='BackupCopyBehind',copy='offsite'}", values: "0+0x30"}
  - {series: "quorate_backup_findings{namespace='shop',cluster='BackupCopyBehind',severity='critical',reason='Behind',condition='BackupCopiesReady'}", values: "1+0x30"}
  - {series: "quorate_backup_findings{namespace='shop',cluster='RolledBack',severity='critical',reason='NotAccepted',condition='RollbackDetected'}", values: "1+0x30"}
  - {series: "quorate_backup_findings{namespace='shop',cluster='BackupRemovalPending',severity='warning',reason='PolicyChanged',condition='BackupRemovalPending'}", values: "1+0x30"}
  - {series: "quorate_backup_findings{namespace='shop',cluster='SpecRefused',severity='warning',reason='SpecRefused',condition='Synced'}", values: "1+0x30"}
  - {series: "quorate_cluster_condition{namespace='shop',cluster='Alarm',type='AlarmsActive',status='true'}", values: "1+0x30"}
  - {series: "quorate_cluster_condition{namespace='shop',cluster='MemberDown',type='Degraded',status='true'}", values: "1+0x30"}
  - {series: "quorate_cluster_condition{namespace='shop',cluster='MemberDown',type='Quorate',status='true'}", values: "1+0x30"}
  - {series: "quorate_cluster_condition{namespace='shop',cluster='Unobserved',type='Available',status='unknown'}", values: "1+0x30"}
  - {series: "quorate_cluster_condition{namespace='shop',cluster='ControllerRefused',type='AuthenticationRequired',status='true'}", values: "1+0x30"}
  - {series: "quorate_cluster_condition{namespace='shop',cluster='CertificateExpiry',type='CertificateExpiry',status='true'}", values: "1+0x30"}
  - {series: "quorate_cluster_condition{namespace='shop',cluster='QuorumAtRisk',type='QuorumAtRisk',status='true'}", values: "1+0x30"}
  - {series: "quorate_cluster_condition{namespace='shop',cluster='SlowLog',type='SlowLog',status='true'}", values: "1+0x30"}
  - {series: "quorate_cluster_condition{namespace='shop',cluster='SlowCommits',type='SlowCommits',status='true'}", values: "1+0x30"}
  - {series: "quorate_cluster_condition{namespace='shop',cluster='SlowNetwork',type='SlowNetwork',status='true'}", values: "1+0x30"}
  - {series: "quorate_cluster_condition{namespace='shop',cluster='LeaderUnstable',type='LeaderUnstable',status='true'}", values: "1+0x30"}
  - {series: "quorate_cluster_condition{namespace='shop',cluster='Overloaded',type='Overloaded',status='true'}", values: "1+0x30"}
  - {series: "quorate_cluster_condition{namespace='shop',cluster='LargeDatabase',type='LargeDatabase',status='true'}", values: "1+0x30"}
  - {series: "quorate_cluster_condition{namespace='shop',cluster='Fragmented',type='Fragmented',status='true'}", values: "1+0x30"}
  - {series: "quorate_cluster_condition{namespace='shop',cluster='DiskFilling',type='DiskFilling',status='true'}", values: "1+0x30"}
  - {series: "quorate_cluster_condition{namespace='shop',cluster='LogGrowing',type='LogGrowing',status='true'}", values: "1+0x30"}
  - {series: "quorate_cluster_condition{namespace='shop',cluster='MemberDiffers',type='MemberDiffers',status='true'}", values: "1+0x30"}
  - {series: "quorate_backup_findings{namespace='shop',cluster='BackupFailed',severity='critical',reason='SnapshotFailed',condition='BackupReady'}", values: "1+0x30"}
  - {series: "quorate_backup_findings{namespace='shop',cluster='BackupDamaged',severity='critical',reason='SnapshotDamaged',condition='BackupVerified'}", values: "1+0x30"}
  - {series: "quorate_backup_findings{namespace='shop',cluster='OldBackupDamaged',severity='warning',reason='OlderSnapshotDamaged'}", values: "1+0x30"}
  - {series: "quorate_backup_findings{namespace='shop',cluster='BackupUnverified',severity='unknown',reason='NotProven',condition='BackupVerified'}", values: "1+0x30"}
  - {series: "quorate_backup_archive_max_lag_seconds{namespace='shop',cluster='ArchiveBehind'}", values: "5+0x30"}
  - {series: "quorate_backup_archive_lag_seconds{namespace='shop',cluster='ArchiveBehind'}", values: "6+60x30"}
  - {series: "quorate_backup_findings{namespace='shop',cluster='ArchiveBehind',severity='unknown',reason='StoreUnavailable',condition='BackupReady'}", values: "1+0x30"}
  - {series: "quorate_backup_archive_max_lag_seconds{namespace='shop',cluster='LagUnknown'}", values: "5+0x30"}
  - {series: "quorate_backup_findings{namespace='shop',cluster='LagUnknown',severity='unknown',reason='ArchiveLagUnknown',condition='BackupReady'}", values: "1+0x30"}
  - {series: "quorate_backup_archive_max_lag_seconds{namespace='shop',cluster='fine'}", values: "5+0x30"}
  - {series: "quorate_backup_archive_lag_seconds{namespace='shop',cluster='fine'}", values: "5+0x30"}
  # A lag that comes and goes does not hide failing snapshots.
  - {series: "quorate_backup_archive_max_lag_seconds{namespace='shop',cluster='BackupFailed'}", values: "5+0x30"}
  - {series: "quorate_backup_archive_lag_seconds{namespace='shop',cluster='BackupFailed'}", values: "0 9 9 0 9 9 0 9 9 0 9 9 0 9 9 0 9 9 0 9 9 0 9 9 0 9 9 0 9 9"}
  # A store that cannot be read.
  - {series: "quorate_backup_findings{namespace='shop',cluster='Unreadable',severity='unknown',reason='StoreUnreadable',condition='BackupReady'}", values: "1+0x30"}
  # The reason changes, and the failure lasts.
  - {series: "quorate_backup_findings{namespace='shop',cluster='Changing',severity='critical',reason='SnapshotFailed',condition='BackupReady'}", values: "1+0x6 stale _x7 1+0x15"}
  - {series: "quorate_backup_findings{namespace='shop',cluster='Changing',severity='unknown',reason='StoreFull',condition='BackupReady'}", values: "_x7 1+0x7 stale"}
  # One trouble brings others about; it alone is told of.
  - {series: "quorate_cluster_quorate{namespace='shop',cluster='QuorumLost'}", values: "0+0x30"}
  - {series: "quorate_member_database_size_bytes{namespace='shop',cluster='QuorumLost'}", values: "20480+0x30"}
  - {series: "quorate_cluster_condition{namespace='shop',cluster='QuorumLost',type='Overloaded',status='true'}", values: "1+0x30"}
  - {series: "quorate_cluster_condition{namespace='shop',cluster='QuorumLost',type='SlowNetwork',status='true'}", values: "1+0x30"}
  - {series: "quorate_backup_findings{namespace='shop',cluster='QuorumLost',severity='critical',reason='SnapshotOverdue',condition='BackupReady'}", values: "1+0x30"}
  - {series: "quorate_cluster_condition{namespace='shop',cluster='ClusterMixed',type='Quorate',status='false'}", values: "1+0x30"}
  - {series: "quorate_cluster_quorate{namespace='shop',cluster='ClusterMixed'}", values: "0+0x30"}
  - {series: "quorate_cluster_condition{namespace='shop',cluster='ClusterMixed',type='Degraded',status='true'}", values: "1+0x30"}
  - {series: "quorate_cluster_condition{namespace='shop',cluster='DataLost',type='Degraded',status='true'}", values: "1+0x30"}
  - {series: "quorate_cluster_condition{namespace='shop',cluster='Alarm',type='LargeDatabase',status='true'}", values: "1+0x30"}
  - {series: "quorate_cluster_condition{namespace='shop',cluster='Alarm',type='Fragmented',status='true'}", values: "1+0x30"}
  - {series: "quorate_cluster_condition{namespace='shop',cluster='LargeDatabase',type='Fragmented',status='true'}", values: "1+0x30"}
  - {series: "quorate_cluster_condition{namespace='shop',cluster='MemberDiffers',type='AlarmsActive',status='true'}", values: "1+0x30"}
  - {series: "quorate_cluster_condition{namespace='shop',cluster='SlowLog',type='SlowCommits',status='true'}", values: "1+0x30"}
  - {series: "quorate_cluster_condition{namespace='shop',cluster='SlowLog',type='LeaderUnstable',status='true'}", values: "1+0x30"}
  - {series: "quorate_cluster_condition{namespace='shop',cluster='ControllerRefused',type='Available',status='unknown'}", values: "1+0x30"}
  - {series: "quorate_cluster_quorate{namespace='shop',cluster='ControllerRefused'}", values: "0+0x30"}
  - {series: "quorate_cluster_quorate{namespace='shop',cluster='Unobserved'}", values: "0+0x30"}
  - {series: "quorate_backup_findings{namespace='shop',cluster='BackupDamaged',severity='critical',reason='DamagedSnapshot',condition='BackupReady'}", values: "1+0x30"}
  # The disk is quick again; elections are counted for a quarter of an hour.
  - {series: "quorate_cluster_condition{namespace='shop',cluster='Over',type='SlowLog',status='true'}", values: "1+0x10 0+0x20"}
  - {series: "quorate_cluster_condition{namespace='shop',cluster='Over',type='LeaderUnstable',status='true'}", values: "1+0x30"}
  # It is being made, and slow; the other has had time enough.
  - {series: "quorate_cluster_condition{namespace='shop',cluster='New',type='Quorate',status='false'}", values: "_x10 1+0x20"}
  - {series: "quorate_cluster_condition{namespace='shop',cluster='New',type='Degraded',status='true'}", values: "_x10 1+0x20"}
  - {series: "quorate_cluster_quorate{namespace='shop',cluster='New'}", values: "_x10 0+0x20"}
  - {series: "quorate_member_database_size_bytes{namespace='shop',cluster='New'}", values: "_x10 0+0x20"}
  - {series: "quorate_cluster_condition{namespace='shop',cluster='NeverMade',type='Quorate',status='false'}", values: "1+0x30"}
  - {series: "quorate_cluster_quorate{namespace='shop',cluster='NeverMade'}", values: "0+0x30"}
  # A long restore, and a new member that takes long to catch up.
  - {series: "quorate_cluster_condition{namespace='shop',cluster='Restoring',type='Quorate',status='false'}", values: "1+0x30"}
  - {series: "quorate_backup_findings{namespace='shop',cluster='Restoring',severity='unknown',reason='ArchiveLagUnknown',condition='BackupReady'}", values: "1+0x30"}
  - {series: "quorate_cluster_quorate{namespace='shop',cluster='Restoring'}", values: "0+0x30"}
  - {series: "quorate_cluster_planned_disruption{namespace='shop',cluster='Restoring'}", values: "1+0x30"}
  - {series: "quorate_cluster_condition{namespace='shop',cluster='Growing',type='Degraded',status='true'}", values: "1+0x30"}
  - {series: "quorate_cluster_planned_disruption{namespace='shop',cluster='Growing'}", values: "1+0x30"}
  - {series: "quorate_cluster_planned_disruption{namespace='shop',cluster='QuorumLost'}", values: "0+0x30"}
  # Nothing else says why requests fail.
  - {series: "grpc_server_handled_total{namespace='shop',cluster='RequestsFail',grpc_service='etcdserverpb.KV',grpc_type='unary',grpc_code='OK'}", values: "0+90x30"}
  - {series: "grpc_server_handled_total{namespace='shop',cluster='RequestsFail',grpc_service='etcdserverpb.KV',grpc_type='unary',grpc_code='Unavailable'}", values: "0+10x30"}
  - {series: "grpc_server_handled_total{namespace='shop',cluster='SlowLog',grpc_service='etcdserverpb.KV',grpc_type='unary',grpc_code='OK'}", values: "0+90x30"}
  - {series: "grpc_server_handled_total{namespace='shop',cluster='SlowLog',grpc_service='etcdserverpb.KV',grpc_type='unary',grpc_code='Unavailable'}", values: "0+10x30"}
  # It wants no backups; and its troubles are over.
  - {series: "quorate_cluster_condition{namespace='shop',cluster='fine',type='BackupReady',status='false'}", values: "1+0x30"}
  - {series: "quorate_cluster_condition{namespace='shop',cluster='fine',type='SlowLog',status='true'}", values: "1+0x10 0+0x20"}
  # Another of the same name.
  - {series: "quorate_cluster_condition{namespace='other',cluster='SlowLog',type='SlowLog',status='true'}", values: "0+0x30"}
  # A standby of the same name suppresses nothing.
  - {series: "quorate_cluster_quorate{namespace='shop',cluster='MemberDown',instance='b'}", values: "1+0x30"}
  - {series: "quorate_cluster_quorate{namespace='shop',cluster='MemberDown',instance='standby'}", values: "0+0x30"}
  # The controller speaks for its members.
  - {series: "quorate_cluster_quorate{namespace='shop',cluster='fine'}", values: "1+0x30"}
  - {series: "etcd_server_has_leader{namespace='shop',cluster='fine',instance='x'}", values: "0+0x30"}
  promql_expr_test:
  - expr: count by (alertname, namespace, cluster) (ALERTS{alertstate='firing'})
    eval_time: 20m
    exp_samples:
    - {labels: "{alertname='EtcdQuorumLost',namespace='shop',cluster='QuorumLost'}", value: 1}
    - {labels: "{alertname='EtcdDataLost',namespace='shop',cluster='DataLost'}", value: 1}
    - {labels: "{alertname='EtcdClusterMixed',namespace='shop',cluster='ClusterMixed'}", value: 1}
    - {labels: "{alertname='EtcdBackupCopyBehind',namespace='shop',cluster='BackupCopyBehind'}", value: 1}
    - {labels: "{alertname='EtcdRolledBack',namespace='shop',cluster='RolledBack'}", value: 1}
    - {labels: "{alertname='EtcdBackupRemovalPending',namespace='shop',cluster='BackupRemovalPending'}", value: 1}
    - {labels: "{alertname='EtcdAlarm',namespace='shop',cluster='Alarm'}", value: 1}
    - {labels: "{alertname='EtcdMemberDown',namespace='shop',cluster='MemberDown'}", value: 1}
    - {labels: "{alertname='EtcdUnobserved',namespace='shop',cluster='Unobserved'}", value: 1}
    - {labels: "{alertname='EtcdControllerRefused',namespace='shop',cluster='ControllerRefused'}", value: 1}
    - {labels: "{alertname='EtcdCertificateExpiry',namespace='shop',cluster='CertificateExpiry'}", value: 1}
    - {labels: "{alertname='EtcdQuorumAtRisk',namespace='shop',cluster='QuorumAtRisk'}", value: 1}
    - {labels: "{alertname='EtcdSlowLog',namespace='shop',cluster='SlowLog'}", value: 1}
    - {labels: "{alertname='EtcdSlowCommits',namespace='shop',cluster='SlowCommits'}", value: 1}
    - {labels: "{alertname='EtcdSlowNetwork',namespace='shop',cluster='SlowNetwork'}", value: 1}
    - {labels: "{alertname='EtcdLeaderUnstable',namespace='shop',cluster='LeaderUnstable'}", value: 1}
    - {labels: "{alertname='EtcdOverloaded',namespace='shop',cluster='Overloaded'}", value: 1}
    - {labels: "{alertname='EtcdLargeDatabase',namespace='shop',cluster='LargeDatabase'}", value: 1}
    - {labels: "{alertname='EtcdFragmented',namespace='shop',cluster='Fragmented'}", value: 1}
    - {labels: "{alertname='EtcdDiskFilling',namespace='shop',cluster='DiskFilling'}", value: 1}
    - {labels: "{alertname='EtcdLogGrowing',namespace='shop',cluster='LogGrowing'}", value: 1}
    - {labels: "{alertname='EtcdMemberDiffers',namespace='shop',cluster='MemberDiffers'}", value: 1}
    - {labels: "{alertname='EtcdBackupFailed',namespace='shop',cluster='BackupFailed'}", value: 1}
    - {labels: "{alertname='EtcdBackupDamaged',namespace='shop',cluster='BackupDamaged'}", value: 1}
    - {labels: "{alertname='EtcdArchiveBehind',namespace='shop',cluster='ArchiveBehind'}", value: 1}
    - {labels: "{alertname='EtcdArchiveBehind',namespace='shop',cluster='LagUnknown'}", value: 1}
    - {labels: "{alertname='EtcdOldBackupDamaged',namespace='shop',cluster='OldBackupDamaged'}", value: 1}
    - {labels: "{alertname='EtcdBackupFailed',namespace='shop',cluster='Unreadable'}", value: 1}
    - {labels: "{alertname='EtcdBackupFailed',namespace='shop',cluster='Changing'}", value: 1}
    - {labels: "{alertname='EtcdBackupUnverified',namespace='shop',cluster='BackupUnverified'}", value: 1}
    - {labels: "{alertname='EtcdSpecRefused',namespace='shop',cluster='SpecRefused'}", value: 1}
    - {labels: "{alertname='EtcdQuorumLost',namespace='shop',cluster='NeverMade'}", value: 1}
    - {labels: "{alertname='EtcdRequestsFail',namespace='shop',cluster='RequestsFail'}", value: 1}
# None acts: members speak for themselves.
- interval: 1m
  input_series:
  - {series: "quorate_leader{instance='a'}", values: "0+0x40"}
  - {series: "etcd_server_has_leader{namespace='shop',cluster='QuorumLost',instance='x'}", values: "0+0x40"}
  - {series: "etcd_server_has_leader{namespace='shop',cluster='fine',instance='x'}", values: "1+0x40"}
  - {series: "etcd_disk_wal_fsync_duration_seconds_bucket{namespace='shop',cluster='SlowLog',instance='x',le='0.512'}", values: "0+0x40"}
  - {series: "etcd_disk_wal_fsync_duration_seconds_bucket{namespace='shop',cluster='SlowLog',instance='x',le='1.024'}", values: "0+60x40"}
  - {series: "etcd_disk_wal_fsync_duration_seconds_bucket{namespace='shop',cluster='SlowLog',instance='x',le='+Inf'}", values: "0+60x40"}
  - {series: "etcd_disk_backend_commit_duration_seconds_bucket{namespace='shop',cluster='SlowCommits',instance='x',le='0.256'}", values: "0+0x40"}
  - {series: "etcd_disk_backend_commit_duration_seconds_bucket{namespace='shop',cluster='SlowCommits',instance='x',le='0.512'}", values: "0+60x40"}
  - {series: "etcd_disk_backend_commit_duration_seconds_bucket{namespace='shop',cluster='SlowCommits',instance='x',le='+Inf'}", values: "0+60x40"}
  - {series: "etcd_network_peer_round_trip_time_seconds_bucket{namespace='shop',cluster='SlowNetwork',instance='x',To='8e9e05c52164694d',le='0.2048'}", values: "0+0x40"}
  - {series: "etcd_network_peer_round_trip_time_seconds_bucket{namespace='shop',cluster='SlowNetwork',instance='x',To='8e9e05c52164694d',le='0.4096'}", values: "0+60x40"}
  - {series: "etcd_network_peer_round_trip_time_seconds_bucket{namespace='shop',cluster='SlowNetwork',instance='x',To='8e9e05c52164694d',le='+Inf'}", values: "0+60x40"}
  - {series: "etcd_disk_wal_fsync_duration_seconds_bucket{namespace='shop',cluster='fine',instance='x',le='0.001'}", values: "0+60x40"}
  - {series: "etcd_disk_wal_fsync_duration_seconds_bucket{namespace='shop',cluster='fine',instance='x',le='+Inf'}", values: "0+60x40"}
  - {series: "etcd_server_leader_changes_seen_total{namespace='shop',cluster='LeaderUnstable',instance='x'}", values: "1+1x40"}
  - {series: "etcd_server_leader_changes_seen_total{namespace='shop',cluster='fine',instance='x'}", values: "1+0x40"}
  - {series: "etcd_server_proposals_failed_total{namespace='shop',cluster='Overloaded',instance='x'}", values: "0+600x40"}
  - {series: "etcd_mvcc_db_total_size_in_bytes{namespace='shop',cluster='LargeDatabase',instance='x'}", values: "2100000000+0x40"}
  - {series: "etcd_server_quota_backend_bytes{namespace='shop',cluster='LargeDatabase',instance='x'}", values: "2147483648+0x40"}
  - {series: "etcd_mvcc_db_total_size_in_bytes{namespace='shop',cluster='fine',instance='x'}", values: "20000000+0x40"}
  - {series: "etcd_server_quota_backend_bytes{namespace='shop',cluster='fine',instance='x'}", values: "2147483648+0x40"}
  - {series: "up{namespace='shop',cluster='MemberDown',instance='x'}", values: "1+0x5 0+0x35"}
  - {series: "etcd_server_has_leader{namespace='shop',cluster='MemberDown',instance='x'}", values: "1+0x5 stale"}
  - {series: "etcd_server_has_leader{namespace='shop',cluster='MemberDown',instance='y'}", values: "1+0x40"}
  - {series: "up{namespace='shop',cluster='MemberDown',instance='a web server'}", values: "0+0x40"}
  - {series: "etcd_mvcc_db_total_size_in_bytes{namespace='shop',cluster='Growing',instance='x'}", values: "0+50000000x40"}
  - {series: "etcd_server_quota_backend_bytes{namespace='shop',cluster='Growing',instance='x'}", values: "2147483648+0x40"}
  # What a slow disk brings about.
  - {series: "etcd_disk_backend_commit_duration_seconds_bucket{namespace='shop',cluster='SlowLog',instance='x',le='0.512'}", values: "0+0x40"}
  - {series: "etcd_disk_backend_commit_duration_seconds_bucket{namespace='shop',cluster='SlowLog',instance='x',le='1.024'}", values: "0+60x40"}
  - {series: "etcd_disk_backend_commit_duration_seconds_bucket{namespace='shop',cluster='SlowLog',instance='x',le='+Inf'}", values: "0+60x40"}
  - {series: "etcd_server_leader_changes_seen_total{namespace='shop',cluster='SlowLog',instance='x'}", values: "1+1x40"}
  # No member answers any more.
  - {series: "etcd_server_has_leader{namespace='shop',cluster='Silent',instance='x'}", values: "1+0x5 stale"}
  # Not of ours: etcd's own alerts are for it.
  - {series: "etcd_server_has_leader{instance='y'}", values: "0+0x40"}
  promql_expr_test:
  - expr: count by (alertname, namespace, cluster) (ALERTS{alertstate='firing'})
    eval_time: 35m
    exp_samples:
    - {labels: "{alertname='QuorateNotActing'}", value: 1}
    - {labels: "{alertname='EtcdQuorumLost',namespace='shop',cluster='Silent'}", value: 1}
    - {labels: "{alertname='EtcdQuorumLost',namespace='shop',cluster='QuorumLost'}", value: 1}
    - {labels: "{alertname='EtcdSlowLog',namespace='shop',cluster='SlowLog'}", value: 1}
    - {labels: "{alertname='EtcdSlowCommits',namespace='shop',cluster='SlowCommits'}", value: 1}
    - {labels: "{alertname='EtcdSlowNetwork',namespace='shop',cluster='SlowNetwork'}", value: 1}
    - {labels: "{alertname='EtcdLeaderUnstable',namespace='shop',cluster='LeaderUnstable'}", value: 1}
    - {labels: "{alertname='EtcdOverloaded',namespace='shop',cluster='Overloaded'}", value: 1}
    - {labels: "{alertname='EtcdLargeDatabase',namespace='shop',cluster='LargeDatabase'}", value: 1}
    - {labels: "{alertname='EtcdLargeDatabase',namespace='shop',cluster='Growing'}", value: 1}
    - {labels: "{alertname='EtcdMemberDown',namespace='shop',cluster='MemberDown'}", value: 1}
  # What people read.
  alert_rule_test:
  - alertname: EtcdSlowLog
    eval_time: 35m
    exp_alerts:
    - exp_labels: {severity: warning, source: members, namespace: shop, cluster: SlowLog, instance: x}
      exp_annotations:
        summary: "shop/SlowLog: WAL fsync takes 1.019s on x."
        description: "Start a controller: it reports which member is the cause, and the fix."
        runbook_url: "docs/guides/troubleshooting.md#slowlog"
# Series vanish while another controller keeps running.
- interval: 1m
  input_series:
  - {series: "quorate_leader{instance='b'}", values: "1+0x120"}
  - {series: "quorate_cluster_monitored{namespace='shop',cluster='dead',uid='1',instance='a'}", values: "1+0x5 stale"}
  - {series: "etcd_server_has_leader{namespace='shop',cluster='dead',instance='x'}", values: "0+0x120"}
  # Another site has a cluster of the same name.
  - {series: "quorate_cluster_monitored{namespace='shop',cluster='site',uid='2',instance='a'}", values: "1+0x5 stale"}
  - {series: "quorate_cluster_monitored{namespace='shop',cluster='site',uid='3',instance='b'}", values: "1+0x120"}
  # The controller runs, but has lost its state.
  - {series: "quorate_cluster_monitored{namespace='shop',cluster='forgotten',uid='4',instance='b'}", values: "1+0x5 stale"}
  # It has lost its state, and created the cluster again.
  - {series: "quorate_cluster_monitored{namespace='shop',cluster='recreated',uid='5',instance='b'}", values: "1+0x5 stale"}
  - {series: "quorate_cluster_monitored{namespace='shop',cluster='recreated',uid='6',instance='b'}", values: "_x7 1+0x113"}
  # A change of leader.
  - {series: "quorate_cluster_monitored{namespace='shop',cluster='moved',uid='7',instance='a'}", values: "1+0x5 stale"}
  - {series: "quorate_cluster_monitored{namespace='shop',cluster='moved',uid='7',instance='b'}", values: "_x8 1+0x112"}
  # Deleted, with its members, after a change of leader.
  - {series: "quorate_cluster_monitored{namespace='shop',cluster='deleted',uid='8',instance='a'}", values: "1+0x5 stale"}
  - {series: "quorate_cluster_monitored{namespace='shop',cluster='deleted',uid='8',instance='b'}", values: "_x6 1 0+0x60 stale"}
  - {series: "etcd_server_has_leader{namespace='shop',cluster='deleted',instance='x'}", values: "1+0x5 stale"}
  promql_expr_test:
  - expr: count by (alertname, namespace, cluster) (max_over_time(ALERTS{alertstate='firing'}[2h]))
    eval_time: 120m
    exp_samples:
    - {labels: "{alertname='QuorateClusterAbsent',namespace='shop',cluster='dead'}", value: 1}
    - {labels: "{alertname='EtcdQuorumLost',namespace='shop',cluster='dead'}", value: 1}
    - {labels: "{alertname='QuorateClusterAbsent',namespace='shop',cluster='site'}", value: 1}
    - {labels: "{alertname='QuorateClusterAbsent',namespace='shop',cluster='forgotten'}", value: 1}
- interval: 1m
  input_series:
  - {series: "quorate_cluster_monitored{namespace='shop',cluster='dead',uid='1',instance='10.0.0.1:7303'}", values: "1+0x5 stale"}
  alert_rule_test:
  - alertname: QuorateClusterAbsent
    eval_time: 15m
    exp_alerts:
    - exp_labels: {severity: critical, namespace: shop, cluster: dead, uid: "1"}
      exp_annotations:
        summary: "shop/dead: No controller reports on the cluster any more, so its backups and repairs may have stopped."
        description: "Start or recover its controller, and check that Prometheus reaches it. It was at 10.0.0.1:7303. More: quorate describe dead -n shop"
        runbook_url: "docs/emergency/lost-controller.md"
# A scheduled drill fails.
- interval: 1m
  input_series:
  - {series: "quorate_leader{instance='a'}", values: "1+0x5"}
  - {series: "quorate_drill_failed{namespace='shop',cluster='DrillFailed',drill='weekly'}", values: "0 1+0x4"}
  - {series: "quorate_drill_failed{namespace='shop',cluster='fine',drill='weekly'}", values: "1 0+0x4"}
  promql_expr_test:
  - expr: count by (alertname, namespace, cluster) (ALERTS{alertstate='firing'})
    eval_time: 5m
    exp_samples:
    - {labels: "{alertname='EtcdDrillFailed',namespace='shop',cluster='DrillFailed'}", value: 1}
# A restore is stuck without members, and so without their sizes. The other cluster was deleted, and is being made again.
- interval: 1m
  input_series:
  - {series: "quorate_leader{instance='a'}", values: "1+0x30"}
  - {series: "quorate_cluster_quorate{namespace='shop',cluster='stuck'}", values: "1+0x4 0+0x25"}
  - {series: "quorate_cluster_condition{namespace='shop',cluster='stuck',type='Quorate',status='false'}", values: "0+0x4 1+0x25"}
  - {series: "quorate_cluster_planned_disruption{namespace='shop',cluster='stuck'}", values: "0+0x4 1 1 0+0x23"}
  - {series: "quorate_cluster_monitored{namespace='shop',cluster='stuck',uid='a'}", values: "1+0x30"}
  - {series: "quorate_cluster_quorate{namespace='shop',cluster='again'}", values: "1+0x4 0+0x5 1+0x19"}
  - {series: "quorate_cluster_condition{namespace='shop',cluster='again',type='Quorate',status='false'}", values: "0+0x4 1+0x5 0+0x19"}
  - {series: "quorate_cluster_monitored{namespace='shop',cluster='again',uid='b'}", values: "1+0x4 0+0x25"}
  - {series: "quorate_cluster_monitored{namespace='shop',cluster='again',uid='c'}", values: "_x5 1+0x25"}
  promql_expr_test:
  - expr: count by (alertname, namespace, cluster) (ALERTS{alertstate='firing'})
    eval_time: 8m
    exp_samples:
    - {labels: "{alertname='EtcdQuorumLost',namespace='shop',cluster='stuck'}", value: 1}
  # It fires without a break from then on.
  - expr: sum by (cluster) (count_over_time(ALERTS{alertstate='firing'}[30m]))
    eval_time: 30m
    exp_samples:
    - {labels: "{cluster='stuck'}", value: 23}
# Findings, with and without an alert of their own.
- interval: 1m
  input_series:
  - {series: "quorate_leader{instance='a'}", values: "1+0x20"}
  - {series: "quorate_backup_findings{namespace='shop',cluster='keys',severity='critical',reason='NotBackedUp',condition='EncryptionKeysAtRisk'}", values: "1+0x20"}
  - {series: "quorate_backup_findings{namespace='shop',cluster='pin',severity='warning',reason='RetentionPaused'}", values: "1+0x20"}
  - {series: "quorate_backup_findings{namespace='shop',cluster='fine',severity='info',reason='RetentionPaused'}", values: "1+0x20"}
  - {series: "quorate_backup_findings{namespace='shop',cluster='other',severity='critical',reason='NoSnapshot',condition='BackupReady'}", values: "1+0x20"}
  promql_expr_test:
  - expr: count by (alertname, namespace, cluster) (ALERTS{alertstate='firing'})
    eval_time: 20m
    exp_samples:
    - {labels: "{alertname='EtcdBackupFinding',namespace='shop',cluster='keys'}", value: 1}
    - {labels: "{alertname='EtcdBackupFinding',namespace='shop',cluster='pin'}", value: 1}
    - {labels: "{alertname='EtcdBackupFailed',namespace='shop',cluster='other'}", value: 1}
