// Keeps a copy of the controller's objects, and fetches the reports of the cluster that is shown.

const collections = { EtcdCluster: "etcdclusters", EtcdRestore: "etcdrestores", EtcdDrill: "etcddrills", Event: "events" };
/// By kind, and then by `NAMESPACE/NAME`.
const objects = Object.fromEntries(Object.keys(collections).map(kind => [kind, new Map()]));
/// When the controller last responded, and why it does not now.
const connection = { lastResponse: null, error: null };

const keyOf = ({ metadata }, name = metadata.name) => `${metadata.namespace ?? "default"}/${name}`;
const pathOf = (kind, { metadata: { name, namespace = "default" } }) =>
  `${kind}/${encodeURIComponent(name)}?namespace=${encodeURIComponent(namespace)}`;

/// The key of the cluster that a restore, a drill or an event is about.
function clusterOf(object) {
  const subject = object.involvedObject;
  if (!subject) return keyOf(object, object.spec.clusterRef);
  return keyOf(object, objects[subject.kind]?.get(keyOf(object, subject.name))?.spec.clusterRef ?? subject.name);
}

const timeOf = object => parseTime(
  object.lastTimestamp ?? object.status?.completedAt ?? object.status?.startedAt ?? object.metadata.creationTimestamp);
/// Newest first.
const related = (kind, cluster) => [...objects[kind].values()].filter(object => clusterOf(object) === keyOf(cluster))
  .sort((left, right) => timeOf(right) - timeOf(left));

async function request(path, signal) {
  const response = await fetch(path, { signal }).catch(error => {
    throw new Error(error.name === "TimeoutError" ? "The controller does not respond."
      : "quorate dashboard does not respond. Start it again, and open the URL that it prints.");
  });
  if (!response.ok) throw new Error((await response.text()).trim());
  return response;
}

/// Returns the query of the watch that continues these lists. The server replaces the namespace.
async function list() {
  const revisions = await Promise.all(Object.entries(collections).map(async ([kind, plural]) => {
    const group = kind === "Event" ? "api/v1" : "apis/quorate.dev/v1alpha1";
    const response = await request(`${group}/namespaces/default/${plural}`, AbortSignal.timeout(20000));
    const { items, metadata } = await response.json();
    objects[kind] = new Map(items.map(item => [keyOf(item), item]));
    return `${plural}=${metadata.resourceVersion}`;
  }));
  return revisions.join("&");
}

/// Applies changes until the stream ends. The controller sends at least a bookmark every 30 s.
async function watch(revisions) {
  const stop = new AbortController();
  const timer = setInterval(() => { if (now() - connection.lastResponse > 40) stop.abort(); }, 1000);
  try {
    const reader = (await request(`watch?${revisions}`, stop.signal)).body.pipeThrough(new TextDecoderStream()).getReader();
    for (let rest = ""; ;) {
      const { value, done } = await reader.read();
      if (done) return;
      connection.lastResponse = now();
      const lines = (rest + value).split("\n");
      rest = lines.pop();
      for (const { type, object } of lines.filter(line => line).map(line => JSON.parse(line))) {
        if (type === "ERROR") return;
        if (type === "DELETED") objects[object.kind]?.delete(keyOf(object));
        if (type === "ADDED" || type === "MODIFIED") objects[object.kind]?.set(keyOf(object), object);
      }
    }
  } finally {
    clearInterval(timer);
    stop.abort();
  }
}

async function follow(onChange) {
  for (let delay = 1; ; delay = Math.min(delay * 2, 15)) {
    const start = now();
    const revisions = await list().catch(error => { connection.error = error.message; });
    if (revisions) Object.assign(connection, { lastResponse: now(), error: null });
    setTimeout(onChange);
    // However a watch ends, the next list shows whether something is wrong.
    if (revisions) await watch(revisions).catch(() => {});
    if (now() - start > 20) delay = 0.5;
    await new Promise(resolve => setTimeout(resolve, delay * 1000 * (0.75 + Math.random() / 2)));
  }
}

/// A report that is fetched again after `interval` seconds, while the page is visible. It has a `value` or an `error`.
class PolledReport {
  constructor(path, interval, onChange) {
    Object.assign(this, { path, interval, onChange, dueAt: 0 });
  }

  /// A new `version` makes it due at once.
  async refresh(version) {
    if (this.isLoading || document.hidden || now() < this.dueAt && version === this.version) return;
    Object.assign(this, { isLoading: true, version });
    try {
      [this.value, this.error] = [await (await request(this.path)).json(), null];
    } catch (error) {
      [this.value, this.error] = [null, error.message];
    }
    Object.assign(this, { isLoading: false, dueAt: now() + (this.error ? 15 : this.interval) });
    this.onChange();
  }
}
