# Every field of EtcdCluster, with its default or an example value. Fields that exclude the ones shown are commented out.
# This file is a reference, not a spec to apply. See docs/reference/spec.md.
apiVersion: quorate.dev/v1alpha1
kind: EtcdCluster
metadata:
  name: fullest                      # lower-case letters, digits and -, at most 63; members are named fullest-1, ...
  namespace: default
  labels:
    team: storage                    # not read by Quorate
  annotations:
    example.com/owner: "on call: storage@example.com"
spec:
  # 1 to 9 members. An even number adds no fault tolerance, and causes a warning.
  replicas: 3

  engine:
    # Native (Quorate's own members) or Etcd. A change restarts one member at a time, and keeps its data.
    type: Etcd
    # Etcd: 3.4 to 3.7, or an exact version such as 3.5.30. Native: 3.5 to 3.7.
    version: "3.5"
    # Searched before PATH. Allowed only in files given to quorate run.
    binaryDirectory: /usr/local/lib/etcd-3.5

  runtime:
    process:
      # The address that members listen on and advertise.
      host: 127.0.0.1
      # Has one subdirectory per member. Default: ./data/NAME.
      dataDirectory: ./data/fullest
    # Runs one member on each joined host, and process is ignored. {} uses any host.
    hosts:
      names: [a, b, c]
      spreadBy: zone                 # the host label to spread members over
    # kubernetes: {}                 # runs members in pods, instead of hosts and ports; kubernetes.yaml has its fields
    # Each further member on the same host adds 100 to both. Default: free ports.
    ports: {client: 2379, peer: 2380}

  storage:
    # The maximum database size: 2Gi, 100Mi, 1G, 1.5Gi, or a number of bytes.
    quota: 2Gi

  # etcd's own options. A change restarts one member at a time.
  options:
    heartbeatInterval: 100ms
    electionTimeout: 1s              # at least five heartbeats, at most 50s
    snapshotCount: 10000             # WAL entries between Raft snapshots
    maxRequestBytes: 1536Ki
    maxTxnOps: 128
    watchProgressNotifyInterval: 10m
    extraArgs: [--log-level=warn]    # other flags of etcd, except those that the controller sets

  tls:                               # {} is enough: the controller issues and renews the certificates
    allowClearText: true             # also accept plaintext on the same port, while clients migrate
    certificateLifetime: 2160h       # 90 days; renewed after two thirds of it
    authorityLifetime: 87600h        # the CA is rotated in the last fifth of its lifetime
    client: {certFile: ./certs/server.crt, keyFile: ./certs/server.key, caFile: ./certs/ca.crt}   # bring your own
    peer: {certFile: ./certs/peer.crt, keyFile: ./certs/peer.key, caFile: ./certs/peer-ca.crt}
    # clientSecret: {name: fullest-server}       # on Kubernetes, instead of client and peer
    # peerSecret: {name: fullest-peer}
    # dnsNames: [etcd.example.com]               # without client: more names for the issued server certificates
    # ipAddresses: [10.0.0.100]

  # Enables etcd's authentication. The controller authenticates as root; you manage the other users.
  auth:
    rootPasswordFile: ./secrets/fullest-root     # edit the file to change the password
    # rootPasswordSecret: {name: fullest-root, key: password}     # on Kubernetes, instead of the file

  # Without this section, no snapshots are taken.
  backup:
    store:
      directory:
        path: ./backups/fullest      # default: ./backups/NAME
      # s3:                          # instead of directory; s3.yaml explains each field
      #   bucket: etcd-backups
      #   endpoint: https://s3.example.com:9000
      #   prefix: default/fullest
      #   region: eu-central-1
      #   addressing: Path
      #   caFile: ./certs/s3-ca.crt              # on Kubernetes: caSecret: {name: fullest-s3-ca}
      #   credentialsFile: ./s3-credentials      # on Kubernetes: credentialsSecret: {name: fullest-s3}
    # Turns defaults off: schedule, archive, compression, verification, window, or the requirement of encryption.
    disable: [window]
    compression: zstd
    encryption:
      # Replace this placeholder with your public key (age-keygen -y FILE). No backup is taken with it.
      recipients: [age1qqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqq5cu47z]
      identityFile: ./backup-identity.txt    # on Kubernetes: identitySecret: {name: fullest-identity, key: identity}
    sharedWith: [staging]            # on Kubernetes, other namespaces that may restore these backups
    # The UID of a lost cluster of this name. Lets this cluster start empty although the store has that cluster's backups.
    supersedes: 7c1e2a90-55b1-4c0e-9d53-2f6a8b1c4e77
    # Five fields: minute, hour, day of month, month, day of week. Lists, ranges, steps, names and @hourly work.
    # Default: every six hours.
    schedule: "*/30 * * * *"
    timeZone: Europe/Berlin          # default: UTC
    suspend: false                   # true skips the schedule
    # Archives the WAL continuously, for point-in-time recovery. BackupReady is False while the lag exceeds maxLag.
    archive:
      maxLag: 5s
      spoolLimit: 2Gi                # archiving pauses when this much WAL waits to be uploaded
    # Replays the WAL archive onto a plaintext database on the controller's disk, and compares it with the cluster.
    replica:
      history: 2h                    # how far back restores can use it; default: 1h
    # Verifies snapshots: by default, each is restored into a scratch directory, and its hash is compared.
    verification:
      schedule: "0 5 * * *"          # in the time zone above; default: "30 3 * * *"
      level: Restore                 # Checksum checks the files without restoring
    # A snapshot is kept if any rule keeps it. The newest usable one is always kept.
    retention:
      keepLast: 10
      hourly: 24                     # the newest of each of the last 24 hours that have one; 0 by default
      daily: 7                       # the same by days; 0 by default
      weekly: 5                      # by ISO weeks
      monthly: 12                    # by months
      yearly: 3                      # by years, all in UTC
      window: 14d                    # what restores every point of the last 14 days
      walOnlyInWindow: true          # older snapshots are kept without their WAL; off by default
    # Further stores that the backups are copied to.
    copies:
      - name: offsite
        store:                       # the fields of the store above
          directory: {path: /mnt/offsite/fullest}    # must exist, like any directory outside ./backups
        retention: {keepLast: 10, daily: 30}     # default: the rules above
        maxLag: 30s                  # behind the first store
    # Requested only while backups are good, for a dead man's switch.
    heartbeat:
      urlFile: ./heartbeat-url       # on Kubernetes: urlSecret: {name: fullest-heartbeat}
      interval: 1m

  maintenance:
    # By default only near the quota. Periodic keeps history for a duration, Revision a number of revisions, such as 10000.
    compaction:
      mode: Periodic
      retention: 1h
    # By default only near the quota. One member at a time, the leader last, and only when the cluster is healthy.
    defragmentation:
      schedule: "0 4 * * *"          # default: whenever the thresholds are exceeded
      timeZone: Europe/Berlin
      minFragmentation: 45%          # the minimum unused share of the file
      minReclaim: 100Mi              # the minimum gain

  recovery:
    # What to do when quorum is lost.
    quorumLoss:
      mode: Approve                  # Manual only reports; Approve plans a restore and waits; Automatic restores
      waitFor: 1m
    # A member that is unhealthy for this long is replaced under a new ID.
    memberLoss:
      replaceAfter: 5m
    # Data in removed/ is deleted after this time. Default: 7d; never for an adopted or older cluster.
    keepRemoved: 7d

  # Starts the cluster from existing data. restore is read only at creation.
  bootstrap:
    mode: Auto                       # without restore, or once it has run: retained data, else the latest backup, else empty
    restore:
      # One snapshot, or a whole backup store with its WAL archive, by path or URI (file:///, s3://). Default: the store above.
      from: ./backups/orders/orders-20261122t230000z.snapshot
      target: {latest: true}         # or revision: 41 | time: 2026-11-22T23:04:05Z | beforeDelete: /orders/2
      timeline: 6b02f5a1c41d9e07     # only this timeline of the backups; `quorate verify` lists them
      allowDamagedLog: true          # restore up to damage in the WAL archive; by default such a restore is refused
      requestID: "1"                 # a restore runs once; change this to run it again
    # adopt:                         # instead of restore; adopt.yaml and adopt-on-kubernetes.yaml have its other fields
    #   endpoints: [https://10.0.0.5:2379]
    #   clusterID: "cdf818194e3a8c32"

  paused: false                      # true: observe, but change nothing
  hibernated: false                  # true: stop the members, and keep their data; see also standby.yaml
  deletionPolicy: Retain             # Retain | SnapshotThenDelete | Delete
