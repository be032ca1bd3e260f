# Every field there is. Each is shown with its default, or with a value where the default is to leave it out.
apiVersion: quorate.dev/v1alpha1
kind: EtcdCluster
metadata:
  name: fullest                      # lower-case letters, digits and -, at most 63; members are called fullest-1, ...
  namespace: default
  labels:
    team: storage                    # yours; Quorate does not read them
  annotations:
    example.com/owner: "on call: storage@example.com"
spec:
  # How many members, 1 to 9. An even number tolerates no more failures than the odd one below it, and warns.
  replicas: 3

  engine:
    # Native, which is quorate itself, or Etcd. A change moves members over one by one, with their data.
    type: Etcd
    # The API and disk level. Of Etcd 3.4 to 3.7, whichever patch is found, or one patch, such as 3.5.30; of Native 3.5 to 3.7.
    version: "3.5"
    # Looked through before PATH.
    binaryDirectory: /usr/local/lib/etcd-3.5

  runtime:
    process:
      # The address that members listen on and advertise.
      host: 127.0.0.1
      # One directory per member comes below it; ./data/NAME when left out.
      dataDirectory: ./data/fullest
    # Members on machines that joined, one on each. Then the lines above say nothing. {} takes any machine.
    hosts:
      names: [a, b, c]
      spreadBy: zone                 # a label of machines; members are spread over its values
    # Each further member on the same host adds 100 to both. Any free ports when left out.
    ports: {client: 2379, peer: 2380}

  storage:
    # The largest database a member may have. 2Gi, 100Mi, 1G, 1.5Gi, or a plain number of bytes.
    quota: 2Gi

  # etcd's own options. A change restarts one member at a time.
  options:
    heartbeatInterval: 100ms
    electionTimeout: 1s              # at least five heartbeats, at most 50s
    snapshotCount: 10000             # log entries between etcd's own snapshots
    maxRequestBytes: 1536Ki
    maxTxnOps: 128
    watchProgressNotifyInterval: 10m
    extraArgs: [--log-level=warn]    # other flags of etcd, except those that the controller sets

  tls:                               # {} is enough: the controller issues and renews the certificates
    allowClearText: true             # while clients change over: they may also come without TLS, on the same port
    certificateLifetime: 2160h       # 90 days; renewed after two thirds of it
    authorityLifetime: 87600h        # another authority takes over in the last fifth
    client: {certFile: ./certs/server.crt, keyFile: ./certs/server.key, caFile: ./certs/ca.crt}   # bring your own
    peer: {certFile: ./certs/peer.crt, keyFile: ./certs/peer.key, caFile: ./certs/peer-ca.crt}

  # etcd asks everybody for a user, and the controller comes as root. Without it, users are left to you.
  auth:
    rootPasswordFile: ./secrets/fullest-root     # when it changes, the password of root does

  # Without it no snapshots are taken, and there is nothing to restore from.
  backup:
    store:
      directory:                     # or s3, a bucket: see s3.yaml
        path: ./backups/fullest      # ./backups/NAME when left out
    # Only to start empty although the store has the backups of a lost cluster of this name: that cluster's uid.
    supersedes: 7c1e2a90-55b1-4c0e-9d53-2f6a8b1c4e77
    # Five fields: minute, hour, day of month, month, day of week. Lists, ranges, steps, names, @hourly and its like.
    # On demand only when left out.
    schedule: "*/30 * * * *"
    timeZone: Europe/Berlin          # UTC when left out
    suspend: false                   # true skips the schedule
    # When given, the log is archived as it grows, into the store above. A larger lag than this is reported as a condition.
    archive:
      maxLag: 5s
    # When given, snapshots are proven: by default each is restored into a scratch directory, and its keys are compared.
    verification:
      schedule: "0 5 * * *"          # in the time zone above
      level: Restore                 # Checksum reads the file alone
    # A snapshot is kept when any of these rules keeps it. The last good one always is.
    retention:
      keepLast: 10
      hourly: 24                     # the newest of each of the last 24 hours that have one; 0 by default
      daily: 7                       # the same by days; 0 by default
      weekly: 5                      # by ISO weeks
      monthly: 12                    # by months
      yearly: 3                      # by years, all in UTC

  maintenance:
    # Never when left out. Periodic keeps history for a duration, Revision a number of revisions, such as 10000.
    compaction:
      mode: Periodic
      retention: 1h
    # Never when left out. One member at a time, the leader last, and only when the cluster is healthy.
    defragmentation:
      schedule: "0 4 * * *"          # whenever the thresholds are passed when left out
      timeZone: Europe/Berlin
      minFragmentation: 45%          # of the file not in use
      minReclaim: 100Mi              # the smallest gain worth it

  recovery:
    # When more members are lost for good than the cluster tolerates.
    quorumLoss:
      mode: Approve                  # Manual leaves it alone; Approve plans and waits; Automatic restores by itself
      waitFor: 1m
    # A lost member is replaced under a new id once it has been dead this long.
    memberLoss:
      replaceAfter: 5m
    # Data that was moved aside to removed/ is deleted after this time; never when left out.
    keepRemoved: 7d

  # Read only when the cluster is first created: begin with the data of a snapshot.
  bootstrap:
    restore:
      # One snapshot, or a whole backup store with its WAL archive, by path or URI (file:///, s3://); the store above when left out.
      from: ./backups/orders/orders-20261122t230000z.snapshot
      target: {latest: true}         # or revision: 41 | time: 2026-11-22T23:04:05Z | beforeDelete: /orders/2
      allowDamagedLog: true          # restore up to damage in the WAL archive; by default such a restore is refused

  paused: false                      # true: watch, and change nothing
  deletionPolicy: Retain             # Retain | SnapshotThenDelete | Delete
