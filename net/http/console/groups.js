// The list of groups of all types, and one group with its members and offsets.
import {Chart} from "./chart.js";
import {Commands} from "./commands.js";
import * as format from "./format.js";
import {StuckPartitions, lagHistoryOf} from "./lag_history.js";
import {get} from "./model.js";
import {resetButton} from "./reset_dialog.js";
import {Table, badge, h, link, notice, numberColumn, patch, tile, title, toned} from "./widgets.js";

const LATE_MS = 5 * 60000, NAMED_PARTITIONS = 8;

const STATE_TONES = {Stable: "good", Assigning: "warn", Reconciling: "warn", NotReady: "warn"};
const stateBadge = state => (state.includes("Rebalance") ? badge("Rebalancing", "warn") : badge(state, STATE_TONES[state] ?? ""));
const typeOf = group => group.type ?? "classic"; // nodes of earlier releases name none
const lateTone = ms => (ms > LATE_MS ? "warn" : "");
const lagTime = (ms, row) => toned(format.duration(ms), !row.unread_copy && lateTone(ms));

// A lower bound of 0 says nothing.
function boundText(value, isLowerBound, show) {
  if (!isLowerBound) return show(value);
  return value ? `≥ ${show(value)}` : "Unknown";
}

export const lagText = ({lag, isPartial}, show = format.count) => boundText(lag, isPartial, show);
const ageText = ({lagMs, isPartial, isAgePartial}) => boundText(lagMs, isPartial || isAgePartial, format.duration);

export const noGroupsText = ({hasAllGroups}) => (hasAllGroups ? "There are no consumer groups." : "No group is known, but some may be missing.");

function unknownLagNotice({isPartial, unknownPartitions, recordsWithoutOffset}) {
  if (!isPartial) return null;
  const reason = recordsWithoutOffset
    ? `Up to ${format.plural(recordsWithoutOffset, "record")} may be unread where the group has no offset. A consumer has just begun, or has never committed.`
    : "A leader or a coordinator does not respond, or a committed offset is beyond the end offset.";
  return notice("warn", `The lag of ${format.plural(unknownPartitions, "partition")} is unknown.`, reason);
}

function stuckNotice(stuck) {
  if (stuck.length === 0) return null;
  const names = stuck.slice(0, NAMED_PARTITIONS).map(row => `${row.topic}-${row.partition}`).join(", ");
  const more = stuck.length > NAMED_PARTITIONS ? ` and ${stuck.length - NAMED_PARTITIONS} more` : "";
  const ms = stuck.reduce((least, row) => Math.min(least, row.stuckMs), Infinity);
  return notice("bad", `The group is stuck in ${names}${more}.`, `Records are waiting, and the offset has not moved for at least ${format.duration(ms)}. ` +
    "If it reads only committed records, it may be waiting for an open transaction.");
}

// Nothing is unread in an empty partition, also without an offset.
function partitionLag(_, {lag, records_without_offset: records, stuckMs}) {
  if (stuckMs) return toned(`Stuck, ${format.count(lag)}`, "bad");
  if (lag !== null) return format.count(lag);
  if (records === 0) return h("span.muted", "Empty");
  return toned(records ? `Unknown, ≤ ${format.count(records)}` : "Unknown", "warn");
}

