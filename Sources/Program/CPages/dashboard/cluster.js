// The page of one cluster.

const section = (title, ...content) => html("section", {}, html("h2", {}, title), content);
const hint = text => html("p", { class: "soft full" }, text);
const ago = time => html("td", { class: "soft", title: time ? dateTime(time) : null }, time ? `${age(now() - time)} ago` : "");
const listTable = rows => html("table", { class: "list cards" }, html("tbody", {}, rows.map(cells => html("tr", {}, cells))));
const command = text => html("div", { class: "command" },
  html("code", {}, text.split(/( )/).map(word => word === " " ? word : html("span", {}, word))),
  html("button", { "data-copy": text }, page.copied === text ? "Copied" : "Copy"));
const describe = cluster => `${cluster.program} describe ec ${shellWord(cluster.metadata.name)}`;

const problemNotice = (cluster, problem) => html("div", { class: `notice ${problem.isGrave ? "bad" : "warn"}` },
  html("strong", {}, problem.what), html("p", {}, problem.message), problem.remedy ? html("p", {}, problem.remedy) : null,
  // The text may name another command, so the general one has its own label.
  problem.command ? command(problem.command) : [html("p", {}, "To see the full status:"), command(describe(cluster))]);

function activity({ spec, status: { operation, jobs = [], blocked = [] } }) {
  const row = (time, title, ...content) =>
    [ago(parseTime(time)), html("td", {}, html("strong", {}, title)), html("td", { class: "full" }, content)];
  const rows = [
    spec.paused ? row(null, "Paused", "The controller changes nothing.") : null,
    operation && row(operation.startedAt, words(operation.type), `${operation.intent ?? ""} Step: ${words(operation.step)}.`),
    ...jobs.map(job => row(job.startedAt, job.type,
      job.totalBytes ? html("progress", { value: job.doneBytes ?? 0, max: job.totalBytes }) : null,
      [job.target, job.message].filter(text => text).join(": "))),
    ...blocked.map(one => row(one.since, "Blocked", `${one.action}: ${one.reason}`,
      one.unblockedWhen ? hint(`Continues when: ${one.unblockedWhen}`) : null)),
  ].filter(row => row);
  return rows.length ? section("Activity", listTable(rows)) : null;
}

function memberCard(member, isCurrent) {
  const tone = !isCurrent ? "soft" : { Ready: "good", Unhealthy: "bad" }[member.state] ?? "warn";
  const state = member.state === "Ready" && member.role || member.state;
  const [, address, port] = /^(.*?)(:\d+)?$/s.exec(member.endpoint ?? "");
  return html("div", { class: "member" },
    html("p", { class: "row" }, html("strong", {}, member.name), html("span", { class: tone },
      `${{ Leader: "◆", Follower: "●", Unhealthy: "✕" }[state] ?? "○"} ${state}`,
      member.unhealthySince ? ` for ${ageOf(member.unhealthySince)}` : null)),
    html("small", {}, address, html("span", { class: "whole" }, port)),
    html("small", {}, [member.zone && `host ${hostOf(member)}`,
      member.version && `${member.engine === "Native" ? "native" : "etcd"} ${member.version}`,
      member.dbSize && `${bytes(member.dbSize)}, ${bytes(member.dbSizeInUse)} in use`].filter(text => text).join(" · ")),
    (member.errors ?? []).map(error => html("p", { class: "bad" }, error)));
}

function members(cluster) {
  const groups = groupBy(cluster.status.members ?? [], member =>
    member.zone ? `Zone ${member.zone}` : hostOf(member) ? `Host ${hostOf(member)}` : "Not placed");
  // A single location gets a tile for each member.
  const tiles = groups.length === 1 ? groups[0][1].map(member => [groups[0][0], [member]]) : groups;
  return section("Members", tiles.length ? html("div", { class: "tiles" }, tiles.map(([title, members]) =>
    html("div", { class: "tile" }, html("small", {}, title), members.map(member => memberCard(member, !isStale(cluster))))))
    : hint("None are known."));
}

