// The page of one topic. Each tab is {cards, commands}, and may have refresh(detail, cluster), update(snapshot),
// onProduced(), close(), and copyCommands, which replace the commands for a topic that a mirror writes.
import {Commands} from "./commands.js";
import * as format from "./format.js";
import {groupTable, lagText, noGroupsText} from "./groups.js";
import {get, isMirrorLagPartial, lagOf, loadTopic} from "./model.js";
import {isWritable, produceButton} from "./produce_dialog.js";
import {recordPage} from "./record_page.js";
import {RecordList} from "./records.js";
import {settingsTable} from "./settings.js";
import {settingButton} from "./topic_dialog.js";
import {copyBadge, healthOf, mirrorAge, replicaBadges} from "./topics.js";
import {trafficTable} from "./traffic.js";
import {Table, badge, h, link, notice, numberColumn, patch, tabs, tile, title} from "./widgets.js";

const partitionTable = () => new Table({heading: "Partitions", pageSize: 25, columns: [
  {title: "Partition", value: row => row.index},
  {title: "Leader", value: row => row.leader, show: id => (id === null ? badge("Offline", "bad") : link("nodes", id, `Node ${id}`))},
  {title: "Replicas", value: row => row.isr.length - row.replicas.length, show: (_, row) => replicaBadges(row)},
  numberColumn("Start offset", "start_offset", format.count, "optional"),
  numberColumn("End offset", "end_offset"),
  numberColumn("Size", "size_bytes", format.bytes, "optional"),
]});

const tieredTable = () => new Table({heading: "Tiered storage", pageSize: 25, columns: [
  {title: "Partition", value: row => row.index},
  numberColumn("Local start", "local_start_offset", format.count, "optional"),
  numberColumn("Local", "size_bytes", format.bytes),
  numberColumn("Remote", "remote_bytes", format.bytes),
  numberColumn("Upload lag", "copy_lag_bytes", format.bytes, "optional"),
  {title: "Upload", value: row => row.copy_state},
]});

const mirroringTable = () => new Table({heading: "Mirroring", pageSize: 25, columns: [
  {title: "Partition", value: row => row.index},
  numberColumn("Lag", "mirror_lag", (lag, row) => lagText({lag, isPartial: lag === null || isMirrorLagPartial(row.mirror_lag_ms)})),
  numberColumn("Behind by", "mirror_lag_ms", mirrorAge),
]});

function retentionTile(settings) {
  if (settings?.mirror_deletes) return tile("Retention", "As source", `Only the mirror deletes; policy ${settings.cleanup_policy}`);
  const deletes = settings?.cleanup_policy.includes("delete");
  const retention = !settings ? "–" : deletes && settings.retention_ms !== null ? format.duration(settings.retention_ms) : "Unlimited";
  const limit = deletes && settings.retention_bytes !== null ? `, ${format.bytes(settings.retention_bytes)} per partition` : "";
  return tile("Retention", retention, settings ? `Policy ${settings.cleanup_policy}${limit}` : "");
}

function topicTiles(topic, settings) {
  return [
    tile("Partitions", format.count(topic.partitions), `Replication factor ${topic.replicas}`),
    tile(topic.remoteSize ? "Local size" : "Size", format.bytes(topic.size), `${format.short(topic.offsets)} offsets`),
    ...(topic.remoteSize ? [tile("Remote size", format.bytes(topic.remoteSize), "in tiered storage")] : []),
    ...(topic.mirror ? [tile("Mirror lag", lagText(topic.mirror), `${format.duration(topic.mirror.lagMs)} behind`)] : []),
    tile("Produced", format.byteRate(topic.bytesIn), `${format.short(topic.recordsIn)} records/s`),
    tile("Consumed", format.byteRate(topic.bytesOut), "by all consumers"),
    retentionTile(settings),
  ];
}

function recordsTab(name, query) {
  const records = new RecordList(name, query);
  return {
    cards: records.element,
    commands: {"Follow new records": ["consume", {name}, "--end"]},
    refresh: detail => records.setPartitionCount(detail.partitions.length),
    update: snapshot => records.setCluster(snapshot.cluster),
    onProduced: () => records.query.isFollowing || records.start(),
    close: () => records.close(),
  };
}

