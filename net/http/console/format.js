// Numbers, times and record contents as text. An unknown value (null or undefined) is shown as a dash.

const known = format => value => (value === null || value === undefined ? "–" : format(value));
const digits = value => String(Number(value.toFixed(value >= 100 ? 0 : value >= 10 ? 1 : 2)));

function scaled(value, units) {
  let unit = 0;
  for (; value >= 999.5 && unit < units.length - 1; unit++) value /= 1000;
  return digits(value) + units[unit];
}

export const count = known(value => value.toLocaleString("en-US"));
export const short = known(value => scaled(value, ["", "k", "M", "B", "T"]));
export const bytes = known(value => scaled(value, [" B", " kB", " MB", " GB", " TB", " PB"]));
export const byteRate = known(value => `${bytes(value)}/s`);
export const rate = known(value => `${short(value)}/s`);
export const percent = known(value => `${Math.round(value * 100)}%`);
export const plural = (number, noun) => `${count(number)} ${noun}${number === 1 ? "" : "s"}`;

export const latency = known(ms => {
  if (ms === 0) return "0";
  if (ms < 0.9995) return `${digits(ms * 1000)} µs`;
  return ms < 999.5 ? `${digits(ms)} ms` : `${digits(ms / 1000)} s`;
});

export const duration = known(ms => {
  const seconds = Math.round(ms / 1000);
  const pair = (large, name, small, smallName) => `${large} ${name}${small ? ` ${small} ${smallName}` : ""}`;
  if (seconds < 60) return ms > 0 && seconds === 0 ? "< 1 s" : `${seconds} s`;
  if (seconds < 3600) return pair(Math.floor(seconds / 60), "min", seconds % 60, "s");
  if (seconds < 86400) return pair(Math.floor(seconds / 3600), "h", Math.floor(seconds / 60) % 60, "min");
  return pair(count(Math.floor(seconds / 86400)), "d", Math.floor(seconds / 3600) % 24, "h");
});

export const clock = known(ms => new Date(ms).toTimeString().slice(0, 8));

// Producers choose timestamps, so one may be outside the range of Date.
export const dateTime = known(ms => {
  const date = new Date(ms);
  return isNaN(date) ? String(ms) : `${date.toLocaleDateString("en-US", {month: "short", day: "numeric"})} ${clock(ms)}`;
});

const EXACT_TIME = new Intl.DateTimeFormat("en-US", {dateStyle: "medium", timeStyle: "long", hourCycle: "h23"});
export const exactTime = known(ms => (isNaN(new Date(ms)) ? "" : EXACT_TIME.format(ms)));
export const inputTime = ms => new Date(ms - new Date(ms).getTimezoneOffset() * 60000).toJSON()?.slice(0, 19) ?? "";
export const address = ({host, port}) => `${host.includes(":") ? `[${host}]` : host}:${port}`;

export function fromBase64(text) {
  const characters = atob(text);
  return new Uint8Array(characters.length).map((_, index) => characters.charCodeAt(index));
}

// Null if the bytes are not printable UTF-8. Those of a value that was cut may end inside a character.
export function asText(data, isCut) {
  try {
    const text = new TextDecoder("utf-8", {fatal: true}).decode(data, {stream: isCut});
    return /[\x00-\x08\x0b\x0c\x0e-\x1f\x7f]/.test(text) ? null : text;
  } catch {
    return null;
  }
}

export const asHex = data => Array.from(data, byte => byte.toString(16).padStart(2, "0")).join(" ");

export const asInteger = data => BigInt.asIntN(8 * data.length, data.reduce((number, byte) => number << 8n | BigInt(byte), 0n));

export function asHexDump(data) {
  const lines = [];
  for (let at = 0; at < data.length; at += 16) {
    const row = data.subarray(at, at + 16);
    const printable = Array.from(row, byte => (byte >= 32 && byte < 127 ? String.fromCharCode(byte) : ".")).join("");
    lines.push(`${at.toString(16).padStart(4, "0")}  ${asHex(row).padEnd(47)}  ${printable}`);
  }
  return lines.join("\n");
}

// Indents JSON without parsing its values, which would round large numbers. Other text is returned as it is.
export function indentJson(text) {
  try {
    JSON.parse(text);
  } catch {
    return text;
  }
  let depth = 0;
  const newLine = () => "\n" + "  ".repeat(Math.min(depth, 20));
  return text.replace(/"(?:[^"\\]|\\.)*"|\{\s*\}|\[\s*\]|[{}[\],:]|\s+/g, token => {
    if (token === "{" || token === "[") return depth++, token + newLine();
    if (token === "}" || token === "]") return depth--, newLine() + token;
    if (token === ",") return token + newLine();
    return token === ":" ? ": " : token.trim();
  });
}