export function groupTable({heading, isCompact}) {
  const details = [
    {title: "Type", value: typeOf, kind: "optional"},
    numberColumn("Members", "members", format.count, "optional"),
    {title: "Topics", value: group => group.topics.map(entry => entry.topic).join(", "), kind: "name.optional",
      show: (_, group) => group.topics.slice(0, 20).map((entry, index) => h("span", index > 0 && ", ", link("topics", entry.topic)))},
    {title: "Coordinator", value: group => group.node, show: id => link("nodes", id, `Node ${id}`), kind: "optional"},
  ];
  const columns = [
    {title: "Group", value: group => group.id, show: id => link("groups", id), kind: "name"},
    {title: "State", value: group => group.state, show: stateBadge, kind: "optional"},
    ...(isCompact ? [] : details),
    numberColumn("Lag", "lagRank", (_, group) => toned(lagText(group), group.isPartial && "warn")),
    numberColumn("Behind by", "lagMs", (_, group) => toned(ageText(group), lateTone(group.lateMs))),
  ];
  return new Table({heading, columns, sort: columns.length - 2, descending: true, pageSize: isCompact ? 10 : 50,
    search: !isCompact && (group => group.id), emptyText: "There are no consumer groups."});
}

export function groupsPage() {
  const table = groupTable({heading: "All groups"}), notices = h(".notices");
  return {
    element: h(".stack", h(".title", title("Groups")), notices, table.element),
    update(snapshot) {
      patch(notices, snapshot.groupGaps.map(gap => notice("warn", ...gap)));
      table.emptyText = noGroupsText(snapshot);
      if (snapshot.isComplete || snapshot.groups.length) table.setRows(snapshot.groups);
    },
  };
}

// The consumer protocol's assignment: a version, then topics with their partitions. The group's leader has written it,
// so it may be anything.
function assignmentOf(member) {
  const data = format.fromBase64(member.assignment ?? ""), view = new DataView(data.buffer), assigned = [];
  try {
    for (let at = 6, topics = view.getInt32(2); topics > 0; topics--) {
      const length = view.getUint16(at), topic = new TextDecoder().decode(data.subarray(at + 2, at + 2 + length));
      let partitions = view.getInt32(at + 2 + length);
      for (at += 6 + length; partitions > 0; partitions--, at += 4) assigned.push(`${topic}-${view.getInt32(at)}`);
    }
  } catch {
    return [];
  }
  return assigned;
}

function partitionsOf(member, group) {
  if (member.topics) return member.topics.flatMap(entry => entry.partitions.map(partition => `${entry.topic}-${partition}`));
  return group.protocol_type === "consumer" ? assignmentOf(member) : [];
}

function summaryOf(member) {
  const shorten = names => names.slice(0, 12).join(" ") + (names.length > 12 ? " …" : "");
  const active = shorten(member.active_tasks?.length ? member.active_tasks : member.assigned);
  return member.standby_tasks?.length ? `${active} (standby ${shorten(member.standby_tasks)})` : active;
}

function offsetTable(offsetTitle, emptyText) {
  return new Table({heading: "Offsets", pageSize: 25, sort: 5, descending: true, search: row => `${row.topic} ${row.owner}`,
    key: row => `${row.topic} ${row.partition}`, emptyText, columns: [
      {title: "Topic", value: row => row.topic, show: topic => link("topics", topic), kind: "name"},
      numberColumn("Partition", "partition"),
      {title: "Consumer", value: row => row.owner, kind: "name.optional"},
      numberColumn(offsetTitle, "committed_offset", format.count, "optional"),
      numberColumn("End offset", "end_offset", format.count, "optional"),
      {title: "Lag", value: row => row.lag ?? row.records_without_offset ?? Number.MAX_VALUE, show: partitionLag, kind: "number"},
      numberColumn("Behind by", "lag_ms", lagTime, "optional"),
    ]});
}

// Several members of a share group may have the same partition.
function ownersOf(members) {
  const owners = new Map();
  for (const member of members) {
    for (const partition of member.assigned) owners.set(partition, (owners.get(partition) ?? new Set()).add(member));
  }
  return owners;
}

// Members often share a client id, so only memberId tells them apart. As in `group lag`, a share group counts as one member.
function withOwners(row, owners, type) {
  const members = [...owners.get(`${row.topic}-${row.partition}`) ?? []];
  const owner = members.length ? [...new Set(members.map(member => member.client_id))].join(", ") : "–";
  return {...row, owner, memberId: type === "share" ? undefined : members[0]?.id};
}

