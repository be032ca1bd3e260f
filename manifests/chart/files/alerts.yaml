# Alerts for Prometheus; docs/metrics.md says how to use them, docs/troubles.md what to do when one comes.
# Made by `UPDATE=1 swift test --filter ManifestFileTests`.
groups:
- name: quorate
  rules:
  - alert: QuorateNotActing
    expr: absent(quorate_leader == 1)
    for: 5m
    labels:
      severity: warning
    annotations:
      summary: "No controller acts: nobody replaces members or takes snapshots."
      description: Start one, or see in its log why it does not lead. Members go on without it.
      runbook_url: "docs/troubles.md#notacting"
  - alert: EtcdQuorumLost
    expr: "max by (namespace, cluster) (quorate_cluster_condition{type='Quorate',status='false'}) == 1 and on (namespace, cluster) (quorate_member_database_size_bytes > 0 or quorate_cluster_quorate offset 15m == 0) unless on (namespace, cluster) (quorate_cluster_condition{type=~'ClusterIDMismatch',status='true'} == 1)"
    for: 1m
    labels:
      severity: critical
    annotations:
      summary: "{{ $labels.namespace }}/{{ $labels.cluster }}: No majority of the members answers: nothing can be written."
      description: "Bring the missing members' machines back, or restore the cluster. More: quorate describe {{ $labels.cluster }} -n {{ $labels.namespace }}"
      runbook_url: "docs/troubles.md#quorate"
  - alert: EtcdDataLost
    expr: "max by (namespace, cluster) (quorate_cluster_condition{type='DataLost',status='true'}) == 1 unless on (namespace, cluster) (quorate_cluster_quorate == 0)"
    for: 1m
    labels:
      severity: critical
    annotations:
      summary: "{{ $labels.namespace }}/{{ $labels.cluster }}: A member's data directory is gone."
      description: "Stop no member. Save what they still serve with a snapshot. More: quorate describe {{ $labels.cluster }} -n {{ $labels.namespace }}"
      runbook_url: "docs/troubles.md#datalost"
  - alert: EtcdClusterMixed
    expr: "max by (namespace, cluster) (quorate_cluster_condition{type='ClusterIDMismatch',status='true'}) == 1"
    for: 1m
    labels:
      severity: critical
    annotations:
      summary: "{{ $labels.namespace }}/{{ $labels.cluster }}: Members of another cluster answer at its addresses."
      description: "Stop writing until it is clear whose members these are. More: quorate describe {{ $labels.cluster }} -n {{ $labels.namespace }}"
      runbook_url: "docs/troubles.md#clusteridmismatch"
  - alert: EtcdAlarm
    expr: "max by (namespace, cluster) (quorate_cluster_condition{type='AlarmsActive',status='true'}) == 1 unless on (namespace, cluster) (quorate_cluster_condition{type=~'MemberDiffers',status='true'} == 1)"
    for: 1m
    labels:
      severity: critical
    annotations:
      summary: "{{ $labels.namespace }}/{{ $labels.cluster }}: A member raised an alarm: its database is full, or its data is not that of the others."
      description: "Raise the quota if the controller cannot make room; replace a member that is corrupt. More: quorate describe {{ $labels.cluster }} -n {{ $labels.namespace }}"
      runbook_url: "docs/troubles.md#alarmsactive"
  - alert: EtcdMemberDown
    expr: "max by (namespace, cluster) (quorate_cluster_condition{type='Degraded',status='true'}) == 1 unless on (namespace, cluster) (quorate_cluster_quorate == 0) unless on (namespace, cluster) (quorate_cluster_condition{type=~'DataLost|ClusterIDMismatch|AuthenticationRequired',status='true'} == 1) unless on (namespace, cluster) (max by (namespace, cluster) (quorate_cluster_condition{type='Available',status='unknown'}) == 1)"
    for: 10m
    labels:
      severity: warning
    annotations:
      summary: "{{ $labels.namespace }}/{{ $labels.cluster }}: Fewer members are ready than the spec asks for: the next loss may stop the cluster."
      description: "See what keeps the controller from replacing the member. More: quorate describe {{ $labels.cluster }} -n {{ $labels.namespace }}"
      runbook_url: "docs/troubles.md#degraded"
  - alert: EtcdUnobserved
    expr: "max by (namespace, cluster) (quorate_cluster_condition{type='Available',status='unknown'}) == 1 unless on (namespace, cluster) (quorate_cluster_condition{type=~'AuthenticationRequired',status='true'} == 1)"
    for: 10m
    labels:
      severity: warning
    annotations:
      summary: "{{ $labels.namespace }}/{{ $labels.cluster }}: The controller cannot see the members, and changes nothing."
      description: "Let the controller reach the members' machines and addresses again. More: quorate describe {{ $labels.cluster }} -n {{ $labels.namespace }}"
      runbook_url: "docs/troubles.md#available"
  - alert: EtcdControllerRefused
    expr: "max by (namespace, cluster) (quorate_cluster_condition{type='AuthenticationRequired',status='true'}) == 1"
    for: 5m
    labels:
      severity: warning
    annotations:
      summary: "{{ $labels.namespace }}/{{ $labels.cluster }}: The members refuse the controller: it takes no snapshots and changes no members."
      description: "Give the controller the password of etcd's root. More: quorate describe {{ $labels.cluster }} -n {{ $labels.namespace }}"
      runbook_url: "docs/troubles.md#authenticationrequired"
  - alert: EtcdCertificateExpiry
    expr: "max by (namespace, cluster) (quorate_cluster_condition{type='CertificateExpiry',status='true'}) == 1"
    for: 5m
    labels:
      severity: warning
    annotations:
      summary: "{{ $labels.namespace }}/{{ $labels.cluster }}: A certificate expires soon, or has expired."
      description: "Put a new one into the file that the condition names, or see what keeps the controller from issuing one. More: quorate describe {{ $labels.cluster }} -n {{ $labels.namespace }}"
      runbook_url: "docs/troubles.md#certificateexpiry"
  - alert: EtcdSlowLog
    expr: "max by (namespace, cluster) (quorate_cluster_condition{type='SlowLog',status='true'}) == 1"
    labels:
      severity: warning
    annotations:
      summary: "{{ $labels.namespace }}/{{ $labels.cluster }}: A member's disk takes long to make its log durable, and every write waits for that."
      description: "Give members disks of their own, best SSDs, and look for what else writes to the disk of the member that is named. More: quorate describe {{ $labels.cluster }} -n {{ $labels.namespace }}"
      runbook_url: "docs/troubles.md#slowlog"
  - alert: EtcdSlowCommits
    expr: "max by (namespace, cluster) (quorate_cluster_condition{type='SlowCommits',status='true'}) == 1 unless on (namespace, cluster) (max_over_time(quorate_cluster_condition{type=~'SlowLog',status='true'}[15m]) == 1)"
    for: 5m
    labels:
      severity: warning
    annotations:
      summary: "{{ $labels.namespace }}/{{ $labels.cluster }}: A member's disk takes long to commit the database."
      description: "Look for what else uses the disk of the member that is named; smaller transactions and values help as well. More: quorate describe {{ $labels.cluster }} -n {{ $labels.namespace }}"
      runbook_url: "docs/troubles.md#slowcommits"
  - alert: EtcdSlowNetwork
    expr: "max by (namespace, cluster) (quorate_cluster_condition{type='SlowNetwork',status='true'}) == 1 unless on (namespace, cluster) (quorate_cluster_quorate == 0)"
    for: 5m
    labels:
      severity: warning
    annotations:
      summary: "{{ $labels.namespace }}/{{ $labels.cluster }}: Messages between members take long, and every write waits for a majority of them."
      description: "Look for lost packets and full links between the members that are named; members that are far apart need a longer heartbeat interval and election timeout. More: quorate describe {{ $labels.cluster }} -n {{ $labels.namespace }}"
      runbook_url: "docs/troubles.md#slownetwork"
  - alert: EtcdLeaderUnstable
    expr: "max by (namespace, cluster) (quorate_cluster_condition{type='LeaderUnstable',status='true'}) == 1 unless on (namespace, cluster) (max_over_time(quorate_cluster_condition{type=~'SlowLog|SlowCommits|SlowNetwork|Overloaded',status='true'}[15m]) == 1)"
    for: 5m
    labels:
      severity: warning
    annotations:
      summary: "{{ $labels.namespace }}/{{ $labels.cluster }}: The cluster elects a leader again and again, and takes no writes meanwhile."
      description: "Mend SlowLog, SlowNetwork or Overloaded where one of them is True; else look at members' logs for why they lose their leader. More: quorate describe {{ $labels.cluster }} -n {{ $labels.namespace }}"
      runbook_url: "docs/troubles.md#leaderunstable"
  - alert: EtcdOverloaded
    expr: "max by (namespace, cluster) (quorate_cluster_condition{type='Overloaded',status='true'}) == 1 unless on (namespace, cluster) (min_over_time(quorate_cluster_quorate[15m]) == 0)"
    for: 5m
    labels:
      severity: warning
    annotations:
      summary: "{{ $labels.namespace }}/{{ $labels.cluster }}: Members do not keep up with what clients ask of them."
      description: "Give members more CPU, or let clients ask for less: shorter ranges, fewer writes, fewer watches of the same keys. More: quorate describe {{ $labels.cluster }} -n {{ $labels.namespace }}"
      runbook_url: "docs/troubles.md#overloaded"
  - alert: EtcdLargeDatabase
    expr: "max by (namespace, cluster) (quorate_cluster_condition{type='LargeDatabase',status='true'}) == 1 unless on (namespace, cluster) (quorate_cluster_condition{type=~'AlarmsActive',status='true'} == 1)"
    for: 5m
    labels:
      severity: warning
    annotations:
      summary: "{{ $labels.namespace }}/{{ $labels.cluster }}: The database comes close to its quota; at the quota the cluster refuses writes."
      description: "Remove keys that nobody needs, compact and defragment, or raise the quota. More: quorate describe {{ $labels.cluster }} -n {{ $labels.namespace }}"
      runbook_url: "docs/troubles.md#largedatabase"
  - alert: EtcdFragmented
    expr: "max by (namespace, cluster) (quorate_cluster_condition{type='Fragmented',status='true'}) == 1 unless on (namespace, cluster) (quorate_cluster_condition{type=~'AlarmsActive|LargeDatabase',status='true'} == 1)"
    for: 5m
    labels:
      severity: warning
    annotations:
      summary: "{{ $labels.namespace }}/{{ $labels.cluster }}: More than half of a member's database is free pages, which count towards its quota."
      description: "Defragment the members one after another: a schedule in spec.maintenance does so. More: quorate describe {{ $labels.cluster }} -n {{ $labels.namespace }}"
      runbook_url: "docs/troubles.md#fragmented"
  - alert: EtcdDiskFilling
    expr: "max by (namespace, cluster) (quorate_cluster_condition{type='DiskFilling',status='true'}) == 1"
    labels:
      severity: warning
    annotations:
      summary: "{{ $labels.namespace }}/{{ $labels.cluster }}: The volume that a member's data is on runs full; a member without space stops."
      description: "Remove other files from the volume, or make it larger. More: quorate describe {{ $labels.cluster }} -n {{ $labels.namespace }}"
      runbook_url: "docs/troubles.md#diskfilling"
  - alert: EtcdLogGrowing
    expr: "max by (namespace, cluster) (quorate_cluster_condition{type='LogGrowing',status='true'}) == 1"
    labels:
      severity: warning
    annotations:
      summary: "{{ $labels.namespace }}/{{ $labels.cluster }}: A member's log is much larger than it should be: a restart takes long, and the volume fills."
      description: "Lower the snapshot count where values are large; else look at the member's log for why old segments stay. More: quorate describe {{ $labels.cluster }} -n {{ $labels.namespace }}"
      runbook_url: "docs/troubles.md#loggrowing"
  - alert: EtcdMemberDiffers
    expr: "max by (namespace, cluster) (quorate_cluster_condition{type='MemberDiffers',status='true'}) == 1"
    labels:
      severity: critical
    annotations:
      summary: "{{ $labels.namespace }}/{{ $labels.cluster }}: A member's data differs from the others' at the same revision."
      description: "Quorate replaces a member that differs from a majority. Where there is no majority, a person decides which member is right: quorate restore shows what can be restored. More: quorate describe {{ $labels.cluster }} -n {{ $labels.namespace }}"
      runbook_url: "docs/troubles.md#memberdiffers"
  - alert: EtcdBackupFailed
    expr: "(max by (namespace, cluster) (quorate_cluster_condition{type='BackupReady',status='unknown'}) == 1 or max by (namespace, cluster) (quorate_cluster_condition{type='BackupReady',status='false'}) == 1 and on (namespace, cluster) (quorate_backup_last_success_timestamp_seconds or quorate_backup_failures_total > 0)) unless on (namespace, cluster) (quorate_cluster_quorate == 0) unless on (namespace, cluster) (quorate_cluster_condition{type=~'AuthenticationRequired',status='true'} == 1) unless on (namespace, cluster) (max by (namespace, cluster) (quorate_cluster_condition{type='BackupVerified',status='false'}) == 1)"
    for: 15m
    labels:
      severity: warning
    annotations:
      summary: "{{ $labels.namespace }}/{{ $labels.cluster }}: No snapshot is taken, or the backup store cannot be read."
      description: "Mend the backup store, then take a snapshot. More: quorate describe {{ $labels.cluster }} -n {{ $labels.namespace }}"
      runbook_url: "docs/troubles.md#backupready"
  - alert: EtcdBackupDamaged
    expr: "max by (namespace, cluster) (quorate_cluster_condition{type='BackupVerified',status='false'}) == 1"
    labels:
      severity: critical
    annotations:
      summary: "{{ $labels.namespace }}/{{ $labels.cluster }}: A snapshot is damaged: the cluster cannot be restored from it."
      description: "Take another snapshot, and look at the disk of the backup store. More: quorate describe {{ $labels.cluster }} -n {{ $labels.namespace }}"
      runbook_url: "docs/troubles.md#backupverified"
  - alert: EtcdOldBackupDamaged
    expr: "max by (namespace, cluster) (quorate_backup_damaged) > 0 unless on (namespace, cluster) (max by (namespace, cluster) (quorate_cluster_condition{type='BackupVerified',status='false'}) == 1)"
    labels:
      severity: warning
    annotations:
      summary: "{{ $labels.namespace }}/{{ $labels.cluster }}: An older snapshot is damaged; the newest one is good."
      description: "Look at the disk of the backup store. The alert ends with that snapshot. More: quorate describe {{ $labels.cluster }} -n {{ $labels.namespace }}"
      runbook_url: "docs/troubles.md#backupverified"
