// What both pages use: elements, text formats and charts.
"use strict";

// Strings become text nodes, so no data is ever parsed as markup.
function fill(element, attributes, children) {
  for (const [name, value] of Object.entries(attributes)) if (value != null) element.setAttribute(name, value);
  element.append(...children.flat(9).filter(child => child != null));
  return element;
}
const html = (tag, attributes = {}, ...children) => fill(document.createElement(tag), attributes, children);
const svg = (tag, attributes = {}, ...children) =>
  fill(document.createElementNS("http://www.w3.org/2000/svg", tag), attributes, children);

const count = (number, noun) => `${number.toLocaleString("en").replaceAll(",", " ")} ${noun}${number === 1 ? "" : "s"}`;
const scenario = name => (name[0].toUpperCase() + name.slice(1)).replaceAll("-", " ");
const sign = passed => html("span", { class: `sign ${passed ? "good" : "bad"}` }, passed ? "✓" : "✕");

/// A span of time: `0.8 ms`, `310 ms`, `2.31 s`, `3 min 20 s`.
function span(seconds) {
  if (seconds == null) return "–";
  const short = value => Number(value.toPrecision(3));
  if (seconds === 0) return "0 s";
  if (seconds < 0.9995) return `${short(seconds * 1000)} ms`;
  if (seconds < 119.5) return `${short(seconds)} s`;
  const whole = Math.round(seconds);
  return `${Math.floor(whole / 60)} min${whole % 60 ? ` ${whole % 60} s` : ""}`;
}

const pen = document.createElement("canvas").getContext("2d");
function textWidth(text) {
  pen.font = `12px ${getComputedStyle(document.body).fontFamily}`;
  return pen.measureText(text).width;
}
function shorten(text, width) {
  if (textWidth(text) <= width) return text;
  let end = text.length;
  while (end > 0 && textWidth(`${text.slice(0, end)}…`) > width) end -= 1;
  return end > 2 ? `${text.slice(0, end).trimEnd()}…` : "";
}

/// Charts above each other on one time axis, with a cursor that follows the pointer and the arrow keys.
/// A subclass sets `view`, which is the visible range in seconds, and implements `show(time)`.
class TimeChart {
  constructor(label) {
    this.box = html("div", { class: "chart", role: "slider", tabindex: 0, "aria-label": label, "aria-valuenow": 0,
      "aria-valuetext": "Arrow keys move through time and read out the values" });
    this.box.addEventListener("pointermove", event => this.show(this.timeAt(event.clientX)));
    this.box.addEventListener("pointerleave", () => this.show(null));
    this.box.addEventListener("blur", () => this.show(null));
    this.box.addEventListener("keydown", event => this.press(event));
  }

  x(time) {
    const [from, to] = this.view;
    return this.left + (time - from) / (to - from) * (this.right - this.left);
  }
  timeAt(clientX) {
    const box = this.box.getBoundingClientRect();
    const part = ((clientX - box.left) * this.width / box.width - this.left) / (this.right - this.left);
    return part < 0 ? null : this.view[0] + Math.min(1, part) * (this.view[1] - this.view[0]);
  }

  begin(width) {
    this.width = Math.max(320, width);
    [this.left, this.right] = [this.width < 640 ? 104 : 176, this.width - 16];
    this.readouts = [];
  }

  /// Shows the parts. The cursor reaches from `top` to `y`, and the axis labels stand below that.
  finish(parts, top, y) {
    this.cursor = svg("g", { visibility: "hidden" },
      svg("line", { y1: top, y2: y + 6, stroke: "var(--ink)" }),
      svg("rect", { y: y + 7, height: 18, rx: 3, fill: "var(--ink)" }),
      svg("text", { y: y + 20, "text-anchor": "middle", class: "inverse" }));
    const stripes = (id, fill, line) => svg("pattern",
      { id, width: 6, height: 6, patternUnits: "userSpaceOnUse", patternTransform: "rotate(45)" },
      svg("rect", { width: 6, height: 6, fill }), svg("line", { y2: 6, stroke: line, "stroke-width": 3 }));
    this.box.replaceChildren(svg("svg", { viewBox: `0 0 ${this.width} ${y + 28}`, "aria-hidden": true },
      svg("defs", {}, stripes("learner", "var(--paper)", "var(--tint)"), stripes("silence", "var(--paper)", "var(--line)")),
      parts, this.cursor));
    fill(this.box, { "aria-valuemin": this.view[0], "aria-valuemax": this.view[1] }, []);
  }

  title(parts, y, text, idle, at) {
    const readout = svg("text", { x: 0, y: y + 26, class: "soft" }, idle);
    parts.push(svg("text", { x: 0, y: y + 10, class: "title" }, text), readout);
    this.readouts.push({ text, readout, idle, at });
  }

  /// Steps over the columns, and the area below them. A value of null leaves a gap.
  area(parts, columns, bottom, height) {
    let [line, shape, isOpen] = ["", "", false];
    const close = () => { if (isOpen) shape += `V${bottom}Z`; isOpen = false; };
    for (const { value, start, end } of columns) {
      if (value == null) { close(); continue; }
      const y = (bottom - height(value)).toFixed(1);
      line += isOpen ? `V${y}H${end.toFixed(1)}` : `M${start.toFixed(1)} ${y}H${end.toFixed(1)}`;
      shape += isOpen ? `V${y}H${end.toFixed(1)}` : `M${start.toFixed(1)} ${bottom}V${y}H${end.toFixed(1)}`;
      isOpen = true;
    }
    close();
    parts.push(svg("path", { d: shape, fill: "var(--tint)", "fill-opacity": 0.5 }),
      svg("path", { d: line, fill: "none", stroke: "var(--accent)", "stroke-width": 1.25 }));
  }

  grid(parts, y, text) {
    parts.push(svg("line", { x1: this.left, x2: this.right, y1: y, y2: y, stroke: "var(--line)" }));
    if (!text || this.width < 640) return;
    parts.push(svg("text", { x: this.left - 8, y: y + 4, class: "tick", "text-anchor": "end" }, text));
  }

  press(event) {
    const step = (this.view[1] - this.view[0]) / (event.shiftKey ? 10 : 100);
    const now = this.time ?? this.view[0];
    const next = { ArrowRight: now + step, ArrowUp: now + step, ArrowLeft: now - step, ArrowDown: now - step,
      Home: this.view[0], End: this.view[1], Escape: null }[event.key];
    if (next === undefined) return;
    event.preventDefault();
    this.show(next === null ? null : Math.min(this.view[1], Math.max(this.view[0], next)));
  }

  moveCursor(time, label) {
    const [line, plate, text] = this.cursor.children;
    const x = this.x(time);
    text.textContent = label;
    const half = textWidth(text.textContent) / 2 + 6;
    const middle = Math.min(this.width - half, Math.max(half, x));
    for (const end of ["x1", "x2"]) line.setAttribute(end, x);
    plate.setAttribute("x", middle - half);
    plate.setAttribute("width", 2 * half);
    text.setAttribute("x", middle);
    this.box.setAttribute("aria-valuenow", time.toFixed(1));
  }
}
