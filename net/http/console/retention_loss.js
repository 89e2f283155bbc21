// Counts the records that a change of a topic's setting would delete, by the rules of net/tools/cli/retention_loss.c.
import {EARLIEST, LATEST, clamp, listOffsets} from "./actions.js";
import {CommandList} from "./commands.js";
import {get, loadTopic} from "./model.js";
import {notice} from "./widgets.js";

const LIMIT_KEYS = ["retention.ms", "retention.bytes", "cleanup.policy"], TIERED_KEY = "remote.storage.enable";

const readValues = async (path, parameters) => Object.fromEntries((await get(path, parameters)).configs.map(row => [row.key, row.value]));

function limitsOf(settings) {
  const policy = settings["cleanup.policy"];
  const limit = key => (policy.includes("delete") && Number(settings[key]) >= 0 ? Number(settings[key]) : Infinity);
  return {ms: limit("retention.ms"), bytes: limit("retention.bytes"), compacts: policy.includes("compact")};
}

async function defaultOf(key, node) {
  const values = await readValues("api/node-configs", {node});
  return values[`log.${key}`] ?? 60000 * (values["log.retention.minutes"] ?? 60 * values["log.retention.hours"]);
}

// Only the limits that become lower. Each replica applies its own broker's defaults, and may become the leader.
async function loweredLimits(name, key, value, nodes) {
  const lowered = {ms: Infinity, bytes: Infinity, compacts: false, endsTiering: false};
  for (const node of nodes) {
    const settings = await readValues("api/configs", {name, node});
    if (key === TIERED_KEY) return {...lowered, endsTiering: settings[key] === "true" && value?.toLowerCase() !== "true"};
    const before = limitsOf(settings), after = limitsOf({...settings, [key]: value ?? await defaultOf(key, node)});
    for (const limit of ["ms", "bytes"]) if (after[limit] < before[limit]) lowered[limit] = Math.min(lowered[limit], after[limit]);
    lowered.compacts ||= after.compacts && !before.compacts;
  }
  return lowered;
}

// The oldest offset that is kept apart from its age, if all records have the size of the local ones.
function startBySize({index, size_bytes: size, local_start_offset: localStart}, start, end, {bytes, endsTiering}) {
  if (start >= end || (bytes === Infinity && !endsTiering)) return start;
  if (endsTiering && localStart !== undefined) return BigInt(localStart);
  const localCount = Number(end - BigInt(localStart ?? start));
  if (endsTiering || !size || localCount <= 0) throw new Error(`The size of partition ${index} is not known.`);
  return clamp(end - BigInt(Math.floor(localCount * bytes / size)), start, end);
}

// The partitions that exceed a limit and still lose nothing, because they appear to have one segment. The largest is first.
async function findUnfreed(name, rows, limits, nowMs) {
  const settings = await readValues("api/configs", {name, node: rows[0].partition.leader});
  const candidates = rows.filter(({partition: {size_bytes: size}, start, end, cutoff}) =>
    cutoff < end && (cutoff > start || size > limits.bytes) && size > 0 && size <= Number(settings["segment.bytes"]));
  if (candidates.length === 0 || limits.bytes === 0 || settings[TIERED_KEY] === "true") return [];
  const recent = await listOffsets(name, candidates.map(row => row.partition), Math.max(0, nowMs - Number(settings["segment.ms"])));
  return candidates.filter((row, i) => recent[i] >= 0n && recent[i] <= row.start).map(row => row.partition).sort((a, b) => b.size_bytes - a.size_bytes);
}

// value: null resets the key. Returns {total, deleted, compacted, isEstimated, unfreed, isWholeTopicUnfreed}, whose counts
// are of offsets and so are upper bounds. Rejects if they are not known.
export async function countLoss(cluster, name, key, value) {
  const loss = {total: 0n, deleted: 0n, compacted: 0n, unfreed: []};
  if (!LIMIT_KEYS.includes(key) && key !== TIERED_KEY) return loss;
  const {partitions} = await loadTopic(name), replicas = new Set(partitions.flatMap(partition => partition.replicas));
  const nodes = cluster.brokers.filter(broker => !broker.fenced && replicas.has(broker.id)).map(broker => broker.id);
  if (nodes.length === 0) throw new Error("No broker with a replica is running.");
  const limits = await loweredLimits(name, key, value, nodes);
  if (Object.values(limits).every(limit => limit === Infinity || limit === false)) return loss;
  const starts = await listOffsets(name, partitions, EARLIEST), ends = await listOffsets(name, partitions, LATEST);
  const {time_ms: nowMs} = await get("api/node"); // the browser's clock may be wrong
  const cutoffs = limits.ms === Infinity ? starts : await listOffsets(name, partitions, Math.max(0, nowMs - limits.ms));
  const rows = partitions.map((partition, i) => ({partition, start: starts[i], end: ends[i], cutoff: cutoffs[i] < 0n ? ends[i] : cutoffs[i]}));
  for (const {partition, start, end, cutoff} of rows) {
    const keptFrom = clamp(cutoff, startBySize(partition, start, end, limits), end);
    loss.total += end - start;
    loss.deleted += keptFrom - start;
    if (limits.compacts) loss.compacted += end - keptFrom;
  }
  const unfreed = await findUnfreed(name, rows, limits, nowMs).catch(() => []); // the counts are complete without it
  return {...loss, isEstimated: limits.bytes < Infinity, unfreed,
    isWholeTopicUnfreed: unfreed.length === rows.filter(row => row.start < row.end).length};
}

export function unfreedNotice(cluster, name, {unfreed, isWholeTopicUnfreed}) {
  if (unfreed.length === 0) return [];
  const isOne = unfreed.length === 1, commands = new CommandList(), {index} = unfreed[0];
  commands.setCluster(cluster);
  if (isWholeTopicUnfreed) commands.set({"Delete all records of the topic": ["topic", "delete-records", {name}, "--all"]});
  else commands.set({[`Delete all records of partition ${index}`]: ["topic", "delete-records", {name}, "--partition", index, "--all"]});
  const where = isOne ? `partition ${index}, which appears` : `${unfreed.length} partitions, which appear`;
  return [notice("warn", `This frees no space for now in ${where} to have only one segment.`,
    "Retention deletes a segment only when all of its records exceed the limit. This command frees the space:"), commands.element];
}
