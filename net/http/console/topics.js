// The list of topics, and one topic with its records.
import * as format from "./format.js";
import {groupTable} from "./groups.js";
import {get, lagOf} from "./model.js";
import {Table, badge, cardHeader, empty, fill, h, link, notice, numberColumn, tile, title} from "./widgets.js";

const RECORDS = 50, MERGED_PARTITIONS = 16;

function healthOf(topic) {
  if (topic.offline) return [`${format.count(topic.offline)} offline`, "bad"];
  if (topic.underMinIsr) return [`${format.count(topic.underMinIsr)} below min ISR`, "bad"];
  return topic.underReplicated ? [`${format.count(topic.underReplicated)} under-replicated`, "warn"] : ["In sync", "good"];
}

export function topicTable({heading, isCompact, tools}) {
  const name = {title: "Topic", value: topic => topic.name, show: text => link("topics", text), kind: "name"};
  const rates = [numberColumn("In", "bytesIn", format.byteRate), numberColumn("Out", "bytesOut", format.byteRate, "optional")];
  const size = numberColumn("Size", "size", format.bytes), emptyText = "There are no topics yet.";
  if (isCompact) return new Table({heading, emptyText, columns: [name, ...rates, size], sort: 1, descending: true});
  return new Table({heading, emptyText, tools, search: topic => topic.name, columns: [
    name,
    {title: "Status", value: topic => -(topic.offline * 1e12 + topic.underMinIsr * 1e6 + topic.underReplicated),
      show: (_, topic) => badge(...healthOf(topic))},
    numberColumn("Partitions", "partitions", format.count, "optional"),
    numberColumn("Replicas", "replicas", format.count, "optional"),
    size,
    numberColumn("Records", "recordsIn", format.rate, "optional"),
    ...rates,
  ]});
}

export function topicsPage() {
  let topics = [];
  const show = () => table.setRows(topics.filter(topic => internal.checked || !topic.isInternal));
  const internal = h("input", {type: "checkbox", onchange: show});
  const table = topicTable({heading: "All topics", tools: h("label", internal, "Internal topics")});
  return {
    element: h(".stack", h(".title", title("Topics")), table.element),
    update(snapshot) {
      topics = snapshot.topics;
      show();
    },
  };
}

// A key or a value: one line for the list, and the whole for an opened record.
function contentOf(base64, length, prefersHex) {
  if (base64 === null) return {line: h("span.muted", "null"), whole: () => "null"};
  const data = format.fromBase64(base64), isCut = length > data.length;
  const text = prefersHex ? null : format.asText(data, isCut);
  const rest = isCut ? `\n… ${format.count(length - data.length)} more bytes` : "";
  return {line: text?.slice(0, 300) ?? format.asHex(data.subarray(0, 64)),
    whole: () => (text === null ? format.asHexDump(data) : format.indentJson(text)) + rest};
}

function recordRow(record, prefersHex) {
  const key = contentOf(record.key, record.key_bytes, prefersHex), value = contentOf(record.value, record.value_bytes, prefersHex);
  const field = (name, text) => [h("dt", name), h("dd", h("pre", text))];
  const row = h("details.record", h("summary", h("span.muted", format.dateTime(record.timestamp_ms)),
    h("span.muted", `${record.partition} · ${format.count(record.offset)}`), h("span.mono", key.line), h("span.mono", value.line)));
  row.addEventListener("toggle", () => {
    const omitted = record.header_count - record.headers.length;
    row.append(h("dl", field("Key", key.whole()), field("Value", value.whole()),
      record.headers.map(header => field(`Header ${header.key}`, contentOf(header.value, 0, prefersHex).whole())),
      omitted > 0 && field("Headers", `${omitted} more are not shown`),
      record.transactional && field("Transaction", "This record is shown whether or not its transaction was committed.")));
  }, {once: true});
  return row;
}