- name: quorate-members
  rules:
  - alert: EtcdQuorumLost
    expr: "max by (namespace, cluster) (etcd_server_has_leader{cluster!=''} or 0 * last_over_time(etcd_server_has_leader{cluster!=''}[1d])) == 0 unless on () (quorate_leader == 1)"
    for: 1m
    labels:
      severity: critical
      source: members
    annotations:
      summary: "{{ $labels.namespace }}/{{ $labels.cluster }}: Members have no leader: nothing can be written."
      description: "Start a controller: it says which member is the cause, and what helps."
      runbook_url: "docs/troubles.md#quorate"
  - alert: EtcdMemberDown
    expr: "(up{cluster!=''} == 0 and last_over_time(etcd_server_has_leader{cluster!=''}[1d]) or etcd_server_has_leader{cluster!=''} == 0) unless on (namespace, cluster) ALERTS{alertname=~'Etcd(QuorumLost)'} unless on () (quorate_leader == 1)"
    for: 10m
    labels:
      severity: warning
      source: members
    annotations:
      summary: "{{ $labels.namespace }}/{{ $labels.cluster }}: {{ $labels.instance }} does not answer, or has no leader."
      description: "Start a controller: it says which member is the cause, and what helps."
      runbook_url: "docs/troubles.md#degraded"
  - alert: EtcdSlowLog
    expr: "histogram_quantile(0.99, sum by (namespace, cluster, instance, le) (rate(etcd_disk_wal_fsync_duration_seconds_bucket{cluster!=''}[5m]))) > 0.1 unless on () (quorate_leader == 1)"
    for: 10m
    labels:
      severity: warning
      source: members
    annotations:
      summary: "{{ $labels.namespace }}/{{ $labels.cluster }}: {{ $labels.instance }} takes {{ $value | humanizeDuration }} to make its log durable."
      description: "Start a controller: it says which member is the cause, and what helps."
      runbook_url: "docs/troubles.md#slowlog"
  - alert: EtcdSlowCommits
    expr: "histogram_quantile(0.99, sum by (namespace, cluster, instance, le) (rate(etcd_disk_backend_commit_duration_seconds_bucket{cluster!=''}[5m]))) > 0.25 unless on (namespace, cluster) ALERTS{alertname=~'Etcd(SlowLog)'} unless on () (quorate_leader == 1)"
    for: 10m
    labels:
      severity: warning
      source: members
    annotations:
      summary: "{{ $labels.namespace }}/{{ $labels.cluster }}: {{ $labels.instance }} takes {{ $value | humanizeDuration }} to commit its database."
      description: "Start a controller: it says which member is the cause, and what helps."
      runbook_url: "docs/troubles.md#slowcommits"
  - alert: EtcdSlowNetwork
    expr: "histogram_quantile(0.99, sum by (namespace, cluster, instance, To, le) (rate(etcd_network_peer_round_trip_time_seconds_bucket{cluster!=''}[5m]))) > 0.15 unless on () (quorate_leader == 1)"
    for: 10m
    labels:
      severity: warning
      source: members
    annotations:
      summary: "{{ $labels.namespace }}/{{ $labels.cluster }}: Messages from {{ $labels.instance }} to the member {{ $labels.To }} and back take {{ $value | humanizeDuration }}."
      description: "Start a controller: it says which member is the cause, and what helps."
      runbook_url: "docs/troubles.md#slownetwork"
  - alert: EtcdLeaderUnstable
    expr: "max by (namespace, cluster) (increase(etcd_server_leader_changes_seen_total{cluster!=''}[15m])) >= 4 unless on (namespace, cluster) ALERTS{alertname=~'Etcd(Slow.+)'} unless on () (quorate_leader == 1)"
    for: 5m
    labels:
      severity: warning
      source: members
    annotations:
      summary: "{{ $labels.namespace }}/{{ $labels.cluster }}: The leader changed {{ $value | humanize }} times in 15 minutes."
      description: "Start a controller: it says which member is the cause, and what helps."
      runbook_url: "docs/troubles.md#leaderunstable"
  - alert: EtcdOverloaded
    expr: "rate(etcd_server_proposals_failed_total{cluster!=''}[15m]) > 5 unless on (namespace, cluster) ALERTS{alertname=~'Etcd(QuorumLost|LeaderUnstable|Slow.+)'} unless on () (quorate_leader == 1)"
    for: 15m
    labels:
      severity: warning
      source: members
    annotations:
      summary: "{{ $labels.namespace }}/{{ $labels.cluster }}: {{ $value | humanize }} proposals fail each second on {{ $labels.instance }}."
      description: "Start a controller: it says which member is the cause, and what helps."
      runbook_url: "docs/troubles.md#overloaded"
  - alert: EtcdLargeDatabase
    expr: "(etcd_mvcc_db_total_size_in_bytes{cluster!=''} / etcd_server_quota_backend_bytes{cluster!=''} > 0.95 or etcd_mvcc_db_total_size_in_bytes{cluster!=''} / etcd_server_quota_backend_bytes{cluster!=''} and delta(etcd_mvcc_db_total_size_in_bytes{cluster!=''}[4h]) > 0.5 * etcd_server_quota_backend_bytes) unless on () (quorate_leader == 1)"
    for: 10m
    labels:
      severity: warning
      source: members
    annotations:
      summary: "{{ $labels.namespace }}/{{ $labels.cluster }}: The database of {{ $labels.instance }} has {{ $value | humanizePercentage }} of its quota, and will soon reach it."
      description: "Start a controller: it says which member is the cause, and what helps."
      runbook_url: "docs/troubles.md#largedatabase"
  - alert: EtcdRequestsFail
    expr: "sum by (namespace, cluster) (rate(grpc_server_handled_total{cluster!='',grpc_service=~'etcdserverpb.+',grpc_type='unary',grpc_code=~'Unavailable|DeadlineExceeded|ResourceExhausted|Internal|DataLoss|Unknown'}[5m])) / sum by (namespace, cluster) (rate(grpc_server_handled_total{cluster!='',grpc_service=~'etcdserverpb.+',grpc_type='unary'}[5m])) > 0.05 unless on (namespace, cluster) ALERTS{alertname=~'Etcd(QuorumLost|ClusterMixed|Alarm|ControllerRefused|MemberDiffers|Slow.+|LeaderUnstable|Overloaded)'}"
    for: 10m
    labels:
      severity: warning
    annotations:
      summary: "{{ $labels.namespace }}/{{ $labels.cluster }}: {{ $value | humanizePercentage }} of the clients' requests fail."
      description: "See in the members' logs which do, and why. More: quorate describe {{ $labels.cluster }} -n {{ $labels.namespace }}"
      runbook_url: "docs/troubles.md#requestsfail"