export function groupPage(id) {
  const heading = h(".title"), notices = h(".notices"), tiles = h(".tiles");
  const committed = offsetTable("Committed", "The group has not committed an offset.");
  const starts = offsetTable("Start offset", "The group has no start offsets.");
  const members = new Table({heading: "Members", pageSize: 25, emptyText: "The group has no members.", key: member => member.id, columns: [
    {title: "Client id", value: member => member.client_id, kind: "name"},
    {title: "Host", value: member => member.host.replace(/^\//, "")},
    {title: "Member id", value: member => member.instance_id ?? member.id, kind: "name.mono.muted.optional"},
    {title: "Partitions", value: member => member.assigned.length, kind: "number"},
    {title: "Assignment", value: summaryOf, kind: "name.mono.muted.optional"},
  ]});
  const commands = new Commands(), lagNotices = h(".notices");
  const charts = [new Chart("Lag", "since the console was opened", format.short, {lag: "Records"}),
    new Chart("Behind by", null, format.duration, {lagMs: "Oldest unread record"})];
  const body = h(".stack", lagNotices, tiles, h(".columns", charts.map(chart => chart.element)), committed.element, starts.element,
    members.element, commands.element);
  const stuckPartitions = new StuckPartitions();
  let detail = null, latest, stuck = [];
  const reset = resetButton(() => latest);
  starts.element.hidden = true;
  return {
    element: h(".stack", heading, notices, body),
    async refresh(snapshot) {
      const group = snapshot.groups.find(candidate => candidate.id === id);
      try {
        if (!group) throw new Error(snapshot.groupGaps.length ? `The group was not found. ${snapshot.groupGaps[0].join(" ")}` : "There is no such group.");
        detail = await get("api/group", {name: id, node: group.node});
        for (const member of detail.members) member.assigned = partitionsOf(member, detail);
        const owners = ownersOf(detail.members), offsets = detail.type === "share" ? starts : committed;
        const rows = stuckPartitions.add(detail.offsets.map(row => withOwners(row, owners, detail.type)), performance.now());
        stuck = rows.filter(row => row.stuckMs);
        offsets.setRows(rows);
        for (const table of [committed, starts]) table.element.hidden = table !== offsets;
        members.setRows(detail.members);
        patch(notices);
        body.hidden = false;
      } catch (error) {
        patch(notices, notice("warn", error.message, ""));
        body.hidden = true;
        stuck = [];
      }
    },
    isWaiting: snapshot => !snapshot.isComplete && !snapshot.groups.some(group => group.id === id),
    update(snapshot) {
      const group = snapshot.groups.find(candidate => candidate.id === id);
      const state = group && (stuck.length ? [badge("Stuck", "bad"), badge(group.state)] : [stateBadge(group.state)]);
      patch(heading, title(id, "Groups", ...state ?? [], group && badge(typeOf(group), "")), group && reset);
      latest = group;
      for (const chart of charts) chart.setPoints(group ? lagHistoryOf(group) : [], null, "Not known in this period");
      commands.set(snapshot.cluster, {
        "Watch the lag": ["group", "lag", {name: id}, "--watch"],
        "Preview a reset": ["group", "reset-offsets", {name: id}, "--to-earliest", "--dry-run"],
      });
      patch(lagNotices, stuckNotice(stuck), group && unknownLagNotice(group));
      patch(tiles, group && [
        tile("Lag", lagText(group), "records", stuck.length ? "bad" : group.isPartial ? "warn" : ""),
        tile("Behind by", ageText(group), "age of the oldest unread record", lateTone(group.lateMs)),
        tile("Members", format.count(group.members), detail?.assignor ? `Assignor ${detail.assignor}` : "No assignor"),
        tile("Coordinator", `Node ${group.node}`, format.plural(group.topics.length, "topic")),
      ]);
    },
  };
}
