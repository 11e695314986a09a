// Writes a result as the query protocol's XML, in which lists and maps repeat an element.

import type { Output } from "./codec.ts";

/** The element of each list's items. A batch's successful entries are named after the action. */
const itemNames = new Map([
  ["Messages", "Message"],
  ["QueueUrls", "QueueUrl"],
  ["queueUrls", "QueueUrl"],
  ["Failed", "BatchResultErrorEntry"],
  ["Results", "ListMessageMoveTasksResultEntry"],
]);
export const entryNames: ReadonlyMap<string, { readonly entry: string; readonly key: string }> = new Map([
  ["Attributes", { entry: "Attribute", key: "Name" }],
  ["MessageAttributes", { entry: "MessageAttribute", key: "Name" }],
  ["Tags", { entry: "Tag", key: "Key" }],
]);
/** The XML escapes. They include CR, which a parser would turn into LF, breaking the body's MD5. */
const escapes: Readonly<Record<string, string>> = { "&": "&amp;", "<": "&lt;", ">": "&gt;", "\r": "&#xD;" };
const special = /[&<>]|[^\t\n -\ufffd]/g;

export function element(name: string, text: string): string {
  return `<${name}>${text.replace(special, (character) => escapes[character] ?? "\ufffd")}</${name}>`;
}

export function membersXml(output: Output, action: string): string {
  return Object.entries(output)
    .map(([name, value]) => memberXml(name, value, action))
    .join("");
}

function memberXml(name: string, value: Output[string], action: string): string {
  if (value === undefined) return "";
  if (typeof value !== "object") return element(name, String(value));
  if (isList(value)) {
    const itemName = itemNames.get(name) ?? `${action}ResultEntry`;
    return value.map((item) => memberXml(itemName, item, action)).join("");
  }
  const names = entryNames.get(name);
  if (names === undefined) return `<${name}>${membersXml(value, action)}</${name}>`;
  return Object.entries(value)
    .map(([key, item]) => memberXml(names.entry, { [names.key]: key, Value: item }, action))
    .join("");
}

/**
 * Writes the XML of a service other than SQS, where a list wraps each item in `member`, and the map `Attributes`
 * each pair in `entry`.
 */
export function wrappedMembersXml(output: Output): string {
  return Object.entries(output)
    .map(([name, value]) => wrappedXml(name, value))
    .join("");
}

function wrappedXml(name: string, value: Output[string]): string {
  if (value === undefined) return "";
  if (typeof value !== "object") return element(name, String(value));
  if (isList(value)) return `<${name}>${value.map((item) => wrappedXml("member", item)).join("")}</${name}>`;
  if (name !== "Attributes") return `<${name}>${wrappedMembersXml(value)}</${name}>`;
  const entries = Object.entries(value).filter(([, item]) => item !== undefined);
  return `<${name}>${entries.map(([key, item]) => wrappedXml("entry", { key, value: item })).join("")}</${name}>`;
}

const isList = (value: object): value is readonly (string | Output)[] => Array.isArray(value);
