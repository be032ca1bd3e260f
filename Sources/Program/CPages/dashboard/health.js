// Answers three questions from a cluster's status. An answer has a `tone` (good, warn, bad or soft), a `text` and a `detail`.

const answer = (tone, text, detail = "") => ({ tone, text, detail });
const conditionOf = (cluster, type) => cluster.status.conditions?.find(condition => condition.type === type);
/// Most urgent first, as in `quorate get ec`. Some count only once they have lasted.
const troublesOf = cluster => (cluster.troubles ?? []).filter(({ begins }) => !(parseTime(begins) > now()));
const isStale = cluster => connection.error != null || conditionOf(cluster, "StatusStored")?.status === "False"
  || conditionOf(cluster, "Available")?.reason === "StatusStale";

/// Uses the conditions, because the phase becomes QuorumLost only after spec.recovery.quorumLoss.waitFor.
function availability(cluster) {
  const [{ status }, available] = [cluster, conditionOf(cluster, "Available")];
  if (isStale(cluster)) return answer("warn", "Unknown", "The status is out of date.");
  if (cluster.metadata.deletionTimestamp) return answer("soft", "Being deleted");
  const desired = cluster.spec.external ? status.members?.length ?? 0 : cluster.spec.replicas;
  const ready = `${status.readyReplicas ?? 0} of ${count(desired, "member")} ready`;
  if (status.operation?.type === "Restore") {
    return available?.status === "True" && status.leader
      ? answer("warn", "Serving during a restore", `${ready}.`) : answer("bad", "Being restored");
  }
  if (["Hibernated", "Standby"].includes(available?.reason)) return answer("soft", status.phase, available.message);
  if (available?.reason === "Creating") return answer("soft", "Being created", available.message);
  if (available?.status === "True") {
    // The condition outlasts a leader by a few seconds, so that an election raises no alert.
    if (!status.leader) return answer("bad", "No leader", "An election may be in progress.");
    return answer("good", "Serving", `${ready}; ${status.leader} leads.`);
  }
  if (available?.status !== "False") return answer("warn", "Unknown", available?.message ?? "It has not been observed yet.");
  const texts = { NoSpace: "Refusing writes", Corrupt: "Refusing writes", NoLeader: "No quorum", QuorumLost: "No quorum" };
  return answer("bad", texts[available.reason] ?? "Not serving", `Since ${dateTime(parseTime(available.lastTransitionTime))}.`);
}

/// Local and external members have no host in the status, so their peer address stands for it.
const hostOf = member => member.host || /\/\/(\[.*\]|[^:/]*)/.exec(member.peerURL ?? "")?.[1] || "";

function groupBy(items, key) {
  const groups = new Map();
  for (const item of items) groups.set(key(item), [...groups.get(key(item)) ?? [], item]);
  return [...groups].sort(([left], [right]) => left.localeCompare(right, "en", { numeric: true }));
}

/// The worst case: five healthy voters in zones of 2, 2 and 1 tolerate the loss of two members, but of only one zone.
function faultTolerance(cluster) {
  const quorum = conditionOf(cluster, "Quorate")?.status ?? conditionOf(cluster, "Available")?.status;
  if (isStale(cluster) || !["True", "False"].includes(quorum)) return answer("soft", "Unknown");
  const voters = (cluster.status.members ?? []).filter(member => ![member.state, member.role].includes("Learner"));
  const healthy = voters.filter(member => ["Leader", "Follower"].includes(member.role));
  const needed = Math.floor(voters.length / 2) + 1;
  // The status also lists members that have not joined yet, or have left. Counting them can only lower the result.
  const isExact = voters.length && voters.every(member => ["Ready", "Unhealthy"].includes(member.state));
  const rule = isExact ? `Quorum needs ${needed} of ${count(voters.length, "voter")}.` : "";
  if (quorum === "False") return answer("soft", "Has no quorum", rule);
  const spare = healthy.length - needed;
  if (spare < 1) return answer("warn", "Cannot lose a member", rule);
  const domains = Object.entries({ host: hostOf, zone: member => member.zone }).filter(([, key]) => healthy.every(key))
    .map(([noun, key]) => {
      const groups = groupBy(healthy, key).sort((left, right) => right[1].length - left[1].length);
      let lost = 0;
      return { noun, largest: groups[0][0], tolerated: groups.findIndex(([, members]) => (lost += members.length) > spare) };
    });
  const weakest = domains.find(domain => !domain.tolerated);
  const widest = domains.findLast(domain => domain.tolerated);
  const text = `Can lose ${count(spare, "member")}${widest ? ` or ${count(widest.tolerated, widest.noun)}` : ""}`;
  return weakest ? answer("warn", text, `But not ${weakest.noun} ${weakest.largest}. ${rule}`) : answer("good", text, rule);
}

/// `points` is the listing that the timeline shows, if the page has one. The status does not say where older periods begin.
function recoverability(cluster, points) {
  const standby = conditionOf(cluster, "StandbyReady");
  if (standby) return answer(standby.status === "True" ? "good" : "warn", "By promotion", standby.message);
  const { recoveryWindow: window, lastSnapshot: last, oldestSnapshot: oldest, findings = [] } = cluster.status.backup ?? {};
  if (!window && !last) {
    return cluster.spec.backup ? answer("warn", "No known backup") : answer("warn", "No backups", "Add spec.backup.");
  }
  const obstacle = findings.find(finding => finding.preventsRestore);
  if (obstacle?.severity === "Critical") return answer("bad", "Nothing from its store", obstacle.message);
  if (obstacle) return answer("warn", "Unknown", obstacle.message);
  const isReady = findings.every(({ severity }) => severity === "Info")
    && conditionOf(cluster, "BackupReady")?.status === "True";
  const tone = isStale(cluster) ? "soft" : isReady ? "good" : "warn";
  const first = points?.oldestRestorable ?? parseTime(oldest ?? window?.earliest ?? last.takenAt);
  if (!window) return answer(tone, `Snapshot of ${ageOf(last.takenAt)} ago`,
    `Only snapshots; the oldest is ${age(now() - first)} old.`);
  const { byRevision } = window;
  const start = byRevision?.time ?? window.earliest;
  const earlier = (byRevision ? ` Any revision of the last ${ageOf(byRevision.time)}.` : "")
    + (parseTime(start) - first > 5 ? ` The oldest ${points ? "recovery point" : "snapshot"} is from ${dateTime(first)}.` : "");
  return answer(tone, `${ageOf(window.earliest)} ago to ${ageOf(window.latest)} ago`, `Any point in that time.${earlier}`);
}

/// Its troubles, or else the reason why it is not known to serve.
function problemsOf(cluster) {
  const [troubles, { tone, text, detail }] = [troublesOf(cluster), availability(cluster)];
  if (troubles.length || connection.error != null || !["bad", "warn"].includes(tone)) return troubles;
  const available = conditionOf(cluster, "Available");
  const message = available?.status === "False" ? available.message : detail;
  return [{ what: text, message, remedy: "", urgency: 0, isGrave: tone === "bad" }];
}

/// Conditions that are worth knowing, but are no problem: pairs of a title and a message.
const adviceOf = cluster => (cluster.status.conditions ?? []).filter(({ type, status, reason }) =>
  ["UpdateAdvised", "RestartAdvised", "RequestIgnored"].includes(type) && status === "True" ||
  type === "Synced" && reason === "Differs")
  .map(({ type, message }) => [type === "Synced" ? "Differs from its file" : words(type), message]);
