// The clients of all brokers, and their traffic by topic.
import {Commands} from "./commands.js";
import {byteRate, bytes, count, rate, short} from "./format.js";
import {NAME_COLUMNS, addUp, idOf, loadFromBrokers, searchText, trafficTable, withDetail} from "./traffic.js";
import {Table, h, loadingPage, numberColumn, title} from "./widgets.js";

const ID_BYTES_MAX = 127, USER_BYTES_MAX = 191; // a broker truncates longer names
const isWhole = (name, most) => Boolean(name) && new TextEncoder().encode(name).length < most;

// A quota on a user and a client id precedes all others, and spares the user's other applications.
function entityOf(row) {
  if (row.suggested_quota.connection_creation_rate) return ["--ip", row.address];
  const hasId = !row.is_merged && isWhole(row.client_id, ID_BYTES_MAX);
  if (!isWhole(row.user, USER_BYTES_MAX) || (row.user === "ANONYMOUS" && !hasId)) return null;
  return ["--user", row.user, ...(hasId ? ["--client-id", row.client_id] : [])];
}

// The broker on which the client is busiest chooses the quota, such as producer_byte_rate (core/clients/client_quota.h).
function commandsFor(row) {
  const commands = {"List the clients": ["client", "list"], "List their topics": ["client", "list", "--topics"]};
  if (!row?.address) return commands;
  const entity = entityOf(row), limits = Object.entries(row.suggested_quota).flatMap(([key, value]) => ["--set", `${key}=${value}`]);
  if (entity && limits.length) commands["Limit the top client"] = ["quota", "alter", ...entity, ...limits];
  const user = row.user && row.user !== "ANONYMOUS" ? ["--user", row.user] : [], id = row.client_id ? ["--client-id", idOf(row)] : [];
  return {...commands, "Disconnect the top client": ["client", "disconnect", ...user, ...id, "--ip", row.address]};
}

const footnote = () => h("p.footnote",
  h("b", "Score"), " estimates the load that a client causes. It is a weighted sum of the other columns except the errors, so the costliest client comes first. ",
  h("b", "Created"), " counts the topics, partitions and groups that it has created. ",
  "That column, new connections, errors and producer ids cover the last minute. ",
  "The offered quota limits what the top client does most to a tenth or less.");

export function clientsPage() {
  const commands = new Commands(), showsNodes = h("input", {type: "checkbox"}), traffic = trafficTable();
  let rows = [];
  const table = new Table({heading: "All clients", sort: 2, descending: true, pageSize: 25,
    emptyText: "No client is connected.", key: row => row.key, tools: h("label", showsNodes, "Show nodes"), search: searchText, columns: [
      ...NAME_COLUMNS,
      numberColumn("Score", "score", short),
      numberColumn("Connections", "connections", withDetail(count, row => row.new_connections > 0 && `${short(row.new_connections)} new`)),
      {title: "Throughput", value: row => row.bytes_in_per_second + row.bytes_out_per_second, kind: "number.optional",
        show: (_, row) => [h("div", `${byteRate(row.bytes_in_per_second)} in`), h("div", `${byteRate(row.bytes_out_per_second)} out`)]},
      numberColumn("Requests", "requests_per_second", rate, "optional"),
      numberColumn("Errors", "errors", short, "optional"),
      numberColumn("Producer ids", "new_producer_ids", short, "optional"),
      numberColumn("Created", "created", short, "optional"),
      numberColumn("Memory", "memory_bytes", withDetail(bytes, row => row.unsent_bytes > 0 && `${bytes(row.unsent_bytes)} unsent`), "optional"),
    ]});
  showsNodes.onchange = () => table.setRows(rows.filter(row => showsNodes.checked || !row.is_node));
  return loadingPage(title("Clients"), [table.element, footnote(), traffic.element, commands.element], async ({cluster}) => {
    const [{reports, notices}, trafficNotices] = await Promise.all([loadFromBrokers(cluster, "api/clients", {}, "its clients"), traffic.load(cluster)]);
    rows = addUp(reports.flatMap(report => report.clients ?? []));
    showsNodes.onchange();
    commands.set(cluster, commandsFor(rows.filter(row => !row.is_node).sort((a, b) => b.score - a.score)[0]));
    return notices.length ? notices : trafficNotices;
  });
}