function partitionsTab(name) {
  const partitions = partitionTable(), tiered = tieredTable(), mirroring = mirroringTable();
  tiered.element.hidden = mirroring.element.hidden = true;
  return {
    cards: [partitions.element, mirroring.element, tiered.element],
    commands: {"Add partitions": ["topic", "alter", {name}, "--partitions", "COUNT"]},
    copyCommands: {"Describe the topic": ["topic", "describe", {name}]},
    refresh(detail) {
      const tieredRows = detail.partitions.filter(partition => partition.copy_state);
      partitions.setRows(detail.partitions);
      tiered.setRows(tieredRows);
      tiered.element.hidden = tieredRows.length === 0;
      mirroring.setRows(detail.partitions.filter(partition => "mirror_lag" in partition));
      mirroring.element.hidden = mirroring.rows.length === 0;
    },
  };
}

function groupsTab(name) {
  const groups = groupTable({heading: "Consumer groups", isCompact: true});
  return {
    cards: groups.element,
    commands: {"Consume in a group": ["consume", {name}, "--group", "GROUP"]},
    copyCommands: {"Show the lag": ["group", "lag"]}, // a member would keep the mirror from copying its group's offsets
    update(snapshot) {
      groups.emptyText = noGroupsText(snapshot);
      groups.setRows(snapshot.groups.flatMap(group => {
        const own = group.topics.filter(entry => entry.topic === name);
        return own.length ? [{...group, ...lagOf(own)}] : [];
      }));
    },
  };
}

function clientsTab(name) {
  const traffic = trafficTable(name), notices = h(".notices");
  return {
    cards: [notices, traffic.element],
    commands: {"List the clients": ["client", "list", "--topic", {name}]},
    refresh: async (_, cluster) => patch(notices, await traffic.load(cluster)),
  };
}

// A change of a copy's settings could delete records or end the mirroring.
function settingsTab(name) {
  let isCopy = false;
  const note = h("span"), table = settingsTable(note, [
    {title: "Broker key", value: row => (row.source_key === row.key ? "" : row.source_key), kind: "mono.text.muted.optional"},
    {title: "Edit", value: row => row.key, kind: "action", show: key => !isCopy && settingButton(name, key, () => table.rows.find(row => row.key === key))},
  ]);
  return {
    cards: table.element,
    commands: {
      "Set a key": ["config", "alter", "topic", {name}, "--set", "KEY=VALUE"],
      "Reset a key": ["config", "alter", "topic", {name}, "--delete", "KEY"],
    },
    copyCommands: {"Show the settings": ["config", "describe", "topic", {name}]},
    async refresh(detail, cluster) {
      if (!detail.settings) throw new Error("This needs the DescribeConfigs permission on the topic.");
      isCopy = detail.settings.overrides.some(({key}) => key === "ringmain.mirror");
      const running = cluster.brokers.filter(broker => !broker.fenced).map(broker => broker.id);
      const node = running.includes(cluster.node) ? cluster.node : running[0] ?? cluster.node;
      table.setRows((await get("api/configs", {name, node})).configs);
      patch(note, isCopy ? "of a read-only copy" : `as node ${node} applies them`);
    },
  };
}

const TABS = [
  {label: "Records", open: recordsTab},
  {path: "partitions", label: "Partitions", open: partitionsTab},
  {path: "groups", label: "Groups", open: groupsTab},
  {path: "clients", label: "Clients", open: clientsTab},
  {path: "config", label: "Settings", open: settingsTab},
];

export function topicPage(name, [part, offset], query) {
  if (offset !== undefined && part !== "config") return recordPage(name, Number(part), Number(offset));
  const chosen = TABS.find(candidate => candidate.path === part) ?? TABS[0], tab = chosen.open(name, query), commands = new Commands();
  const heading = h(".title"), notices = h(".notices"), tiles = h(chosen.path ? ".tiles.optional" : ".tiles");
  const body = h(".stack", tiles, tab.cards, commands.element), produce = produceButton(name, () => tab.onProduced?.());
  let detail = null;
  return {
    element: h(".stack", heading, tabs(["topics", name], TABS, chosen), notices, body),
    close: tab.close,
    async refresh({cluster}) {
      try {
        detail = await loadTopic(name);
        await tab.refresh?.(detail, cluster);
        patch(notices);
        body.hidden = false;
      } catch (error) {
        patch(notices, notice("warn", error.message, ""));
        body.hidden = true;
      }
    },
    update(snapshot) {
      const topic = snapshot.topics.find(candidate => candidate.name === name);
      patch(heading, title(name, "Topics", topic && badge(...healthOf(topic)), topic && copyBadge(topic)), topic && isWritable(topic) && produce);
      patch(tiles, topic && topicTiles(topic, detail?.settings));
      commands.set(snapshot.cluster, (topic?.mirror && tab.copyCommands) || tab.commands);
      tab.update?.(snapshot);
    },
  };
}
