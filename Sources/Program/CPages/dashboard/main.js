// The list of clusters, navigation, and the redrawing of the page.

const page = { filter: "", copied: null, cluster: null };

function clusterRows({ cluster, name, problems }) {
  const { spec, status } = cluster;
  const cell = (title, { tone, text, detail }, mark = "") =>
    html("td", { class: mark || tone !== "good" ? tone : null, "data-title": title, title: detail }, mark + text);
  const serving = availability(cluster);
  const notes = [spec.paused && "Paused", status.operation && words(status.operation.type),
    ...(status.jobs ?? []).map(job => job.type), ...adviceOf(cluster).map(([title]) => title)].filter(text => text);
  const others = problems.slice(1).map(problem => problem.what);
  return [
    html("tr", {}, html("th", {}, html("a", { href: `#${keyOf(cluster)}` }, name),
      spec.external && html("small", {}, " external")),
      cell("Status", serving, { good: "● ", bad: "✕ " }[serving.tone] ?? "○ "),
      cell("Fault tolerance", faultTolerance(cluster)),
      cell("Can restore", recoverability(cluster)),
        html("td", { "data-title": "Activity" }, [...new Set(notes)].join(", ") || null)),
    problems.length ? html("tr", { class: "cause" }, html("td", { colspan: 5, class: "full" },
      problemNotice(cluster, problems[0]), others.length ? hint(`Also: ${others.join("; ")}`) : null)) : null,
  ];
}

function overview(clusters) {
  if (!clusters.length)
    return [hint("There are no clusters here. Apply a spec, or add --all-namespaces to quorate dashboard.")];
  const hasNamespaces = new Set(clusters.map(cluster => cluster.metadata.namespace)).size > 1;
  const rows = clusters.map(cluster =>
    ({ cluster, name: hasNamespaces ? keyOf(cluster) : cluster.metadata.name, problems: problemsOf(cluster) }))
    .filter(({ name }) => name.includes(page.filter.trim().toLowerCase()))
    .sort((left, right) => left.name.localeCompare(right.name, "en", { numeric: true }));
  const urgent = rows.filter(row => row.problems.length)
    .sort((left, right) => left.problems[0].urgency - right.problems[0].urgency);
  const rest = rows.filter(row => !row.problems.length);
  const table = (title, rows) => !rows.length ? null : section(title, html("table", { class: "clusters cards" },
    html("thead", {}, html("tr", {},
      ["Cluster", "Status", "Fault tolerance", "Can restore", "Activity"].map(name => html("th", {}, name)))),
    html("tbody", {}, rows.map(clusterRows))));
  return [html("input", { id: "filter", type: "search", placeholder: "Filter by name", "aria-label": "Filter by name",
    value: page.filter }),
  table(needAttention(urgent.length), urgent), table(`${count(rest.length, "cluster")} without known problems`, rest)];
}

const needAttention = number => `${count(number, "cluster")} need${number === 1 ? "s" : ""} attention`;

/// Charts are drawn after the rest of the page, because they need their width.
const pendingCharts = [];
function chartSlot(chart, ...data) {
  return html("figure", { "data-chart": pendingCharts.push({ chart, data }) - 1 });
}

/// Gives `element` the children of `wanted`. Unchanged nodes stay, and so do the focus, the selection and open details.
function updateChildren(element, wanted) {
  const [current, next] = [[...element.childNodes], [...wanted.childNodes]];
  for (const surplus of current.slice(next.length)) surplus.remove();
  next.forEach((node, index) => {
    const old = current[index];
    if (!old) return element.append(node);
    if (old.isEqualNode(node)) return;
    if (old.nodeName !== node.nodeName || node.nodeType === Node.TEXT_NODE) return old.replaceWith(node);
    for (const name of old.getAttributeNames()) if (name !== "open" && !node.hasAttribute(name)) old.removeAttribute(name);
    for (const { name, value } of node.attributes) if (old.getAttribute(name) !== value) old.setAttribute(name, value);
    if (!node.hasAttribute("data-chart")) updateChildren(old, node);
  });
}

function render() {
  const [root, clusters] = [document.getElementById("page"), [...objects.EtcdCluster.values()]];
  const cluster = clusters.length === 1 ? clusters[0] : objects.EtcdCluster.get(location.hash.slice(1));
  if ((cluster && keyOf(cluster)) !== page.cluster?.key) {
    page.cluster = cluster && new ClusterPage(cluster);
    root.replaceChildren();
    scrollTo(0, 0);
  }
  const { error, lastResponse } = connection;
  const urgent = clusters.filter(cluster => problemsOf(cluster).length).length;
  document.title = error != null ? "Not connected" : urgent ? needAttention(urgent) : "Quorate";
  const parts = [
    html("header", { class: "row" }, html("h1", {}, cluster?.metadata.name ?? "Clusters"),
      cluster && html("span", { class: "soft" },
        `${cluster.spec.external ? "External cluster" : "Cluster"} in ${cluster.metadata.namespace ?? "default"}`),
      cluster && clusters.length > 1 ? html("a", { href: "#" }, "All clusters") : null,
      html("p", { role: "status", class: error != null ? "bad" : "soft" },
        error != null ? "Not connected" : lastResponse == null ? "Connecting…" : "Live · times in UTC")),
    error == null ? null : html("div", { class: "notice bad" }, html("strong", { role: "alert" }, error),
      lastResponse && html("p", {}, `This data is ${age(now() - lastResponse)} old.`)),
    ...lastResponse == null ? [] : cluster ? page.cluster.content(cluster) : overview(clusters),
  ];
  // Each part keeps its position when another appears.
  updateChildren(root, html("main", {}, parts.map(part => html("div", {}, part))));
  pendingCharts.splice(0).forEach(({ chart, data }, index) => {
    const slot = root.querySelector(`[data-chart="${index}"]`);
    if (slot.firstChild !== chart.box) slot.replaceChildren(chart.box);
    chart.draw(...data);
  });
}

addEventListener("click", async ({ target }) => {
  const { copy, length } = target.dataset;
  if (length) page.cluster.length = Number(length);
  if (copy) {
    // The selection can be copied by hand if the browser denies access to the clipboard.
    getSelection().selectAllChildren(target.previousSibling);
    page.copied = await navigator.clipboard.writeText(copy).then(() => copy, () => null);
  }
  if (copy || length) render();
});
addEventListener("input", ({ target }) => {
  if (target.id === "filter") page.filter = target.value;
  if (target.id === "time") page.cluster.time = target.value.trim() ? parseTypedTime(target.value) : null;
  render();
});
for (const event of ["hashchange", "resize", "visibilitychange"]) addEventListener(event, render);
setInterval(render, 1000);
render();
follow(render);
