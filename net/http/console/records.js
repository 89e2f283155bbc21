// A topic's records with the search form, and the page of one record.
import {Commands, copyButton} from "./commands.js";
import * as format from "./format.js";
import {sum} from "./model.js";
import {Search, readStep} from "./search.js";
import {badge, cardHeader, empty, fields, fill, h, href, link, notice, title} from "./widgets.js";

const SHOWN_BYTES = 200000; // a browser needs seconds to lay out megabytes of text
const TRANSACTIONS = {
  committed: ["Committed", "good", ""],
  aborted: ["Aborted", "bad", "Consumers with read_committed never get this record."],
  pending: ["Pending", "warn", "This or an earlier transaction is still open, so this one may be committed or aborted."],
};

const transactionBadge = ({transaction}) => badge(...TRANSACTIONS[transaction].slice(0, 2));

function save(data) {
  const url = URL.createObjectURL(new Blob([data], {type: "application/octet-stream"}));
  h("a", {href: url, download: "record"}).click();
  URL.revokeObjectURL(url);
}

// A key, a value or a header: one line for the list, and the whole for an opened record.
function contentOf(base64, length, prefersHex) {
  if (base64 === null) return {line: h("span.muted", "null"), whole: () => h("pre", "null")};
  const received = format.fromBase64(base64), data = received.subarray(0, SHOWN_BYTES), isCut = length > data.length;
  const text = prefersHex ? null : format.asText(data, isCut);
  const download = () => h("button", {onclick: () => save(received)},
    received.length < length ? `Download the first ${format.bytes(received.length)}` : "Download all");
  return {line: text?.slice(0, 300) ?? format.asHex(data.subarray(0, 64)),
    whole: () => [h("pre", text === null ? format.asHexDump(data) : format.indentJson(text)),
      text === null && [2, 4, 8].includes(data.length) && h(".muted", `As an integer: ${format.asInteger(data)}`),
      isCut && h(".muted", `… ${format.count(length - data.length)} more bytes `, received.length > data.length && download())]};
}

function partOf(record, name, prefersHex) {
  const decoded = record[`${name}_decoded`], isDecoded = decoded && !decoded.error;
  const {line, whole} = isDecoded ? contentOf(decoded.json, decoded.json_bytes) : contentOf(record[name], record[`${name}_bytes`], prefersHex);
  const schema = id => (id === null ? "the schema that its header names" : h("a", {href: href(["schemas"], decoded.context ? {id, context: decoded.context} : {id})}, `schema ${id}`));
  return {line, whole: () => [whole(), decoded && h(".muted", isDecoded ? ["Decoded with ", schema(decoded.schema_id)] : `Not decoded: ${decoded.error}`)]};
}

function recordFields(record, prefersHex) {
  const omitted = record.header_count - record.headers.length;
  return [
    record.transaction && ["Transaction", [transactionBadge(record), " ", TRANSACTIONS[record.transaction][2]]],
    ["Key", partOf(record, "key", prefersHex).whole()],
    ["Value", partOf(record, "value", prefersHex).whole()],
    ...record.headers.map(header => [`Header ${header.key}`, contentOf(header.value, 0, prefersHex).whole()]),
    omitted > 0 && ["Headers", `${omitted} more are not shown`],
  ];
}

const marked = (line, text) =>
  (text && typeof line === "string" ? line.split(text).flatMap((piece, index) => [index > 0 && h("mark", text), piece]) : line);

function recordRow(record, {name, text}, prefersHex) {
  const line = part => marked(partOf(record, part, prefersHex).line, text);
  const row = h("details.record", h("summary", h("span.muted", {title: format.exactTime(record.timestamp_ms)}, format.dateTime(record.timestamp_ms)),
    h("span.muted", `${record.partition} · ${format.count(record.offset)}`), h("span.mono", line("key")),
    h("span", record.transactional && record.transaction !== "committed" && transactionBadge(record), h("span.mono", line("value")))));
  row.addEventListener("toggle", () => row.append(fields(
    ["Link", h("a", {href: href(["topics", name, record.partition, record.offset])}, "Open the whole record")],
    record.excerpt && ["Match", h("pre", marked(record.excerpt, text))], ...recordFields(record, prefersHex))), {once: true});
  return row;
}

