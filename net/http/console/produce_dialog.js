// The dialogs that produce a new record, and that send a stored one again.
import {Delivery} from "./actions.js";
import {Dialog, Pairs, actionButton, field, partitionOptions, select} from "./dialog.js";
import * as format from "./format.js";
import {PartEditor, toUtf8} from "./part_editor.js";
import {originOf, readWhole} from "./record_export.js";
import {registry} from "./schemas.js";
import {fill, h, href, notice} from "./widgets.js";

const SEPARATORS = ["|", "~", "#", "@"], AUTOMATIC = "By the key";

export const isWritable = topic => !topic.isInternal && !topic.mirror && topic.name !== "_schemas";
const partitionCountOf = (snapshot, name) => snapshot.topics.find(topic => topic.name === name)?.partitions;
const partitionOf = control => (control.value === "" ? null : Number(control.value));
const produceWords = (name, partition) => ["produce", {name}, ...(partition === null ? [] : ["--partition", partition])];

function storedNotice({topic, partition, offset}) {
  return notice("good", "The record is stored", [`in partition ${partition} of ${topic}, at offset ${offset}. `,
    h("a", {href: href(["topics", topic, partition, offset])}, "Open it")]);
}

function commandForBytes(words, {key, value, headers}) {
  const read = data => data && (format.fromUtf8(data) ?? Array.from(data));
  const line = {key: read(key), value: read(value)};
  if (headers.length > 0) line.headers = headers.map(header => ({key: read(header[0]), value: read(header[1])}));
  return {input: JSON.stringify(line).replaceAll("\ufffd", "\\ufffd"), words: [...words, "--input", "json"]};
}

// Null if a line cannot hold the record. Its command is then shown once it has been encoded.
function commandWithSchemas(words, key, value, headers) {
  const parts = (key.isNull ? [value] : [key, value]).map(part => part.asLine());
  const separator = SEPARATORS.find(candidate => !key.text.value.includes(candidate));
  if (parts.includes(null) || !separator || headers.some(([name]) => name.includes("="))) return null;
  return {input: parts.map(part => part.text).join(separator), words: [...words, ...(key.isNull ? [] : ["--key-separator", separator]),
    ...parts.flatMap(part => part.options), ...headers.flatMap(header => ["--header", header.join("=")])]};
}

async function openProduce(snapshot, topic, onStored) {
  const key = new PartEditor("key", "Key", 1), value = new PartEditor("value", "Value", 7), headers = new Pairs("Headers", "header");
  const partition = h("select", {name: "partition"}, partitionOptions(AUTOMATIC, partitionCountOf(snapshot, topic)));
  const words = () => produceWords(topic, partitionOf(partition)), headerBytes = () => headers.read().map(header => header.map(toUtf8));
  const deliveries = new Map(); // those that have failed, by the content of the form
  const command = () => {
    const record = {key: key.plainBytes(), value: value.plainBytes(), headers: headerBytes()};
    return Object.values(record).includes(undefined) ? commandWithSchemas(words(), key, value, headers.read()) : commandForBytes(words(), record);
  };
  const run = async () => {
    const content = JSON.stringify(Array.from(dialog.form.elements, control => control.value));
    const delivery = deliveries.get(content)
      ?? new Delivery(topic, partitionOf(partition), {key: await key.bytes(), value: await value.bytes(), headers: headerBytes()});
    deliveries.set(content, delivery);
    dialog.showCommand(command() ?? commandForBytes(words(), delivery.record));
    dialog.finish(storedNotice(await delivery.send()), "Produce another");
    deliveries.delete(content);
    onStored();
  };
  const dialog = new Dialog(`Produce a record to ${topic}`, [key.element, value.element, headers.element, field("Partition", partition)],
    {label: "Produce", run}, command);
  dialog.form.disabled = dialog.submit.disabled = true; // or plain text could be sent to a topic that has a schema
  try {
    const subjects = await registry("/subjects");
    await Promise.all([key, value].map(part => part.setSubjects(subjects, topic)));
  } catch (error) {
    dialog.form.prepend(notice("warn", "The schemas cannot be listed.", error.message));
  }
  dialog.setRunning(false);
  key.text.focus();
}

// The page may have only the start of the record, so it is read again.
async function readBytes(topic, listed) {
  if (!Number.isSafeInteger(listed.offset + 1)) throw new Error("The page cannot address an offset this large. Use ringmain consume.");
  const {value: record} = await readWhole({name: topic}, [listed]).next(), bytes = text => (text === null ? null : format.fromBase64(text));
  if (!record) throw new Error("The record has been deleted.");
  return {key: bytes(record.key), value: bytes(record.value), headers: record.headers.map(header => [bytes(header.key_base64), bytes(header.value)])};
}

function openResend(snapshot, source, record) {
  const names = snapshot.topics.filter(isWritable).map(topic => topic.name).sort();
  const origin = names.find(name => name === originOf(record)), partition = h("select", {name: "partition"}), deliveries = new Map();
  const topic = select("topic", names.map(name => [name, name]), {required: true});
  topic.value = origin ?? source;
  topic.onchange = () => fill(partition, partitionOptions(AUTOMATIC, partitionCountOf(snapshot, topic.value)));
  topic.onchange();
  const command = () => ({
    input: ["consume", {name: source}, "--partition", record.partition, "--offset", record.offset, "--count", 1, "--exit", "--json"],
    words: [...produceWords(topic.value || "TOPIC", partitionOf(partition)), "--input", "json"],
  });
  const run = async () => {
    const target = `${topic.value} ${partition.value}`;
    if (!deliveries.has(target)) deliveries.set(target, new Delivery(topic.value, partitionOf(partition), await readBytes(source, record)));
    dialog.finish(storedNotice(await deliveries.get(target).send()));
  };
  const dialog = new Dialog("Send the record again", [
    h("p", `The record at offset ${record.offset} of partition ${record.partition} is copied byte for byte, with its key and headers. It gets a new timestamp.`),
    record.transactional && record.transaction !== "committed" && notice("warn", "Its transaction is not committed.", "The copy is an ordinary record."),
    record.value === null && notice("warn", "It is a tombstone.", "In a compacted topic, it deletes its key."),
    h(".row", field("To the topic", topic, origin && `A header names ${origin} as its original topic.`), field("Partition", partition)),
  ], {label: "Send", run}, command);
}

export const produceButton = (topic, onStored) => actionButton("Produce a record", snapshot => openProduce(snapshot, topic, onStored));
export const resendButton = (topic, record) => actionButton("Send again", snapshot => openResend(snapshot, topic, record));
