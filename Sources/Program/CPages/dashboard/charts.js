// The dashboard's charts: the last hour of a cluster, and the times to which it can be restored.

/// A chart whose axis shows the time of day, or dates.
class ClockChart extends TimeChart {
  axis(bottom) {
    const [from, to] = this.view;
    const shortest = (to - from) * 72 / (this.right - this.left);
    const step = [5, 15, 30, 60, 120, 300, 600, 1800, 3600, 10800, 21600, 43200].find(step => step >= shortest)
      ?? Math.ceil(shortest / 86400) * 86400;
    const parts = [];
    for (let time = Math.ceil(from / step) * step; time <= to; time += step) {
      const x = this.x(time);
      const label = time % 86400 ? rfc3339(time).slice(11, step < 60 ? 19 : 16) : rfc3339(time).slice(5, 10);
      parts.push(svg("line", { x1: x, x2: x, y1: 0, y2: bottom, stroke: "var(--line)" }),
        svg("text", { x: Math.min(x, this.width - 26), y: bottom + 14, class: "tick", "text-anchor": "middle" }, label));
    }
    return parts;
  }

  show(time) {
    this.time = time;
    this.cursor.setAttribute("visibility", time == null ? "hidden" : "visible");
    for (const { readout, idle, at } of this.readouts) readout.textContent = time == null ? idle : at(time);
    if (time == null) return;
    this.moveCursor(time, dateTime(time));
    const values = this.readouts.map(({ text, readout }) => `${text}: ${readout.textContent}`);
    this.box.setAttribute("aria-valuetext", [dateTime(time), ...values].join(", "));
  }
}

class TrendChart extends ClockChart {
  /// Seconds for which a sample is shown if no other follows it.
  static maxAge = 45;

  draw({ time, samples: reported }, hasArchive) {
    const samples = reported.map(sample => ({ ...sample, time: parseTime(sample.time) }));
    const end = parseTime(time);
    this.view = [Math.max(end - 3600, Math.min(end - 60, samples[0].time)), end];
    this.begin(this.box.clientWidth);
    const quota = samples.findLast(sample => sample.quotaBytes)?.quotaBytes;
    const series = [
      ["Database", sample => sample.databaseBytes, bytes, quota],
      ["Writes", sample => sample.revisionsPerMinute / 60, rate => `${Number(rate.toPrecision(3))}/s`],
      ["WAL sync p99", sample => sample.syncMicroseconds / 1e6, span],
      ["Archive lag", sample => sample.archiveLagSeconds, span],
    ].slice(0, hasArchive ? 4 : 3);
    const parts = [];
    series.forEach((one, index) => this.series(parts, 8 + 54 * index, samples, ...one));
    const bottom = 54 * series.length - 6;
    this.finish([this.axis(bottom + 6), parts], 0, bottom);
    this.show(this.time);
  }

  series(parts, y, samples, title, read, format, quota) {
    const height = 40;
    const valueOf = sample => sample && Number.isFinite(read(sample)) ? read(sample) : null;
    const top = Math.max(quota ?? 0, ...samples.map(valueOf));
    const columns = samples.flatMap((sample, index) => {
      const next = samples[index + 1]?.time ?? this.view[1];
      const end = Math.min(next, sample.time + TrendChart.maxAge);
      const column = { value: valueOf(sample), start: Math.max(this.left, this.x(sample.time)), end: this.x(end) };
      return end < this.view[0] ? [] : end < next ? [column, { value: null }] : [column];
    });
    this.grid(parts, y, top ? format(top) : null);
    this.grid(parts, y + height, null);
    this.area(parts, columns, y + height, value => top ? value / top * height : 0);
    if (quota) {
      const level = y + height * (1 - quota / top);
      parts.push(svg("path", { d: `M${this.left} ${level}H${this.right}`, stroke: "var(--bad)", "stroke-dasharray": "5 3" }),
        svg("text", { x: this.left + 4, y: level + 13, class: "tick halo" }, `quota ${bytes(quota)}`));
    }
    const at = time => {
      const value = valueOf(samples.findLast(sample => sample.time <= time && time <= sample.time + TrendChart.maxAge));
      return value == null ? "no data" : format(value) + (quota ? `, ${Math.round(100 * value / quota)}%` : "");
    };
    this.title(parts, y, title, at(this.view[1]), at);
  }
}

const snapshotMarks = {
  verified: ["●", "good"], "not verified": ["○", "soft"], unusable: ["○", "warn"], damaged: ["✕", "bad"],
};

/// A cluster's backups, with times in seconds and oldest first.
class RecoveryPoints {
  constructor(report, cluster) {
    this.cluster = cluster;
    this.listedAt = parseTime(report.time);
    this.ranges = (report.stretches ?? []).map(range =>
      ({ ...range, start: parseTime(range.earliest), end: parseTime(range.latest) }));
    const verifications = cluster.status.backup?.verification?.proofs ?? [];
    const damaged = verifications.filter(one => (report.damaged ?? []).some(({ name }) => name === one.snapshot));
    this.snapshots = [...report.snapshots, ...damaged].map(row => ({ ...row, time: parseTime(row.takenAt),
      state: !row.uri ? "damaged" : row.unusableReason ? "unusable" : row.verifiedAt ? "verified" : "not verified" }))
        .sort((left, right) => left.time - right.time);
    const times = [...this.snapshots.map(row => row.time), ...this.ranges.flatMap(range => [range.start, range.end])];
    [this.start, this.end] = [Math.min(...times), Math.max(...times)];
    const starts = [...this.snapshots.filter(row => row.uri && !row.unusableReason).map(row => row.time),
      ...this.ranges.map(range => range.start)];
    this.oldestRestorable = starts.length ? Math.min(...starts) : null;
  }