function restoreRow(restore) {
  const { phase, message, report: { summary, possiblyLost: lost, sources = [], timing = [], movedAside = [] } = {} } =
    restore.status;
  // A preview describes the cluster as it was then, so its losses and its approval command must not look current.
  if (phase === "AwaitingApproval") {
    return [ago(timeOf(restore)), html("td", { class: "soft" }, "Preview"),
      html("td", { class: "full" }, `${restore.metadata.name} has not been approved.`)];
  }
  // Only a request that was refused before it began has a reason. Unapproved, that is a preview which was cancelled or expired.
  if (phase === "Failed" && restore.status.reason && (!restore.spec.approved || restore.status.reason === "Withdrawn")) {
    return [ago(timeOf(restore)), html("td", { class: "soft" }, "Not run"), html("td", { class: "full" }, message)];
  }
  const details = [...sources, ...timing, ...movedAside.map(path => `The old data is in ${path}`)];
  const revisions = lost && (lost.first === lost.last ? `revision ${lost.first}` : `revisions ${lost.first} to ${lost.last}`);
  return [ago(timeOf(restore)), html("td", { class: { Succeeded: "good", Failed: "bad" }[phase] ?? "warn" }, words(phase)),
    html("td", { class: "full" }, [...new Set([summary, message])].map(text => html("p", {}, text)),
      lost ? html("p", { class: "warn" }, `Writes may be lost, including ${revisions}.`) : null,
      details.length ? html("details", {}, html("summary", {}, "Sources"), details.map(hint)) : null)];
}

const drillSummary = ({ unavailable = "0s", recovery, lostWrites = 0 }) =>
  [`unavailable for ${span(parseDuration(unavailable))}`,
  recovery ? `recovered after ${span(parseDuration(recovery))}` : "not recovered", count(lostWrites, "lost write")].join(", ");
const reportLink = run => run.status.report ? { href: pathOf("drills", run), target: "_blank", rel: "noopener" } : {};

/// The last runs of one scenario, newest first, as bars of their recovery times.
function scenarioRow(name, results) {
  const seconds = results.map(result => result.recovery ? parseDuration(result.recovery) : null);
  const bars = results.map(({ run, passed }, index) => {
    const height = seconds[index] == null ? 32 : Math.max(3, 32 * seconds[index] / Math.max(0.001, ...seconds));
    const x = 10 * (results.length - 1 - index);
    return svg("a", reportLink(run),
      svg("title", {}, `${passed ? "Passed" : "Failed"} at ${dateTime(timeOf(run))}: ${drillSummary(results[index])}`),
      svg("rect", { x, y: 32 - height, width: 8, height, fill: passed ? "var(--tint)" : "var(--bad)" }));
  });
  const [last] = results;
  return [ago(timeOf(last.run)), html("td", {}, sign(last.passed), html("a", reportLink(last.run), scenario(name))),
    html("td", { class: "full" }, drillSummary(last),
      hint(`${results.filter(one => one.passed).length} of ${results.length} passed`)),
    html("td", { class: "runs" }, svg("svg", { viewBox: "0 0 300 32" }, bars))];
}

function drills(cluster) {
  const all = related("EtcdDrill", cluster);
  // A schedule repeats the results of its last run.
  const results = all.filter(run => !run.spec.schedule)
    .flatMap(run => (run.status.results ?? []).map(one => ({ ...one, run })));
  const unfinished = all.filter(({ status }) => !status.results?.length && status.message)
    .filter(run => !results.length || run.spec.schedule || timeOf(run) > timeOf(results[0].run));
  return section("Drills",
    listTable(groupBy(results, one => one.scenario).map(([name, own]) => scenarioRow(name, own.slice(0, 30)))),
    results.length ? html("small", {},
      "Bars are recovery times, oldest first. Each opens its report.") : hint("No results yet."),
    listTable(groupBy(unfinished, run => run.status.message).slice(0, 5).map(([message, [run]]) => [ago(timeOf(run)),
      html("td", { class: run.status.phase === "Failed" ? "bad" : null }, run.status.phase),
      html("td", { class: "full" }, `${run.metadata.name}: ${message}`)])),
    all.filter(({ spec, status }) => status.nextScheduledTime && !spec.suspend).map(({ metadata, status }) =>
      hint(`${metadata.name} runs next at ${dateTime(parseTime(status.nextScheduledTime))}.`)));
}

function events(cluster) {
  const rows = related("Event", cluster).slice(0, 12).map(event => [ago(timeOf(event)),
    html("td", { class: event.type === "Warning" ? "warn" : null }, event.reason),
    html("td", { class: "full" }, event.message, event.count > 1 ? html("small", {}, ` × ${event.count}`) : null)]);
  const conditions = cluster.status.conditions ?? [];
  return section("Events", rows.length ? listTable(rows) : hint("None recently."),
    html("details", {}, html("summary", {}, count(conditions.length, "condition")), listTable(conditions.map(one => [
      ago(parseTime(one.lastTransitionTime)), html("td", {}, `${one.type}: ${one.status}`),
      html("td", { class: "full" }, one.message || words(one.reason))]))));
}

/// The reports and charts of a cluster, and the point in time that the user chose.
class ClusterPage {
  constructor(cluster) {
    this.key = keyOf(cluster);
    this.trends = new PolledReport(pathOf("trends", cluster), 15, render);
    // This lists the backup store, which can cost many requests.
    this.backups = new PolledReport(pathOf("backups", cluster), 60, render);
    this.trendChart = new TrendChart("Time in the last hour");
    this.recoveryChart = new RecoveryChart(time => {
      this.time = time;
      document.getElementById("time").value = rfc3339(time);
      render();
    });
    this.length = Infinity;
  }

