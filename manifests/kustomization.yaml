# A base for your own overlay, which sets the image, a namePrefix and so on:
#   kubectl apply -k manifests
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
- install.yaml
