# What outlives the operator. Deleting it deletes every cluster, and every backup that is not in a bucket.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
- setup.yaml
