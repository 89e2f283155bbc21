// The dialogs that create a topic, and that change one of its settings.
import {act} from "./actions.js";
import {Dialog, Pairs, actionButton, field, select, textInput} from "./dialog.js";
import {count} from "./format.js";
import {countLoss, unfreedNotice} from "./retention_loss.js";
import {TOPIC_SOURCE, meaningOf} from "./settings.js";
import {h, link, notice} from "./widgets.js";

// As on the command line, all units of size are powers of 1024.
const UNITS = {
  ms: {ms: 1, s: 1e3, m: 6e4, h: 36e5, d: 864e5},
  bytes: {KB: 2 ** 10, MB: 2 ** 20, GB: 2 ** 30, TB: 2 ** 40, KiB: 2 ** 10, MiB: 2 ** 20, GiB: 2 ** 30, TiB: 2 ** 40},
};
const HINTS = {ms: "Milliseconds, or a time such as 12h or 7d.", bytes: "Bytes, or a size such as 500MiB or 1GiB."};
const POLICIES = [["", "Default"], ["delete", "Delete"], ["compact", "Compact"], ["compact,delete", "Compact and delete"]];

const suffixOf = key => key.split(".").at(-1);

// Any other text is left for the broker to judge.
function withoutUnit(key, text) {
  const [, digits, unit] = text.trim().match(/^(\d+) ?([a-z]{1,3})$/i) ?? [], factor = UNITS[suffixOf(key)]?.[unit];
  return factor ? String(BigInt(digits) * BigInt(factor)) : text.trim();
}

function openCreate() {
  const number = (name, max) => textInput(name, {type: "number", min: 1, max, placeholder: "Default"});
  const name = textInput("name", {required: true, maxLength: 249}), partitions = number("partitions", 2 ** 31 - 1), replicas = number("replicas", 2 ** 15 - 1);
  const policy = select("policy", POLICIES), retention = textInput("retention", {placeholder: "Default"}), others = new Pairs("Other settings", "setting");
  const configs = () => {
    const common = [["cleanup.policy", policy.value], ["retention.ms", retention.value]].filter(([, text]) => text);
    return Object.fromEntries([...common, ...others.read()].map(([key, text]) => [key.trim(), withoutUnit(key.trim(), text)]));
  };
  const option = (flag, input) => (input.value ? [flag, input.valueAsNumber] : []);
  const command = () => ["topic", "create", {name: name.value.trim() || "NAME"}, ...option("--partitions", partitions),
    ...option("--replication-factor", replicas), ...Object.entries(configs()).flatMap(pair => ["--config", pair.join("=")])];
  const run = async () => {
    const topic = name.value.trim();
    await act("create-topic", {topic, partitions: partitions.valueAsNumber || -1, replicas: replicas.valueAsNumber || -1, configs: configs()});
    dialog.finish(notice("good", `The topic ${topic} has been created.`, link("topics", topic, "Open it")));
  };
  const dialog = new Dialog("Create a topic", [
    field("Name", name, "Letters, digits, dots, dashes and underscores."),
    h(".row", field("Partitions", partitions), field("Replication factor", replicas)),
    h(".row", field("Cleanup policy", policy), field("Retention", retention, "Such as 12h or 7d; -1 is unlimited.")),
    others.element,
  ], {label: "Create", run, changes: true}, command);
}

function lossWarnings({total, deleted, compacted, isEstimated}) {
  return [
    deleted > 0n && notice("bad", `This would delete up to ${count(deleted)} of ${count(total)} records.`,
      isEstimated ? "That is estimated from their average size." : ""),
    compacted > 0n && notice("bad", `Compaction would keep only the latest record of each key among ${count(compacted)} records.`, ""),
  ].filter(Boolean);
}

function openSetting({cluster}, topic, row) {
  const {key} = row, input = textInput("value", {value: row.value ?? ""});
  const resets = h("input", {type: "checkbox", name: "resets", onchange: () => (input.disabled = resets.checked)});
  const value = () => (resets.checked ? null : withoutUnit(key, input.value));
  const command = () => ["config", "alter", "topic", {name: topic}, ...(resets.checked ? ["--delete", key] : ["--set", `${key}=${value()}`])];
  const apply = async () => {
    await act("alter-topic", {topic, configs: {[key]: value()}});
    const meaning = meaningOf(key, value());
    dialog.finish(notice("good", "The setting has been changed.", `${key} is now ${(value() ?? "the default") || "empty"}${meaning ? ` (${meaning})` : ""}.`));
  };
  // A count that fails does not prevent the change, because a lower retention may be the remedy for a cluster in trouble.
  const review = async () => {
    await act("alter-topic", {topic, configs: {[key]: value()}, validate_only: true});
    const warnings = await countLoss(cluster, topic, key, value())
      .then(loss => [...lossWarnings(loss), ...unfreedNotice(cluster, topic, loss)],
        error => [notice("bad", "This may delete records that could not be counted.", error.message)]);
    if (warnings.length === 0) await apply();
    else dialog.offer({label: "Save and delete records", run: apply, changes: true, isDangerous: true}, warnings,
      h("label", h("input", {type: "checkbox", name: "accepts", required: true}), "I understand that deleted records cannot be restored."));
  };
  const dialog = new Dialog(`Change a setting of ${topic}`, [
    field(key, input, HINTS[suffixOf(key)]),
    row.source === TOPIC_SOURCE && h("label", resets, "Use the brokers' default instead"),
    row.documentation && h("p.muted", row.documentation.replace(/\[([^\]]*)\]\([^)]*\)/g, "$1")),
  ], {label: "Save", run: review, changes: true}, command);
  input.select();
}

export const createTopicButton = () => actionButton("Create a topic", openCreate);

// A refresh keeps the button, so findRow() returns the row as it is now.
export const settingButton = (topic, key, findRow) => actionButton("Edit", snapshot => openSetting(snapshot, topic, findRow()), `Edit ${key}`);
