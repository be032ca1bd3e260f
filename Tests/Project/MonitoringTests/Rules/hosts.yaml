# Three hosts protect each control plane, which is named after what happens to it. Nothing else may fire.
rule_files: [../../../../manifests/alerts.yaml]
evaluation_interval: 1m
tests:
# One host's problem pages nobody.
- interval: 1m
  input_series:
  - {series: "quorate_leader{instance='a'}", values: "1+0x30"}
  # The writer reboots, and returns as a standby.
  - {series: "quorate_cluster_monitored{namespace='k',cluster='reboot',instance='a',uid='a'}", values: "1+0x4 stale _x6 1+0x18"}
  - {series: "quorate_backup_host_term{namespace='k',cluster='reboot',instance='a',uid='u',backup_host='a',role='writer'}", values: "1+0x4 stale"}
  - {series: "quorate_backup_host_term{namespace='k',cluster='reboot',instance='a',uid='u',backup_host='a',role='standby'}", values: "_x12 1+0x18"}
  - {series: "quorate_cluster_monitored{namespace='k',cluster='reboot',instance='b',uid='b'}", values: "1+0x30"}
  - {series: "quorate_backup_host_term{namespace='k',cluster='reboot',instance='b',uid='u',backup_host='b',role='standby'}", values: "1+0x4 stale"}
  - {series: "quorate_backup_host_term{namespace='k',cluster='reboot',instance='b',uid='u',backup_host='b',role='writer'}", values: "_x5 2+0x25"}
  - {series: "quorate_backup_host_ready{namespace='k',cluster='reboot',instance='b',backup_host='a'}", values: "1+0x4 0+0x6 1+0x18"}
  # A standby stays off.
  - {series: "quorate_cluster_monitored{namespace='k',cluster='off',instance='a',uid='a'}", values: "1+0x30"}
  - {series: "quorate_backup_host_term{namespace='k',cluster='off',instance='a',uid='u',backup_host='a',role='writer'}", values: "1+0x30"}
  - {series: "quorate_cluster_monitored{namespace='k',cluster='off',instance='b',uid='b'}", values: "1+0x4 stale"}
  - {series: "quorate_backup_host_term{namespace='k',cluster='off',instance='b',uid='u',backup_host='b',role='standby'}", values: "1+0x4 stale"}
  - {series: "quorate_backup_host_ready{namespace='k',cluster='off',instance='a',backup_host='b'}", values: "1+0x9 0+0x20"}
  - {series: "quorate_backup_findings{namespace='k',cluster='off',instance='a',severity='warning',reason='StandbyStopped'}", values: "_x10 1+0x20"}
  # The writer runs, and Prometheus does not reach it.
  - {series: "quorate_cluster_monitored{namespace='k',cluster='unscraped',instance='a',uid='a'}", values: "1+0x4 stale"}
  - {series: "quorate_backup_host_term{namespace='k',cluster='unscraped',instance='a',uid='u',backup_host='a',role='writer'}", values: "1+0x4 stale"}
  - {series: "quorate_cluster_monitored{namespace='k',cluster='unscraped',instance='b',uid='b'}", values: "1+0x30"}
  - {series: "quorate_backup_host_term{namespace='k',cluster='unscraped',instance='b',uid='u',backup_host='b',role='standby'}", values: "1+0x30"}
  - {series: "quorate_backup_host_ready{namespace='k',cluster='unscraped',instance='b',backup_host='a'}", values: "1+0x30"}
  # A host is retired, and uninstalled before the next scrape.
  - {series: "quorate_cluster_monitored{namespace='k',cluster='retired',instance='a',uid='a'}", values: "1+0x30"}
  - {series: "quorate_backup_host_term{namespace='k',cluster='retired',instance='a',uid='u',backup_host='a',role='writer'}", values: "1+0x30"}
  - {series: "quorate_cluster_monitored{namespace='k',cluster='retired',instance='b',uid='b'}", values: "1+0x4 stale"}
  - {series: "quorate_backup_host_term{namespace='k',cluster='retired',instance='b',uid='u',backup_host='b',role='standby'}", values: "1+0x4 stale"}
  - {series: "quorate_backup_host_ready{namespace='k',cluster='retired',instance='a',backup_host='b'}", values: "1+0x4 stale"}
  # An upgrade from 0.1.0, which exports no terms.
  - {series: "quorate_cluster_monitored{namespace='k',cluster='upgrade',instance='a',uid='a'}", values: "1+0x4 stale 1+0x24"}
  - {series: "quorate_backup_host_term{namespace='k',cluster='upgrade',instance='a',uid='u',backup_host='a',role='standby'}", values: "_x6 1+0x24"}
  - {series: "quorate_cluster_monitored{namespace='k',cluster='upgrade',instance='b',uid='b'}", values: "1+0x30"}
  # Wrong credentials on a standby, and on a writer that so cannot learn of its successor.
  - {series: "quorate_backup_host_term{namespace='k',cluster='denied',instance='a',uid='u',backup_host='a',role='writer'}", values: "2+0x30"}
  - {series: "quorate_backup_host_term{namespace='k',cluster='denied',instance='b',uid='u',backup_host='b',role='standby'}", values: "1+0x30"}
  - {series: "quorate_backup_host_term{namespace='k',cluster='denied',instance='c',uid='u',backup_host='c',role='writer'}", values: "1+0x30"}
  - {series: "quorate_backup_findings{namespace='k',cluster='denied',instance='b',severity='unknown',reason='StoreDenied',condition='BackupReady'}", values: "1+0x30"}
  - {series: "quorate_backup_findings{namespace='k',cluster='denied',instance='c',severity='critical',reason='ArchiveFailed',condition='BackupReady'}", values: "1+0x30"}
  - {series: "quorate_backup_findings{namespace='k',cluster='denied',instance='c',severity='critical',reason='NotAccepted',condition='RollbackDetected'}", values: "1+0x30"}
  - {series: "quorate_backup_archive_max_lag_seconds{namespace='k',cluster='denied',instance='c'}", values: "5+0x30"}
  - {series: "quorate_backup_host_ready{namespace='k',cluster='denied',instance='a',backup_host='b'}", values: "0+0x30"}
  # One host's member is cut off from the others, and another host reaches no member.
  - {series: "quorate_backup_host_term{namespace='k',cluster='isolated',instance='a',uid='u',backup_host='a',role='writer'}", values: "1+0x30"}
  - {series: "quorate_cluster_quorate{namespace='k',cluster='isolated',instance='a'}", values: "1+0x30"}
  - {series: "quorate_backup_host_term{namespace='k',cluster='isolated',instance='b',uid='u',backup_host='b',role='standby'}", values: "1+0x30"}
  - {series: "quorate_cluster_quorate{namespace='k',cluster='isolated',instance='b'}", values: "0+0x30"}
  - {series: "quorate_cluster_condition{namespace='k',cluster='isolated',instance='b',type='Quorate',status='false'}", values: "1+0x30"}
  - {series: "quorate_backup_host_term{namespace='k',cluster='isolated',instance='c',uid='u',backup_host='c',role='standby'}", values: "1+0x30"}
  - {series: "quorate_cluster_quorate{namespace='k',cluster='isolated',instance='c'}", values: "0+0x30"}
  - {series: "quorate_cluster_condition{namespace='k',cluster='isolated',instance='c',type='Available',status='unknown'}", values: "1+0x30"}
  - {series: "quorate_cluster_condition{namespace='k',cluster='isolated',instance='a',type='Degraded',status='true'}", values: "1+0x30"}
  # What only one host has.
  - {series: "quorate_backup_host_term{namespace='k',cluster='own',instance='a',uid='u',backup_host='a',role='writer'}", values: "1+0x30"}
  - {series: "quorate_backup_host_term{namespace='k',cluster='own',instance='b',uid='u',backup_host='b',role='standby'}", values: "1+0x30"}
  - {series: "quorate_backup_findings{namespace='k',cluster='own',instance='b',severity='warning',reason='SpecOverridden',condition='PolicyDiffers'}", values: "1+0x30"}
  - {series: "quorate_cluster_condition{namespace='k',cluster='own',instance='a',type='CertificateExpiry',status='true'}", values: "1+0x30"}
  promql_expr_test:
  - expr: count by (alertname, severity, namespace, cluster, backup_host) (max_over_time(ALERTS{alertstate='firing'}[30m]))
    eval_time: 30m
    exp_samples:
    - {labels: "{alertname='QuorateHostDown',severity='warning',namespace='k',cluster='off',backup_host='b'}", value: 1}
    - {labels: "{alertname='QuorateHostDown',severity='warning',namespace='k',cluster='unscraped',backup_host='a'}", value: 1}
    - {labels: "{alertname='QuorateHostFailing',severity='warning',namespace='k',cluster='denied',backup_host='b'}", value: 1}
    - {labels: "{alertname='QuorateHostFailing',severity='warning',namespace='k',cluster='denied',backup_host='c'}", value: 1}
    - {labels: "{alertname='QuorateHostFailing',severity='warning',namespace='k',cluster='isolated',backup_host='b'}", value: 1}
    - {labels: "{alertname='QuorateHostFailing',severity='warning',namespace='k',cluster='isolated',backup_host='c'}", value: 1}
    - {labels: "{alertname='EtcdMemberDown',severity='warning',namespace='k',cluster='isolated'}", value: 1}
    - {labels: "{alertname='EtcdBackupFinding',severity='warning',namespace='k',cluster='own',backup_host='b'}", value: 1}
    - {labels: "{alertname='EtcdCertificateExpiry',severity='warning',namespace='k',cluster='own',backup_host='a'}", value: 1}
  alert_rule_test:
  - alertname: QuorateHostDown
    eval_time: 30m
    exp_alerts:
    - exp_labels: {severity: warning, namespace: k, cluster: "off", backup_host: b}
      exp_annotations:
        summary: "k/off on b: This host cannot take the backups over, or Prometheus does not reach it. Another host reports on the cluster."
        description: "Run sudo quorate check off on another host to see why. Then repair this one, or retire it. More: quorate describe off -n k"
        runbook_url: "docs/guides/troubleshooting.md#hostdown"
    - exp_labels: {severity: warning, namespace: k, cluster: "unscraped", backup_host: a}
      exp_annotations:
        summary: "k/unscraped on a: This host cannot take the backups over, or Prometheus does not reach it. Another host reports on the cluster."
        description: "Run sudo quorate check unscraped on another host to see why. Then repair this one, or retire it. More: quorate describe unscraped -n k"
        runbook_url: "docs/guides/troubleshooting.md#hostdown"
