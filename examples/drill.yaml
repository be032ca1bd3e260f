# A drill on a copy of the cluster orders, every Monday at 05:00 UTC. To run it now: quorate drill -f examples/drill.yaml
apiVersion: quorate.dev/v1alpha1
kind: EtcdDrill
metadata:
  name: orders-weekly
spec:
  clusterRef: orders
  steps: [scale-up, leader-loss, quorum-loss]    # quorate drill --list explains each
  schedule: "0 5 * * 1"                          # cron: minute, hour, day of month, month, day of week
  load: {writes: 50, reads: 50, clients: 4}      # requests a second, in total
  objectives:
    recovery: 30s                                # from the fault until all members are ready
    lostWrites: 0                                # acknowledged writes that are missing afterwards
