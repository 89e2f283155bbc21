// Commands that are ready to be pasted into a shell.
import {address} from "./format.js";
import {cardHeader, fill, h} from "./widgets.js";

// A terminal would act on control characters, and invisible ones can disguise a command, so both are escaped.
export function shellWord(word) {
  const escape = text => Array.from(new TextEncoder().encode(text), byte => `\\${byte.toString(8).padStart(3, "0")}`).join("");
  if (/^[\w.-][\w.,:=/@-]*$/.test(word)) return word;
  if (/\p{C}/u.test(word)) return `$'${word.replace(/[\p{C}'\\!]/gu, escape)}'`;
  if (word.includes("'") && !/["$`\\!]/.test(word)) return `"${word}"`;
  return `'${word.replaceAll("'", "'\\''")}'`;
}

const isLoopback = host => /^(localhost|127(\.\d+){3}|\[?::1\]?)$/.test(host);

// A page on loopback whose brokers have other names comes through a published port, as under Compose. The viewer's shell
// then reaches only the listener that is advertised on loopback.
function publishedInstead(usual, listeners) {
  if (!usual || usual.secured || isLoopback(usual.host) || !isLoopback(location.hostname)) return undefined;
  return listeners.find(each => !each.secured && isLoopback(each.host));
}

function connectionOf({brokers, listener}) {
  const listeners = (brokers.find(broker => !broker.fenced) ?? brokers[0])?.listeners ?? [];
  const usual = listeners.find(each => each.name === listener) ?? listeners[0];
  const chosen = publishedInstead(usual, listeners) ?? usual;
  return chosen ? ["--bootstrap", address(chosen), ...(chosen.secured ? ["--command-config", "client.properties"] : [])] : [];
}

// A word is text, a number, or {name} for a positional argument. Null: the command would get another name, or would take
// it for an option.
export function commandLine(cluster, words) {
  const texts = ["ringmain", ...words, ...connectionOf(cluster)].map(word => String(word.name ?? word));
  const isUsable = !words.some(word => word.name?.startsWith("-")) && !texts.some(text => /[\0\ufffd]/.test(text));
  return isUsable ? texts.map(shellWord).join(" ") : null;
}

// command: words, or {input, words}, whose input is a line of text or the words of another command.
function pipeline(cluster, command) {
  if (Array.isArray(command)) return commandLine(cluster, command);
  const {input, words} = command;
  const lines = [Array.isArray(input) ? commandLine(cluster, input) : `printf '%s\\n' ${shellWord(input)}`, commandLine(cluster, words)];
  return lines.includes(null) ? null : lines.join(" | ");
}

// navigator.clipboard does not exist on plain HTTP to another machine.
async function copy(text) {
  const onCopy = event => (event.clipboardData.setData("text/plain", text), event.preventDefault());
  addEventListener("copy", onCopy);
  const isCopied = document.execCommand("copy");
  removeEventListener("copy", onCopy);
  return isCopied || await navigator.clipboard?.writeText(text).then(() => true, () => false);
}

function buttonThatCopies(label, getText, properties = {}) {
  const button = h("button", {type: "button", ...properties}, label);
  button.onclick = async () => {
    fill(button, await copy(getText()) ? "Copied" : "Not copied");
    setTimeout(() => fill(button, label), 2000);
  };
  return button;
}

export const copyButton = (label, text) => buttonThatCopies(label, () => text, {title: text ?? "", disabled: text === null});

// The link has no user name and password, even if the page's address does.
export const copyLinkButton = () => buttonThatCopies("Copy link", () => location.origin + location.pathname + location.hash);

// A line is not broken inside an option.
const codeOf = line => h("code", line.split(/(--[a-z-]{1,20})/).map((piece, index) => (index % 2 ? h("span", piece) : piece)));

function commandRow([purpose, line]) {
  const text = line === null ? h("span", "This name cannot be given on a command line.") : codeOf(line);
  return h(".command", h("span.muted", purpose), text, copyButton("Copy", line));
}

export class CommandList {
  element = h("div");
  commands = {};
  rows = new Map(); // by their text; one that stays the same keeps the user's selection

  setCluster(cluster) {
    this.cluster = cluster;
    this.set(this.commands);
  }

  // commands: the words of each, by its purpose.
  set(commands) {
    this.commands = commands;
    if (!this.cluster) return;
    const lines = Object.entries(commands).map(([purpose, command]) => [purpose, pipeline(this.cluster, command)]);
    this.rows = new Map(lines.map(line => [String(line), this.rows.get(String(line)) ?? commandRow(line)]));
    fill(this.element, [...this.rows.values()]);
  }
}

export class Commands {
  list = new CommandList();
  element = h("section.card");

  set(cluster, commands) {
    if (!this.element.hasChildNodes()) fill(this.element, cardHeader("Commands", "to run in a shell"), this.list.element);
    this.list.cluster = cluster;
    this.list.set(commands);
  }
}
