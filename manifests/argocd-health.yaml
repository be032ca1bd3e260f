# Tells Argo CD when Quorate's objects are healthy:
#   kubectl -n argocd patch configmap argocd-cm --patch-file manifests/argocd-health.yaml
data:
  resource.customizations.health.quorate.dev_EtcdCluster: &health |
    local waiting = {status = "Progressing", message = "Waiting for the operator"}
    if obj.status == nil or obj.status.conditions == nil or obj.status.observedGeneration ~= obj.metadata.generation then
      return waiting
    end
    local conditions = {}
    for _, condition in ipairs(obj.status.conditions) do
      if condition.type == "Reconciling" and condition.reason == "AwaitingApproval" then conditions.Paused = condition end
      if condition.status == "True" then conditions[condition.type] = condition end
    end
    local order = {
      {"Paused", "Suspended"}, {"Stalled", "Degraded"}, {"Hibernated", "Suspended"}, {"Ready", "Healthy"},
      {"Reconciling", "Progressing"},
    }
    for _, pair in ipairs(order) do
      if conditions[pair[1]] ~= nil then return {status = pair[2], message = conditions[pair[1]].message} end
    end
    return waiting
  resource.customizations.health.quorate.dev_EtcdSnapshot: *health
  resource.customizations.health.quorate.dev_EtcdRestore: *health
  resource.customizations.health.quorate.dev_EtcdDrill: *health
