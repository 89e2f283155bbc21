// The clients of all brokers. Each broker reports its own, and rows with the same user, address and client id are added up.
import {Commands} from "./commands.js";
import {byteRate, bytes, count, rate, short} from "./format.js";
import {get} from "./model.js";
import {Table, badge, h, loadingPage, notice, numberColumn, styled, title} from "./widgets.js";

function sharedPrefix(a, b) {
  let length = 0;
  while (length < a.length && a[length] === b[length]) length++;
  return a.slice(0, length);
}

const keyOf = client => JSON.stringify([client.is_node, client.user, client.address, client.is_merged || client.client_id]);

function addUp(clients) {
  const rows = new Map();
  for (const client of clients) {
    const key = keyOf(client), row = rows.get(key);
    if (!row) {
      rows.set(key, {...client, key, client_id: client.client_id ?? ""});
      continue;
    }
    for (const [name, value] of Object.entries(client)) row[name] = typeof value === "number" ? row[name] + value : row[name] ?? value;
    row.client_id = sharedPrefix(row.client_id, client.client_id ?? "");
  }
  return [...rows.values()];
}

const idOf = row => (row.is_merged ? `${row.client_id}*` : row.client_id);
const softwareOf = row => (row.software_name ? `${row.software_name} ${row.software_version}` : "");
const sourceOf = row => [row.address, row.user].filter(Boolean).join(" ");
const withDetail = (show, detail) => (value, row) => [show(value), detail(row) && h(".muted", detail(row))];

function commandsFor(row) {
  const user = row?.user && row.user !== "ANONYMOUS" ? ["--user", row.user] : [];
  const commands = {"List the clients": ["client", "list"]};
  if (!row?.address) return commands;
  const id = row.client_id ? ["--client-id", idOf(row)] : [], entity = user.length || row.is_merged ? user : id;
  if (entity.length) commands["Limit the top client"] = ["quota", "alter", ...entity, "--set", "request_percentage=10"];
  return {...commands, "Disconnect the top client": ["client", "disconnect", ...user, ...id, "--ip", row.address]};
}

const footnote = () => h("p.footnote",
  h("b", "Score"), " estimates the load that a client causes. It is a weighted sum of the other columns, so the costliest client comes first. ",
  h("b", "Created"), " counts the topics, partitions and groups that it has created. ",
  "That column, new connections, errors and producer ids cover the last minute.");

export function clientsPage() {
  const commands = new Commands(), showsNodes = h("input", {type: "checkbox"});
  let rows = [];
  const table = new Table({heading: "All clients", sort: 2, descending: true,
    emptyText: "No client is connected.", key: row => row.key, tools: h("label", showsNodes, "Show nodes"),
    search: row => `${idOf(row)} ${sourceOf(row)} ${softwareOf(row)}`, columns: [
      {title: "Client id", value: idOf, kind: "text",
        show: (id, row) => [h(".pair.client", h("span.mono", id || "–"), row.is_node && badge("Node")), h(".muted", softwareOf(row))]},
      {title: "Address", value: sourceOf, kind: "text", show: (_, row) => [styled(h("span", row.address ?? "All others"), {whiteSpace: "nowrap"}), styled(h(".muted", row.user), {minWidth: "90px"})]},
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
  return loadingPage(title("Clients"), [table.element, footnote(), commands.element], async ({cluster}) => {
    const brokers = cluster.brokers.filter(broker => !broker.fenced);
    const results = await Promise.all(brokers.map(({id}) => get("api/clients", {node: id}).catch(error => ({id, error}))));
    const failures = results.filter(result => result.error);
    if (failures.length && failures.filter(({error}) => error.status === 403).length === results.length)
      throw new Error("This needs the Describe permission on the cluster.");
    rows = addUp(results.flatMap(result => result.clients ?? []));
    showsNodes.onchange();
    commands.set(cluster, commandsFor(rows.filter(row => !row.is_node).sort((a, b) => b.score - a.score)[0]));
    return failures.map(({id, error}) => notice("warn", `Broker ${id} does not report its clients.`,
      error.status === 400 ? "It is an older Ringmain." : error.message)); // that release refuses a view that it does not know
  });
}
