# Three members in pods, with every Kubernetes field. On Kubernetes, the whole runtime section is optional.
apiVersion: quorate.dev/v1alpha1
kind: EtcdCluster
metadata:
  name: orders                       # clients use the Service orders-client, port 2379
  namespace: shop
spec:
  replicas: 3
  tls:                               # on by default; allowClearText: true admits plaintext clients
    clientSecret: {name: orders-server}   # your own certificates, such as cert-manager's; default: issued by the operator
    peerSecret: {name: orders-peer}
  auth:                              # enables etcd's authentication
    rootPasswordSecret: {name: orders-root, key: password}   # in the same namespace
  bootstrap: {mode: Auto}            # retained data, else the latest backup, else empty
  backup:
    store:
      s3:
        bucket: etcd-backups
        endpoint: https://s3.example.com
        caSecret: {name: s3-ca}                  # ca.crt of a private CA; default: the system's CAs
        credentialsSecret: {name: orders-s3}     # AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY; default: the operator's credentials
    compression: zstd
    encryption:
      # Replace this placeholder with your public key (age-keygen -y FILE). No backup is taken with it.
      recipients: [age1qqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqq5cu47z]
      identitySecret: {name: orders-backup-identity, key: identity}    # only restores and verification need it
    sharedWith: [shop-staging]       # other namespaces that may restore these backups
  runtime:
    kubernetes:                      # every field is optional
      image: registry.example.com/quorate:0.1.0    # default: the operator's; for the Etcd engine, an image with etcd
      imagePullPolicy: IfNotPresent
      imagePullSecrets: [{name: registry}]
      storage:
        size: 20Gi                   # of each PVC; default: 10Gi. It can grow, but not shrink
        class: fast                  # default: the default StorageClass
      # The following fields are as in a pod spec.
      resources:
        requests: {cpu: 500m, memory: 1Gi}
        limits: {memory: 2Gi}
      priorityClassName: storage
      serviceAccountName: orders
      securityContext: {runAsUser: 2379, fsGroup: 2379}
      nodeSelector: {disk: ssd}
      tolerations:
      - {key: dedicated, operator: Equal, value: etcd, effect: NoSchedule}
      # By default, members prefer separate nodes and zones.
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
          - topologyKey: kubernetes.io/hostname
            labelSelector: {matchLabels: {quorate.dev/cluster: orders}}
      topologySpreadConstraints:
      - maxSkew: 1
        topologyKey: topology.kubernetes.io/zone
        whenUnsatisfiable: DoNotSchedule
        labelSelector: {matchLabels: {quorate.dev/cluster: orders}}
      labels: {team: storage}
      annotations: {example.com/owner: storage}
      additionalMetadata:            # for pods, PVCs, Services, Secrets and the PodDisruptionBudget
        labels: {cost-center: shop}
        annotations: {example.com/contact: storage@example.com}
      podTemplate:                   # sidecars.yaml also adds containers and volumes
        spec:
          containers:
          - name: member
            env: [{name: TZ, value: UTC}]
      clientService:
        type: LoadBalancer           # for clients outside Kubernetes; default: ClusterIP
        annotations: {example.com/internal: "true"}
        nodePort: 32379              # default: allocated by Kubernetes
        loadBalancerSourceRanges: [10.0.0.0/8]