# The cluster's problems page.
- interval: 1m
  input_series:
  - {series: "quorate_leader{instance='a'}", values: "1+0x30"}
  # A half-done rollback, of which only a standby knows, because the writer is of 0.1.0.
  - {series: "quorate_backup_host_term{namespace='k',cluster='half',instance='b',uid='u',backup_host='b',role='standby'}", values: "1+0x30"}
  - {series: "quorate_backup_findings{namespace='k',cluster='half',instance='b',severity='critical',reason='HostsNotRestored',condition='RestoreIncomplete'}", values: "1+0x30"}
  - {series: "quorate_cluster_condition{namespace='k',cluster='half',instance='b',type='RestoreIncomplete',status='true'}", values: "1+0x30"}
  - {series: "quorate_cluster_condition{namespace='k',cluster='half',instance='b',type='ClusterIDMismatch',status='true'}", values: "1+0x30"}
  # Old hosts have returned.
  - {series: "quorate_backup_host_term{namespace='k',cluster='two',instance='a',uid='u',backup_host='a',role='writer'}", values: "1+0x30"}
  - {series: "quorate_backup_host_term{namespace='k',cluster='two',instance='b',uid='u',backup_host='b',role='excluded'}", values: "1+0x30"}
  - {series: "quorate_backup_findings{namespace='k',cluster='two',instance='b',severity='critical',reason='TwoClustersServe',condition='SecondCluster'}", values: "1+0x30"}
  # Their quorum is not the restored cluster's.
  - {series: "quorate_backup_host_term{namespace='k',cluster='restored',instance='a',uid='u',backup_host='a',role='writer'}", values: "1+0x30"}
  - {series: "quorate_cluster_quorate{namespace='k',cluster='restored',instance='a'}", values: "0+0x30"}
  - {series: "quorate_cluster_condition{namespace='k',cluster='restored',instance='a',type='Quorate',status='false'}", values: "1+0x30"}
  - {series: "quorate_backup_host_term{namespace='k',cluster='restored',instance='b',uid='u',backup_host='b',role='excluded'}", values: "1+0x30"}
  - {series: "quorate_cluster_quorate{namespace='k',cluster='restored',instance='b'}", values: "1+0x30"}
  # All controllers are lost, just after a retirement. Another control plane has the same name.
  - {series: "quorate_cluster_monitored{namespace='k',cluster='lost',instance='a',uid='a'}", values: "1+0x4 stale"}
  - {series: "quorate_backup_host_term{namespace='k',cluster='lost',instance='a',uid='u',backup_host='a',role='writer'}", values: "1+0x4 stale"}
  - {series: "quorate_cluster_monitored{namespace='k',cluster='lost',instance='b',uid='b'}", values: "1+0x4 stale"}
  - {series: "quorate_backup_host_term{namespace='k',cluster='lost',instance='b',uid='u',backup_host='b',role='standby'}", values: "1+0x4 stale"}
  - {series: "quorate_cluster_monitored{namespace='k',cluster='lost',instance='c',uid='c'}", values: "1+0x4 stale"}
  - {series: "quorate_backup_host_term{namespace='k',cluster='lost',instance='c',uid='u',backup_host='c',role='standby'}", values: "1+0x4 stale"}
  - {series: "quorate_cluster_monitored{namespace='k',cluster='lost',instance='d',uid='d'}", values: "1 0 0 stale"}
  - {series: "quorate_backup_host_term{namespace='k',cluster='lost',instance='d',uid='u',backup_host='d',role='standby'}", values: "1 stale"}
  - {series: "quorate_cluster_monitored{namespace='k',cluster='lost',instance='x',uid='x'}", values: "1+0x30"}
  - {series: "quorate_backup_host_term{namespace='k',cluster='lost',instance='x',uid='other',backup_host='x',role='writer'}", values: "1+0x30"}
  # The writer is lost, and the standby cannot take over. Another control plane has the same name.
  - {series: "quorate_cluster_monitored{namespace='k',cluster='nobody',instance='a',uid='a'}", values: "1+0x4 stale"}
  - {series: "quorate_backup_host_term{namespace='k',cluster='nobody',instance='a',uid='u',backup_host='a',role='writer'}", values: "1+0x4 stale"}
  - {series: "quorate_cluster_monitored{namespace='k',cluster='nobody',instance='b',uid='b'}", values: "1+0x30"}
  - {series: "quorate_backup_host_term{namespace='k',cluster='nobody',instance='b',uid='u',backup_host='b',role='standby'}", values: "1+0x30"}
  - {series: "quorate_backup_findings{namespace='k',cluster='nobody',instance='b',severity='unknown',reason='StoreDenied',condition='BackupReady'}", values: "1+0x30"}
  - {series: "quorate_backup_host_term{namespace='k',cluster='nobody',instance='x',uid='other',backup_host='x',role='writer'}", values: "1+0x30"}
  # The writer has no quorum, and the store allows no failover.
  - {series: "quorate_backup_host_term{namespace='k',cluster='stuck',instance='a',uid='u',backup_host='a',role='writer'}", values: "1+0x30"}
  - {series: "quorate_cluster_quorate{namespace='k',cluster='stuck',instance='a'}", values: "0+0x30"}
  - {series: "quorate_cluster_condition{namespace='k',cluster='stuck',instance='a',type='Quorate',status='false'}", values: "1+0x30"}
  - {series: "quorate_backup_findings{namespace='k',cluster='stuck',instance='a',severity='critical',reason='ArchiveBehind',condition='BackupReady'}", values: "1+0x30"}
  - {series: "quorate_backup_host_term{namespace='k',cluster='stuck',instance='b',uid='u',backup_host='b',role='standby'}", values: "1+0x30"}
  - {series: "quorate_cluster_quorate{namespace='k',cluster='stuck',instance='b'}", values: "1+0x30"}
  # No host reaches a member.
  - {series: "quorate_backup_host_term{namespace='k',cluster='blind',instance='a',uid='u',backup_host='a',role='writer'}", values: "1+0x30"}
  - {series: "quorate_cluster_quorate{namespace='k',cluster='blind',instance='a'}", values: "0+0x30"}
  - {series: "quorate_cluster_condition{namespace='k',cluster='blind',instance='a',type='Available',status='unknown'}", values: "1+0x30"}
  - {series: "quorate_cluster_condition{namespace='k',cluster='blind',instance='a',type='Quorate',status='unknown'}", values: "1+0x30"}
  - {series: "quorate_backup_host_term{namespace='k',cluster='blind',instance='b',uid='u',backup_host='b',role='standby'}", values: "1+0x30"}
  - {series: "quorate_cluster_quorate{namespace='k',cluster='blind',instance='b'}", values: "0+0x30"}
  - {series: "quorate_cluster_condition{namespace='k',cluster='blind',instance='b',type='Available',status='unknown'}", values: "1+0x30"}
  - {series: "quorate_cluster_condition{namespace='k',cluster='blind',instance='b',type='Quorate',status='unknown'}", values: "1+0x30"}
  promql_expr_test:
  - expr: count by (alertname, severity, namespace, cluster, backup_host) (max_over_time(ALERTS{alertstate='firing'}[30m]))
    eval_time: 30m
    exp_samples:
    - {labels: "{alertname='EtcdRestoreIncomplete',severity='critical',namespace='k',cluster='half'}", value: 1}
    - {labels: "{alertname='EtcdTwoClusters',severity='critical',namespace='k',cluster='two'}", value: 1}
    - {labels: "{alertname='EtcdQuorumLost',severity='critical',namespace='k',cluster='restored'}", value: 1}
    - {labels: "{alertname='QuorateClusterAbsent',severity='critical',namespace='k',cluster='lost'}", value: 1}
    - {labels: "{alertname='EtcdBackupFailed',severity='critical',namespace='k',cluster='nobody'}", value: 1}
    - {labels: "{alertname='EtcdBackupFailed',severity='critical',namespace='k',cluster='stuck'}", value: 1}
    - {labels: "{alertname='QuorateHostFailing',severity='warning',namespace='k',cluster='stuck',backup_host='a'}", value: 1}
    - {labels: "{alertname='EtcdUnobserved',severity='critical',namespace='k',cluster='blind'}", value: 1}
  alert_rule_test:
  - alertname: QuorateClusterAbsent
    eval_time: 15m
    exp_alerts:
    - exp_labels: {severity: critical, namespace: k, cluster: lost, uid: u}
      exp_annotations:
        summary: "k/lost: No controller reports on the cluster any more, so its backups and repairs may have stopped."
        description: "Start or recover its controller, and check that Prometheus reaches it. It was at a b c d. More: quorate describe lost -n k"
        runbook_url: "docs/emergency/lost-controller.md"
