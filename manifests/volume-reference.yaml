# Stands for the PVC of setup/, so that an overlay's namePrefix or nameSuffix also renames the Deployment's reference to it.
# kustomize leaves it out of its output. Its API group differs from the PVC's, so that one overlay can have both bases.
apiVersion: reference.quorate.dev/v1
kind: PersistentVolumeClaim
metadata:
  name: quorate-backups
  namespace: quorate-system
  annotations:
    config.kubernetes.io/local-config: "true"
