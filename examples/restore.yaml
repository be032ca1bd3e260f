# Restores the cluster `orders` in place. Nothing changes until you approve the plan:
#
#   kubectl apply -f examples/restore.yaml
#   kubectl wait er/orders-restore --for=jsonpath='{.status.phase}'=AwaitingApproval --timeout 10m
#   kubectl get er/orders-restore -o jsonpath='{.status.report.summary}'
#   kubectl patch er/orders-restore --type merge -p '{"spec": {"approved": true}}'
#   kubectl wait er/orders-restore --for=condition=Ready --timeout 30m
apiVersion: quorate.dev/v1alpha1
kind: EtcdRestore
metadata:
  name: orders-restore
spec:
  clusterRef: orders
  approved: false
  # Everything that remains. To go back instead, use one of the others, and read the new plan before you approve it.
  target: {latest: true}
  # target: {revision: 41}
  # target: {time: 2026-11-22T23:04:05Z}
  # target: {beforeDelete: /orders/2}
