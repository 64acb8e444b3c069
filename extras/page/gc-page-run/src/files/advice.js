// Lays out an answer of `kubectl gc why`: the data at stake, the fix, the risky steps, and the evidence.
// All sentences and commands are the plugin's, and so is the judgement of which step is risky.

import { command, fold, html, note, plural, time } from "./dom.js";

const OF_DATA = ["Destroys", "Stays", "Keep"];
const OF_RISKS = ["If removed", "If forced", "Then"];
/// More commands for one step are folded.
const COMMANDS_MAX = 2;

const withLabel = (rows, labels) => rows.filter(({ label }) => labels.includes(label));

/// Joins consecutive rows with the same text, such as one command for each namespace.
function joined(rows) {
  const steps = [];
  for (const { label, text, command: line } of rows) {
    const last = steps.at(-1);
    if (last?.label !== label || last.text !== text) steps.push({ label, text, lines: [] });
    if (line) steps.at(-1).lines.push(line);
  }
  return steps;
}

function commands(id, lines) {
  if (lines.length <= COMMANDS_MAX) return lines.map((line) => command(line));
  return [command(lines[0]), fold(id, "more", plural(lines.length - 1, "more command"), lines.slice(1).map((line) => command(line)))];
}

/// A name such as gc-daemon keeps its spelling.
const sentence = (text) => text.replace(/^[a-z](?=[a-z]*([ ,;:]|$))/, (letter) => letter.toUpperCase());

const stepList = (id, rows) => html("ul", { class: "steps" }, joined(rows).map(({ text, lines }, index) =>
  html("li", {}, html("p", {}, sentence(text)), commands(`${id}-${index}`, lines))));

function factList(id, rows) {
  if (rows.length === 0) return "";
  return html("dl", {}, joined(rows).map(({ label, text, lines }, index, all) => [
    html("dt", {}, label === all[index - 1]?.label ? "" : label),
    html("dd", {}, text, commands(`${id}-${index}`, lines)),
  ]));
}

/// One cause. What a fix destroys comes before the fix.
function advice(id, { title, rows }) {
  const data = withLabel(rows, OF_DATA);
  const fixes = withLabel(rows, ["Fix"]);
  const gentle = fixes.filter(({ isRisky }) => !isRisky);
  const risky = fixes.filter(({ isRisky }) => isRisky);
  const risks = risky.length > 0 ? withLabel(rows, OF_RISKS) : [];
  const evidence = rows.filter((row) => ![...data, ...fixes, ...risks].includes(row));
  return html("div", { class: "advice" },
    html("div", {},
      data.length > 0 ? html("div", { class: "stake" }, factList(`data-${id}`, data)) : "",
      gentle.length > 0 ? html("div", { class: "fix" }, html("h4", {}, "Fix"), stepList(`fix-${id}`, gentle)) : "",
      risky.length === 0 ? "" : fold(`risky-${id}`, "risky", gentle.length > 0 ? "Risky alternative" : "Only a risky fix is known",
        [factList(`risks-${id}`, risks), stepList(`steps-${id}`, risky)])),
    html("div", { class: "evidence" }, html("h4", {}, "Why"), html("p", {}, title), factList(`evidence-${id}`, evidence)));
}

/// The causes of one row. Of several, each is folded under its title.
export function adviceList(id, answers) {
  if (answers.length === 1) return advice(id, answers[0]);
  return answers.map((answer, index) => fold(`part-${id}-${index}`, "part", answer.title, advice(`${id}-${index}`, answer)));
}

/// One line about the data that the deletions destroy. It opens to all of that data, and the commands that keep it.
export function dataAtStake(rows) {
  if (rows.length === 0) return "";
  const others = withLabel(rows, ["Destroys"]).length - 1;
  const summary = [
    html("strong", {}, "At stake if these deletions finish:"),
    html("span", { class: "first" }, rows[0].text),
    html("span", {}, others > 0 ? `and ${others} more` : ""),
  ];
  return fold("at-stake", "stake", summary, factList("at-stake", rows));
}

/// The answer for one object.
export function objectAnswer(id, { state, error, readAt, headline, data, causes, notes, gaps }) {
  if (state === "loading") return note("Looking for the cause…");
  if (state === "failed") return note(`The cause was not read: ${error}`);
  return [
    html("h3", {}, headline),
    note(`As of ${time(readAt)}`),
    gaps.map((gap) => note(gap)),
    data.length > 0 ? html("div", { class: "stake" }, factList(`lost-${id}`, data)) : "",
    [...causes, ...notes].map((answer, index) => advice(`${id}-${index}`, answer)),
  ];
}