// The latest records of a topic, or pages of one partition. It loads on request only, because a fetch is not free.
class RecordList {
  constructor(topic) {
    Object.assign(this, {topic, partitions: [], pages: [], loads: 0});
    this.choice = h("select", {ariaLabel: "Partition", onchange: () => this.load()});
    this.hex = h("input", {type: "checkbox", onchange: () => this.render()});
    this.older = h("button", {onclick: () => this.load(this.pages[0].first_offset), hidden: true}, "Older");
    this.list = h("div", empty("Loading…"));
    this.element = h("section.card", cardHeader("Latest records", null, h("label", this.hex, "Hex"), this.choice,
      this.older, h("button", {onclick: () => this.load()}, "Refresh")), this.list);
  }

  setPartitions(partitions) {
    const isNew = partitions.length !== this.partitions.length;
    this.partitions = partitions;
    if (!isNew) return;
    fill(this.choice, h("option", {value: ""}, "All partitions"), partitions.map(({index}) => h("option", {value: index}, `Partition ${index}`)));
    this.load();
  }

  // Large records do not fit into one response, which then ends early; the rest is asked for instead.
  async loadPartition(partition, count, before) {
    const ask = (number, end) => get("api/records", {name: this.topic, partition, count: number, ...(end >= 0 && {before: end})});
    let page = await ask(count, before);
    const end = before ?? page.end_offset;
    while (page.next_offset < end && page.next_offset > page.first_offset && count > 1) {
      count = Math.min(page.next_offset - page.first_offset, count - 1);
      page = await ask(count, end);
    }
    return page;
  }

  async load(before) {
    const isAll = this.choice.value === "", load = ++this.loads;
    const filled = this.partitions.filter(partition => partition.end_offset === undefined || partition.end_offset > partition.start_offset);
    const chosen = isAll ? filled.slice(0, MERGED_PARTITIONS).map(({index}) => index) : [Number(this.choice.value)];
    const count = Math.min(RECORDS, Math.ceil(2 * RECORDS / chosen.length));
    const results = await Promise.allSettled(chosen.map(partition => this.loadPartition(partition, count, before)));
    if (load !== this.loads) return;
    this.pages = results.map(result => result.value).filter(Boolean);
    this.remarks = [...new Set(results.map(result => result.reason?.message).filter(Boolean))];
    if (isAll && filled.length > chosen.length && this.pages.length)
      this.remarks.push(`These are from the first ${chosen.length} partitions that have records. Choose a partition to see another.`);
    if (this.pages.some(page => page.unreadable_batches))
      this.remarks.push("Some batches are corrupt, too large or in an old message format, and are not shown.");
    this.older.hidden = isAll;
    this.older.disabled = !(this.pages[0]?.first_offset > this.pages[0]?.start_offset);
    this.render();
  }

  render() {
    const records = this.pages.flatMap(page => page.records.map(record => ({...record, partition: page.partition})));
    records.sort((a, b) => (this.pages.length > 1 && b.timestamp_ms - a.timestamp_ms) || b.offset - a.offset);
    const heading = h(".record.heading", h("summary", ["Timestamp", "Partition · offset", "Key", "Value"].map(text => h("span", text))));
    fill(this.list, records.length > 0 && [heading, h(".records", records.slice(0, RECORDS).map(record => recordRow(record, this.hex.checked)))],
      (records.length || this.remarks?.length ? this.remarks : ["There are no records."]).map(empty));
  }
}

const partitionTable = () => new Table({heading: "Partitions", pageSize: 12, columns: [
  {title: "Partition", value: row => row.index},
  {title: "Leader", value: row => row.leader, show: id => (id === null ? badge("Offline", "bad") : link("nodes", id, `Node ${id}`))},
  {title: "Replicas", value: row => row.isr.length - row.replicas.length,
    show: (_, row) => row.replicas.map(id => (row.isr.includes(id) ? badge(String(id)) : badge(`${id} out of sync`, "warn")))},
  numberColumn("Start offset", "start_offset", format.count, "optional"),
  numberColumn("End offset", "end_offset"),
  numberColumn("Size", "size_bytes", format.bytes, "optional"),
]});

