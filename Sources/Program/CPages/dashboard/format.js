// The dashboard's text formats. Times are seconds since 1970, and are shown in UTC.

const now = () => Date.now() / 1000;
const parseTime = text => Date.parse(text) / 1000;
const rfc3339 = time => `${new Date(time * 1000).toISOString().slice(0, 19)}Z`;
const dateTime = time => `${rfc3339(time).slice(0, 19).replace("T", " ")} UTC`;
/// A time of today, or a date and a time. It is in UTC unless it has an offset. Anything else is NaN.
function parseTypedTime(typed) {
  const text = /^\s*\d\d:/.test(typed) ? rfc3339(now()).slice(0, 11) + typed.trim() : typed;
  const match = /^(\d{4}-\d\d-\d\d)[T ](\d\d:\d\d(?::\d\d)?)(?:\.\d+)?(?:Z| UTC|([+-]\d\d:\d\d))?$/.exec(text.trim());
  return match ? parseTime(`${match[1]}T${match[2]}${match[3] ?? "Z"}`) : NaN;
}
const ageOf = text => age(now() - parseTime(text));
const words = name => name.replace(/([a-z])([A-Z])/g, (_, left, right) => `${left} ${right.toLowerCase()}`);

/// A span of time in one or two units, as `quorate get` writes ages: `45s`, `5m12s`, `3h`, `12d`.
function age(seconds) {
  const whole = Math.max(0, Math.floor(seconds));
  const pair = (size, unit, smaller, small) => {
    const rest = Math.floor(whole % size / smaller);
    return `${Math.floor(whole / size)}${unit}${rest ? `${rest}${small}` : ""}`;
  };
  if (whole < 120) return `${whole}s`;
  if (whole < 600) return pair(60, "m", 1, "s");
  if (whole < 10800) return `${Math.floor(whole / 60)}m`;
  if (whole < 28800) return pair(3600, "h", 60, "m");
  if (whole < 172800) return `${Math.floor(whole / 3600)}h`;
  if (whole < 691200) return pair(86400, "d", 3600, "h");
  return `${Math.floor(whole / 86400)}d`;
}

/// The seconds of a duration such as `4s584ms`.
function parseDuration(text) {
  const units = { h: 3600, m: 60, s: 1, ms: 0.001 };
  return [...text.matchAll(/([\d.]+)(ms|[hms])/g)].reduce((sum, [, value, unit]) => sum + value * units[unit], 0);
}

function bytes(size) {
  if (!size) return "–";
  const unit = Math.min(5, Math.floor(Math.log2(size) / 10));
  return `${Number((size / 2 ** (10 * unit)).toPrecision(3))} ${["B", "KiB", "MiB", "GiB", "TiB", "PiB"][unit]}`;
}

const shellWord = word => /^[\w@%+=:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`;
