# Three members in pods of Kubernetes. There, kubernetes: {} is all that runtime needs, and you may leave runtime out.
apiVersion: quorate.dev/v1alpha1
kind: EtcdCluster
metadata:
  name: orders                       # clients use the service orders-client, port 2379
  namespace: shop
spec:
  replicas: 3
  tls:                               # {} is enough; without it every pod that reaches the members can read and write
    clientSecret: {name: orders-server}   # your own certificates, as cert-manager writes them; issued when left out
    peerSecret: {name: orders-peer}
  auth:                              # etcd asks everybody for a user; without it, users are left to you
    rootPasswordSecret: {name: orders-root, key: password}   # of the same namespace
  backup:
    store:
      s3:
        bucket: etcd-backups
        endpoint: https://s3.example.com
        credentialsSecret: {name: orders-s3}     # AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY; the operator's keys when left out
    sharedWith: [shop-staging]       # other namespaces that may restore these backups
    schedule: "*/30 * * * *"
  runtime:
    kubernetes:                      # each field may be left out
      image: registry.example.com/quorate:0.1.0    # the controller's own when left out; for engine Etcd, one with etcd in it
      imagePullPolicy: IfNotPresent
      imagePullSecrets: [{name: registry}]
      storage:
        size: 20Gi                   # of each member's volume; 10Gi when left out. It can grow, and never shrinks
        class: fast                  # the default storage class when left out
      # From here on as in any pod.
      resources:
        requests: {cpu: 500m, memory: 1Gi}
        limits: {memory: 2Gi}
      priorityClassName: storage
      serviceAccountName: orders
      securityContext: {runAsUser: 2379, fsGroup: 2379}
      nodeSelector: {disk: ssd}
      tolerations:
      - {key: dedicated, operator: Equal, value: etcd, effect: NoSchedule}
      # Without these two, members prefer nodes and zones that have none yet.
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
      clientService:
        type: LoadBalancer           # for clients outside of Kubernetes; ClusterIP when left out
        annotations: {example.com/internal: "true"}
