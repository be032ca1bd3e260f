# Tells Argo CD when an EtcdCluster or an EtcdRestore is healthy:
#   kubectl -n argocd patch configmap argocd-cm --patch-file manifests/argocd-health.yaml
data:
  resource.customizations.health.quorate.dev_EtcdCluster: |
    local waiting = {status = "Progressing", message = "Waiting for the operator"}
    if obj.status == nil or obj.status.conditions == nil or obj.status.observedGeneration ~= obj.metadata.generation then
      return waiting
    end
    local conditions = {}
    for _, condition in ipairs(obj.status.conditions) do
      if condition.status == "True" then conditions[condition.type] = condition end
    end
    for _, pair in ipairs({{"Paused", "Suspended"}, {"Stalled", "Degraded"}, {"Ready", "Healthy"}, {"Reconciling", "Progressing"}}) do
      if conditions[pair[1]] ~= nil then return {status = pair[2], message = conditions[pair[1]].message} end
    end
    return waiting
  resource.customizations.health.quorate.dev_EtcdRestore: |
    if obj.status == nil or obj.status.phase == nil then
      return {status = "Progressing", message = "Waiting for the operator"}
    end
    local health = {Succeeded = "Healthy", Failed = "Degraded", AwaitingApproval = "Suspended"}
    return {status = health[obj.status.phase] or "Progressing", message = obj.status.message}
