# Members with an init container, a sidecar, and labels on every object. See docs/guides/customizing-pods.md.
apiVersion: quorate.dev/v1alpha1
kind: EtcdCluster
metadata:
  name: catalog
  namespace: shop
spec:
  replicas: 3
  tls: {}
  runtime:
    kubernetes:
      additionalMetadata:
        labels: {team: storage}
      podTemplate:
        spec:
          initContainers:
          - name: prepare
            image: busybox:1.37
            command: [sh, -c, "date > /shared/started"]
            volumeMounts: [{name: shared, mountPath: /shared}]
          containers:
          - name: member             # the operator's container: only env and volumeMounts
            env: [{name: TZ, value: UTC}]
          - name: disk-usage
            image: busybox:1.37
            command: [sh, -c, "trap exit TERM; cat /shared/started; while df -h /data; do sleep 60 & wait; done"]
            resources: {requests: {cpu: 5m, memory: 8Mi}}
            volumeMounts:
            - {name: data, mountPath: /data, readOnly: true}
            - {name: shared, mountPath: /shared}
          volumes:
          - {name: shared, emptyDir: {}}