  content(cluster) {
    const { backup = {}, clusterID } = cluster.status;
    this.trends.refresh();
    this.backups.refresh([clusterID, backup.lastSnapshot?.uri, backup.verification?.proofs?.at(-1)?.time].join());
    const points = this.backups.value && new RecoveryPoints(this.backups.value, cluster);
    const answers = { "Is it serving?": availability, "What can it survive?": faultTolerance,
      "What can be restored?": recoverability };
    const restores = related("EtcdRestore", cluster);
    const { value: trends, error } = this.trends;
    return [
      html("div", { class: "tiles" }, Object.entries(answers).map(([question, ask]) => {
        const { tone, text, detail } = ask(cluster, points);
        return html("div", { class: `tile answer ${tone}` },
          html("small", {}, question), html("strong", {}, text), html("p", {}, detail));
      })),
      [problemsOf(cluster).map(problem => problemNotice(cluster, problem)),
        adviceOf(cluster).map(([title, text]) =>
          html("div", { class: "notice soft" }, html("strong", {}, title), html("p", {}, text)))],
      activity(cluster), members(cluster), section("Recovery timeline", this.timeline(cluster, points, restores)),
      section("Last hour", trends?.samples?.length ? chartSlot(this.trendChart, trends, !!cluster.spec.backup?.archive)
        : hint(error ? "The measurements could not be read." : (trends
          ? "No measurements yet. Only the leading controller has them." : "Loading…"))),
      restores.length ? section("Restores", listTable(restores.slice(0, 10).map(restoreRow))) : null,
      drills(cluster), events(cluster),
    ];
  }

  timeline(cluster, points, restores) {
    const { value: report, error } = this.backups;
    if (!report) return hint(error ? `The backups could not be listed: ${error}` : "Listing the backups…");
    const notes = [(report.damaged ?? []).map(({ name, reason }) => html("p", { class: "bad full" }, `${name}: ${reason}`)),
      report.unsent?.seconds > 30 ? hint(`The last ${age(report.unsent.seconds)} are only on the controller's host.`) : null,
      (report.notes ?? []).map(note => hint(`Note: ${note}`))];
    if (!Number.isFinite(points.start)) return [hint("No backup was found."), notes];
    const point = points.atOrBefore(this.time ?? Math.floor(points.end));
    const marks = restores.filter(restore => restore.status.phase === "Succeeded")
      .map(restore => ({ time: parseTime(restore.status.startedAt) }));
    // The archive may have reached the chosen time since the listing. An older point would then lose writes needlessly.
    const isUnlisted = this.time > points.end && this.time <= now() && points.listedAt < this.time + 10;
    if (isUnlisted) this.backups.dueAt = Math.min(this.backups.dueAt, now() + 2);
    const swatch = (fill, text) =>
      html("span", {}, svg("svg", { viewBox: "0 0 28 12" }, svg("rect", { width: 28, height: 12, fill })), text);
    const lead = this.time == null ? "The last listed point is" : point?.time === this.time ? "The chosen point is"
      : "That time is not covered. The last point before it is";
    return [
      chartSlot(this.recoveryChart, points, marks, this.length, point),
      html("div", { class: "legend" },
        Object.entries(snapshotMarks).map(([state, [mark, tone]]) => html("span", { class: tone }, `${mark} ${state}`)),
        swatch("var(--tint)", "any point"), swatch("var(--warn)", "gap"), swatch("url(#silence)", "not archived"),
        html("span", {}, `Listed ${age(now() - points.listedAt)} ago`)),
      html("div", { class: "row picker" },
        html("label", {}, "Click the timeline, or enter a time: ",
          html("input", { id: "time", size: 22, placeholder: rfc3339(points.end) })),
        html("nav", { "aria-label": "Time range" },
          Object.entries({ Hour: 3600, Day: 86400, All: Infinity }).map(([name, length]) =>
          html("button", { "data-length": length, "aria-pressed": length === this.length }, name)))),
      isUnlisted ? hint("Listing the backups again for that time…")
      : point ? [html("p", { class: this.time > point.time ? "warn" : null },
        `${lead} ${dateTime(point.time)}, from ${point.label}. `,
        cluster.spec.external ? "To write it to a file:" : "To preview its restore:"), command(point.command)]
        : html("p", { class: "warn" },
          Number.isNaN(this.time) ? `Enter a time such as ${rfc3339(points.end)}.` : "No usable backup is that old."),
      notes,
    ];
  }
}
