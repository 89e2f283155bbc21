// What each client produces to each topic and fetches from it, and what this table shares with that of the clients.
import {byteRate, bytes, dateTime, duration, short} from "./format.js";
import {get} from "./model.js";
import {Table, badge, h, link, notice, numberColumn, styled} from "./widgets.js";

function sharedPrefix(a, b) {
  let length = 0;
  while (length < a.length && a[length] === b[length]) length++;
  return a.slice(0, length);
}

const keyOf = row => JSON.stringify([row.topic, row.api, row.is_node, row.user, row.address, row.is_merged || row.client_id]);
const COMBINE = {first_ms: Math.min, last_ms: Math.max};

// Each broker reports its own clients. A sum has the other members of its part with the highest score.
export function addUp(parts) {
  const rows = new Map();
  for (const part of [...parts].sort((a, b) => b.score - a.score)) {
    const key = keyOf(part), row = rows.get(key);
    if (!row) {
      rows.set(key, {suggested_quota: {}, ...part, key, client_id: part.client_id ?? ""});
      continue;
    }
    for (const [name, value] of Object.entries(part))
      row[name] = typeof value === "number" ? COMBINE[name]?.(row[name], value) ?? row[name] + value : row[name] ?? value;
    row.client_id = sharedPrefix(row.client_id, part.client_id ?? "");
  }
  return [...rows.values()];
}

// Returns the reports, and a notice for each broker that has none.
export async function loadFromBrokers(cluster, path, parameters, what) {
  const brokers = cluster.brokers.filter(broker => !broker.fenced);
  const reports = await Promise.all(brokers.map(({id}) => get(path, {...parameters, node: id}).catch(error => ({id, error}))));
  const failures = reports.filter(report => report.error);
  if (failures.length && failures.filter(({error}) => error.status === 403).length === reports.length)
    throw new Error("This needs the Describe permission on the cluster.");
  return {reports, notices: failures.map(({id, error}) => notice("warn", `Broker ${id} does not report ${what}.`,
    error.status === 400 ? "It is an older Ringmain." : error.message))}; // that release refuses a view that it does not know
}

export const idOf = row => (row.is_merged ? `${row.client_id}*` : row.client_id);
const softwareOf = row => (row.software_name ? `${row.software_name} ${row.software_version}` : "");
const sourceOf = row => [row.address, row.user].filter(Boolean).join(" ");
export const searchText = row => `${row.topic ?? ""} ${idOf(row)} ${sourceOf(row)} ${softwareOf(row)}`;
export const withDetail = (show, detail) => (value, row) => [show(value), detail(row) && h(".muted", detail(row))];

export const NAME_COLUMNS = [
  {title: "Client id", value: idOf, kind: "text",
    show: (id, row) => [h(".pair.client", h("span.mono", id || "–"), row.is_node && badge("Node")), h(".muted", softwareOf(row))]},
  {title: "Address", value: sourceOf, kind: "text",
    show: (_, row) => [styled(h("span", row.address ?? "All others"), {whiteSpace: "nowrap"}), styled(h(".muted", row.user), {minWidth: "90px"})]},
];

const idleText = row => (row.last_ms && Date.now() - row.last_ms >= 10000 ? `idle for ${duration(Date.now() - row.last_ms)}` : "");
const TOPIC_COLUMN = {title: "Topic", value: row => row.topic ?? "", kind: "name", show: name => (name ? link("topics", name) : "Other")};

// topic: the one that all rows are about, or undefined. load(cluster) returns notices.
export function trafficTable(topic) {
  const columns = [
    NAME_COLUMNS[0],
    {...NAME_COLUMNS[1], kind: "text.optional"},
    ...(topic === undefined ? [TOPIC_COLUMN] : []),
    {title: "API", value: row => row.api, kind: topic === undefined ? "optional" : "",
      show: (api, row) => (api === "produce" ? "Produce" : "Fetch") + (topic && !row.topic ? ", any topic" : "")},
    numberColumn("Throughput", "score", (_, row) => [byteRate(row.bytes_per_second), h(".muted", `${short(row.records_per_second)} records/s`)]),
    numberColumn("Errors", "errors", short, "optional"),
    numberColumn("Total", "total_bytes", bytes, "optional"),
    numberColumn("Since", "first_ms", withDetail(dateTime, idleText), "optional"),
  ];
  const table = new Table({heading: topic === undefined ? "Traffic by topic" : "Producers and consumers", columns, key: row => row.key,
    sort: columns.findIndex(column => column.title === "Throughput"), descending: true, pageSize: 25, search: searchText,
    emptyText: "No client produces or fetches."});
  return {
    element: table.element,
    async load(cluster) {
      const {reports, notices} = await loadFromBrokers(cluster, "api/traffic", topic === undefined ? {} : {name: topic}, "its clients' topics");
      table.setRows(addUp(reports.flatMap(report => report.traffic ?? [])).sort((a, b) => b.total_bytes - a.total_bytes));
      return notices;
    },
  };
}