const tieredTable = () => new Table({heading: "Tiered storage", pageSize: 12, columns: [
  {title: "Partition", value: row => row.index},
  numberColumn("Local start", "local_start_offset", format.count, "optional"),
  numberColumn("Local", "size_bytes", format.bytes),
  numberColumn("Remote", "remote_bytes", format.bytes),
  numberColumn("Upload lag", "copy_lag_bytes", format.bytes, "optional"),
  {title: "Upload", value: row => row.copy_state},
]});

async function loadTopic(name) {
  const detail = await get("api/topic", {name});
  detail.partitions.forEach((partition, index) => (partition.index = index));
  const leaders = [...new Set(detail.partitions.map(partition => partition.leader))].filter(id => id !== null);
  for (const {value} of await Promise.allSettled(leaders.map(node => get("api/partitions", {name, node}))))
    for (const offsets of value?.partitions ?? []) Object.assign(detail.partitions[offsets.partition] ?? {}, offsets);
  return detail;
}

function topicTiles(topic, settings) {
  const deletes = settings?.cleanup_policy.includes("delete");
  const retention = !settings ? "–" : deletes && settings.retention_ms !== null ? format.duration(settings.retention_ms) : "Unlimited";
  const limit = deletes && settings.retention_bytes !== null ? `, ${format.bytes(settings.retention_bytes)} per partition` : "";
  return [
    tile("Partitions", format.count(topic.partitions), `Replication factor ${topic.replicas}`),
    tile(topic.remoteSize ? "Local size" : "Size", format.bytes(topic.size), `${format.short(topic.offsets)} offsets`),
    ...(topic.remoteSize ? [tile("Remote size", format.bytes(topic.remoteSize), "in tiered storage")] : []),
    tile("Produced", format.byteRate(topic.bytesIn), `${format.short(topic.recordsIn)} records/s`),
    tile("Consumed", format.byteRate(topic.bytesOut), "by all consumers"),
    tile("Retention", retention, settings ? `Policy ${settings.cleanup_policy}${limit}` : ""),
  ];
}

export function topicPage(name) {
  const heading = h(".title"), notices = h(".notices"), tiles = h(".tiles"), records = new RecordList(name);
  const partitions = partitionTable(), tiered = tieredTable(), groups = groupTable({heading: "Consumer groups", isCompact: true});
  const overrides = new Table({heading: "Settings", note: "that differ from the broker's defaults", columns: [
    {title: "Key", value: row => row.key, kind: "mono"}, {title: "Value", value: row => row.value, kind: "mono.wrap"}]});
  const body = h(".stack", tiles, records.element, partitions.element, tiered.element,
    h(".columns", groups.element, overrides.element));
  tiered.element.hidden = true;
  let detail = null;
  return {
    element: h(".stack", heading, notices, body),
    async refresh() {
      try {
        detail = await loadTopic(name);
        fill(notices);
        partitions.setRows(detail.partitions);
        const tieredRows = detail.partitions.filter(partition => partition.copy_state);
        tiered.setRows(tieredRows);
        tiered.element.hidden = tieredRows.length === 0;
        overrides.emptyText = detail.settings ? "The topic uses the defaults." : "This needs the DescribeConfigs permission.";
        overrides.setRows(detail.settings?.overrides ?? []);
        records.setPartitions(detail.partitions);
        body.hidden = false;
      } catch (error) {
        fill(notices, notice("warn", error.message, ""));
        body.hidden = true;
      }
    },
    update(snapshot) {
      const topic = snapshot.topics.find(candidate => candidate.name === name);
      fill(heading, title(name, "Topics", topic && badge(...healthOf(topic))));
      fill(tiles, topic && topicTiles(topic, detail?.settings));
      groups.setRows(snapshot.groups.flatMap(group => {
        const own = group.topics.filter(entry => entry.topic === name);
        return own.length ? [{...group, ...lagOf(own)}] : [];
      }));
    },
  };
}
