// The lag of groups over time. No node keeps that, so it covers what this browser tab has polled.

const INTERVAL_MS = 5000, POINTS = 180, UNVISITED_GROUPS = 500;

const histories = new Map(); // by group id

// A lag that is only a lower bound leaves a gap.
export function lagHistoryOf({id, lag, lagMs, isPartial, isAgePartial}) {
  if (!histories.has(id)) histories.set(id, []);
  const points = histories.get(id), timeMs = Math.floor(Date.now() / INTERVAL_MS) * INTERVAL_MS;
  if (points.at(-1)?.time_ms === timeMs) points.pop();
  points.push({time_ms: timeMs, lag: isPartial ? null : lag, lagMs: isPartial || isAgePartial ? null : lagMs});
  if (points.length > POINTS) points.shift();
  return points;
}

// With many groups, the history of the further ones begins when their page is opened.
export function recordLags(groups) {
  for (const group of groups) if (histories.has(group.id) || histories.size < UNVISITED_GROUPS) lagHistoryOf(group);
}

// Finds the partitions in which a group is stuck, by the rules of net/tools/cli/group/lag_trend.h.
export class StuckPartitions {
  static BESIDE_MS = 6000;
  static ALONE_MS = 65000;
  static COMMITS = 3;
  static SMALL_LAG = 10;
  previous = new Map(); // by topic and partition

  // offsets: the rows of api/group, each with its memberId. Returns them with stuckMs, which is null unless the partition is stuck.
  add(offsets, nowMs) {
    const {BESIDE_MS, ALONE_MS, COMMITS, SMALL_LAG} = StuckPartitions, current = new Map(), commitsMs = new Map();
    const keyOf = row => `${row.topic} ${row.partition}`;
    for (const row of offsets.filter(each => each.lag !== null && !each.unread_copy)) {
      const offset = row.end_offset - row.lag, hasLag = row.lag > 1, earlier = this.previous.get(keyOf(row));
      const hasCommitted = earlier !== undefined && earlier.offset !== offset;
      const commitsAfterMs = [...(hasCommitted ? [earlier.timeMs] : []), ...earlier?.commitsAfterMs ?? []].slice(0, COMMITS);
      const sinceMs = hasLag && earlier?.hasLag && !hasCommitted ? earlier.sinceMs : nowMs;
      const isBehind = hasCommitted && (row.lag - SMALL_LAG) / 2 > offset - earlier.offset;
      const backlogCommits = isBehind ? COMMITS : Math.max(0, (earlier?.backlogCommits ?? 0) - hasCommitted);
      current.set(keyOf(row), {offset, hasLag, sinceMs, commitsAfterMs, backlogCommits, timeMs: nowMs});
      if (commitsAfterMs.length === COMMITS) commitsMs.set(row.topic, Math.min(nowMs - commitsAfterMs.at(-1), commitsMs.get(row.topic) ?? Infinity));
    }
    this.previous = current;
    const stalledMs = row => {
      const waitedMs = nowMs - (current.get(keyOf(row))?.sinceMs ?? nowMs);
      return waitedMs >= Math.min(ALONE_MS, Math.max(BESIDE_MS, commitsMs.get(row.topic) ?? Infinity)) ? waitedMs : null;
    };
    const hasBacklog = row => row.lag > 1 && current.get(keyOf(row))?.backlogCommits > 0 && !stalledMs(row);
    const busyMembers = new Set(offsets.filter(hasBacklog).map(row => row.memberId));
    return offsets.map(row => ({...row, stuckMs: busyMembers.has(row.memberId) ? null : stalledMs(row)}));
  }
}
