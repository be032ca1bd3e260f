# The operator, as a base for your own overlay, which sets the image, a namePrefix and so on. Apply the base setup/ first, with
# the same namePrefix and namespace. It is separate so that `kubectl delete -k` of this one keeps all clusters and backups.
#   kubectl apply -k manifests/setup
#   kubectl apply -k manifests
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
- install.yaml
- volume-reference.yaml