// Everything that was not read or not searched.
function gapsOf({cursors, filter}) {
  const example = cursors.find(cursor => cursor.undecoded);
  const gap = (isAffected, what, why) => {
    const indexes = cursors.filter(isAffected).map(cursor => cursor.partition), more = indexes.length > 10 ? ` and ${indexes.length - 10} more` : "";
    return indexes.length > 0 && notice("warn", `${what} partition${indexes.length > 1 ? "s" : ""} ${indexes.slice(0, 10).join(", ")}${more}.`, why);
  };
  return [
    [...new Set(cursors.map(cursor => cursor.error))].filter(Boolean).map(error => gap(cursor => cursor.error === error, "Reading failed in", error)),
    gap(cursor => cursor.hasUnreadable, "Batches were skipped in", "They are corrupt or too large."),
    gap(cursor => cursor.hasDeleted, "Some of these offsets have been deleted from", "Reading went on at the log start offset."),
    example && gap(cursor => cursor.undecoded, `${format.plural(sum(cursors, cursor => cursor.undecoded), "record")} could not be decoded in`,
      ["Only the raw bytes were searched. ", h("a", {href: href(["topics", filter.name, example.partition, example.undecodedOffset])}, "See why")]),
  ];
}

function emptyTextOf(search) {
  const {from, time} = search.start ?? {};
  const scope = from > 0 ? ` from offset ${from} on` : time >= 0 ? ` from ${format.exactTime(time)} on` : "";
  if (search.isRunning) return search.isFiltered ? "Searching…" : "Loading…";
  if (!search.isComplete) return search.isFiltered ? "The search is incomplete, with no match so far." : "Not all records have been read.";
  return search.isFiltered ? `No record matches${scope}.` : `There are no records${scope}.`;
}

function statusOf(search) {
  const {cursors, records} = search, where = cursors.length === 1 ? `partition ${cursors[0].partition}` : `${format.count(cursors.length)} partitions`;
  if (!search.isFiltered) return `${format.plural(records.length, "record")} of ${where}, ${search.start ? "oldest" : "newest"} first`;
  return `${format.count(records.length + sum(cursors, cursor => cursor.found.length))} found in ` +
    `${format.plural(sum(cursors, cursor => cursor.scanned), "record")}, ${Math.floor(search.progress * 100)}% of ${where}`;
}

// It reads on request only, because a fetch is not free. The form is kept in the address, so a search can be shared.
export class RecordList {
  constructor(topic, query) {
    const select = (name, ariaLabel, choices) => h("select", {name, ariaLabel, onchange: () => this.change()},
      Object.entries(choices).map(([value, text]) => h("option", {value, selected: query.get(name) === value}, text)));
    const input = (name, ariaLabel, properties) => h("input", {name, ariaLabel, value: query.get(name) ?? "", ...properties});
    Object.assign(this, {topic, partitionCount: 0, rows: new WeakMap()});
    this.form = h("form.search", {onsubmit: event => (event.preventDefault(), this.start())},
      select("partition", "Partition", {[query.get("partition") ?? ""]: "All partitions"}),
      select("start", "Start", {"": "Newest first", beginning: "From the beginning", offset: "From an offset", time: "From a time"}),
      input("offset", "Offset", {type: "number", min: 0, max: Number.MAX_SAFE_INTEGER, required: true, placeholder: "Offset"}),
      input("time", "Local time", {type: "datetime-local", step: 1, required: true,
        value: format.inputTime(Number(query.get("time") ?? Date.now() - 3600000))}),
      select("by", "Search by", {"": "Contains", key: "Key is"}),
      input("find", "Search", {type: "search", maxLength: 1000, placeholder: "Case-sensitive text"}),
      select("show", "Format", {"": "Decoded", raw: "Raw", hex: "Hex"}),
      h("button.primary", "Find"));
    this.heading = h(".record.heading", h("summary", ["Timestamp", "Partition · offset", "Key", "Value"].map(text => h("span", text))));
    Object.assign(this, {gaps: h(".notices"), list: h(".records"), message: empty("Loading…"), status: h("span"), bar: h("progress", {hidden: true})});
    this.cancel = h("button", {hidden: true, onclick: () => this.search.cancel()}, "Cancel");
    this.more = h("button", {hidden: true, onclick: () => this.search.run(() => this.render())});
    this.element = h("section.card", cardHeader("Records"), this.form, this.gaps, this.heading, this.list, this.message,
      h("footer", this.bar, this.status, this.cancel, this.more));
    this.change();
  }