  rangeAt(time) { return this.ranges.findLast(range => range.start <= time && time <= range.end); }

  /// The last point at or before a whole second that can be restored, with its command; null if there is none.
  atOrBefore(time) {
    const { program, metadata, spec } = this.cluster;
    const identity = row => row.recipientIDs?.length ? " --identity KEY_FILE" : "";
    const points = [
      ...this.snapshots.filter(row => row.uri && !row.unusableReason && Math.floor(row.time) <= time).map(row => ({
        time: Math.floor(row.time), label: `the snapshot of revision ${row.revision} (${row.state})`,
        command: spec.external
          ? `quorate restore-files --from ${shellWord(row.uri)}${identity(row)} --snapshot-file restored.db`
          : `${program} restore ${shellWord(metadata.name)} --from ${shellWord(row.uri)}`,
      })),
      ...this.ranges.filter(range => range.start <= time && range.command).map(range => ({
        time: Math.min(time, range.end), label: "the WAL archive",
        command: range.command.replace(`--to-time ${range.latest}`, `--to-time ${rfc3339(Math.min(time, range.end))}`),
      })),
    ];
    return points.reduce((best, point) => best?.time > point.time ? best : point, null);
  }
}

class RecoveryChart extends ClockChart {
  /// `onChoose` gets the time that was clicked, or reached with the arrow keys.
  constructor(onChoose) {
    super("Point in time to restore");
    this.box.addEventListener("click", event => {
      const time = this.timeAt(event.clientX) ?? this.view[0];
      onChoose(Math.floor(this.points.rangeAt(time) ? time : this.nearest(this.points.snapshots, time)?.time ?? time));
    });
    this.box.addEventListener("keydown", event => {
      if (event.defaultPrevented && this.time != null) onChoose(Math.floor(this.time));
    });
  }

  /// The mark that a pointer at this time touches.
  nearest(marks, time) {
    const distance = mark => Math.abs(this.x(mark.time) - this.x(time));
    return marks.filter(mark => distance(mark) < 8).sort((left, right) => distance(left) - distance(right))[0];
  }

  /// Shows at most the last `length` seconds of the backups.
  draw(points, restores, length, chosen) {
    this.points = points;
    this.view = [Math.min(points.listedAt - 10, Math.max(points.start, points.listedAt - length)), points.listedAt];
    this.begin(this.box.clientWidth);
    const parts = [];
    const isVisible = ({ time }) => time >= this.view[0] - 1 && time <= this.view[1];
    const bar = (start, end, fill) => {
      const x = Math.max(this.left, this.x(start));
      if (end > this.view[0]) parts.push(svg("rect", { x, y: 42, width: Math.max(2, this.x(end) - x), height: 22, fill }));
    };
    this.title(parts, 2, "Snapshots", String(points.snapshots.length), time =>
      this.nearest(points.snapshots, time)?.state ?? "");
    for (const { time, state } of points.snapshots.filter(isVisible)) {
      const [x, stroke] = [this.x(time), `var(--${snapshotMarks[state][1]})`];
      parts.push(state === "damaged" ? svg("path", { d: `M${x - 5} 11l10 10m0-10l-10 10`, stroke, "stroke-width": 2.5 })
        : svg("circle",
          { cx: x, cy: 16, r: 4, stroke, "stroke-width": 1.5, fill: state === "verified" ? stroke : "var(--paper)" }));
    }
    bar(...this.view, "url(#silence)");
    for (const { start, end } of points.ranges) bar(start, end, "var(--tint)");
    // Drawn last, so that a gap of seconds shows among weeks.
    const gaps = points.ranges.slice(1).map((range, index) => [points.ranges[index].end, range.start])
      .filter(([start, end]) => end - start > 1);
    for (const gap of gaps) bar(...gap, "var(--warn)");
    this.title(parts, 40, "WAL archive", !points.ranges.length ? "none" : gaps.length ? count(gaps.length, "gap") : "no gaps",
      time => points.rangeAt(time) ? "covered" : "not covered");
    if (restores.length) {
      this.title(parts, 78, "Restores", String(restores.length), time => this.nearest(restores, time) ? "one began here" : "");
    }
    for (const { time } of restores.filter(isVisible)) {
      parts.push(svg("path", { d: `M${this.x(time)} 85l6 6l-6 6l-6-6z`, fill: "var(--ink)" }));
    }
    const bottom = restores.length ? 104 : 66;
    if (chosen && isVisible(chosen)) {
      parts.push(svg("path",
        { d: `M${this.x(chosen.time)} ${bottom + 6}V6l-4-5h8l-4 5`, stroke: "var(--ink)", fill: "var(--ink)" }));
    }
    this.finish([this.axis(bottom + 6), parts], 0, bottom);
    this.show(this.time);
  }
}