  setPartitionCount(count) {
    const choice = this.form.elements.partition, chosen = choice.value;
    if (count === this.partitionCount) return;
    this.partitionCount = count;
    const values = new Set(["", ...Array.from({length: count}, (_, index) => String(index)), chosen]); // a link may name any partition
    fill(choice, [...values].map(value => h("option", {value, selected: value === chosen}, value ? `Partition ${value}` : "All partitions")));
    if (!this.search) this.change();
  }

  change() {
    const {start, offset, time} = this.form.elements;
    for (const input of [offset, time]) input.hidden = input.disabled = start.value !== input.name;
    if (this.form.checkValidity()) this.start();
    else if (!this.search) fill(this.message, "Enter where to start.");
  }

  start() {
    if (this.partitionCount === 0 || !this.element.isConnected) return;
    const asked = Object.fromEntries([...new FormData(this.form)].filter(([, value]) => value !== ""));
    if (asked.time) asked.time = Math.max(0, new Date(asked.time).getTime());
    history.replaceState(null, "", new URL(href(["topics", this.topic], asked), document.URL));
    const filter = {name: this.topic, decode: asked.show ? 0 : 1, ...(asked.find && {[asked.by ?? "text"]: asked.find})};
    const start = {beginning: {from: 0}, offset: {from: Number(asked.offset)}, time: {time: asked.time}}[asked.start] ?? null;
    this.close();
    this.prefersHex = asked.show === "hex";
    this.search = new Search(filter, start, asked.partition ? [Number(asked.partition)] : [...Array(this.partitionCount).keys()]);
    this.search.run(() => this.render());
  }

  close() {
    this.search?.cancel();
  }

  render() {
    const search = this.search, records = search.records;
    if (records.length !== this.list.childElementCount) {
      for (const record of records) if (!this.rows.has(record)) this.rows.set(record, recordRow(record, search.filter, this.prefersHex));
      fill(this.list, records.map(record => this.rows.get(record)));
    }
    fill(this.gaps, gapsOf(search));
    fill(this.message, emptyTextOf(search));
    fill(this.status, statusOf(search));
    fill(this.more, search.isFiltered || records.length === 0 ? "Continue" : search.start ? "Newer" : "Older");
    Object.assign(this.bar, {value: search.progress, hidden: !search.isFiltered});
    this.heading.hidden = records.length === 0;
    this.message.hidden = records.length > 0;
    this.cancel.hidden = !search.isRunning;
    this.more.hidden = search.isRunning || !search.hasMore;
  }
}

function whyMissing(page, offset) {
  if (offset < page.start_offset) return `The record has been deleted. The partition now starts at offset ${page.start_offset}.`;
  if (offset >= page.end_offset) return `There is no such record yet. The partition's end offset is ${page.end_offset}.`;
  return page.unreadable_batches ? "The record's batch is corrupt or too large." : "This offset has no record. It was compacted away, or is a transaction marker.";
}

export function recordPage(name, partition, offset) {
  const body = h("div", empty("Loading…")), commands = new Commands(), controller = new AbortController();
  const address = location.origin + location.pathname + location.hash;
  const words = ["consume", {name}, "--partition", partition, "--offset", offset, "--count", 1, "--exit", "--json"];
  readStep({name, partition, from: offset, before: offset + 1, count: 1, decode: 1, whole: 1}, controller.signal).then(page => {
    const [record] = page.records;
    fill(body, !record ? empty(whyMissing(page, offset)) : fields(
      ["Timestamp", [format.exactTime(record.timestamp_ms), " ", h("span.muted", record.timestamp_ms)]],
      ["Size", format.bytes(record.key_bytes + record.value_bytes)], ...recordFields(record, false)));
  }, error => fill(body, empty(error.message)));
  return {
    element: h(".stack", h(".title", title([link("topics", name), h("span.parent", " / "), "Record"], "Topics", copyButton("Copy link", address))),
      h("section.card", cardHeader(`Partition ${partition}, offset ${offset}`, null,
        h("a", {href: href(["topics", name], {partition, start: "offset", offset})}, "Browse from here")), body),
      commands.element),
    update: ({cluster}) => commands.set(cluster, {"Print it": words, "Print it decoded": [...words, "--decode"]}),
    close: () => controller.abort(),
  };
}
