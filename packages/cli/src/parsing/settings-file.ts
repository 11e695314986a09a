// Reads the server's settings from a YAML or JSON file.

import { createReadStream } from "node:fs";
import process from "node:process";
import { buffer } from "node:stream/consumers";
import { decodeFile, serverConfigTable, type Table } from "@varve/model";
import { excerpt } from "@varve/record";
import { isAlias, isMap, isNode, isScalar, isSeq, type Pair, parseDocument, type Scalar } from "yaml";
import { UsageError } from "../definition/command.ts";
import { rejectDirectory } from "../failures/failure.ts";
import { foreignFormatOf } from "./encodings.ts";

const fileBytesMax = 1_048_576;
/** The most keys in a settings file, which is several times the number of settings. */
const keysMax = 1_000;

/**
 * Reads server settings from a YAML or JSON file. Leaves unknown keys and invalid values to the config loader,
 * which reports them together. A nested value is `{}`.
 * @throws {UsageError} if the file is not a map.
 */
export async function readSettingsFile(path: string): Promise<ReadonlyMap<string, unknown>> {
  const text = await readText(path);
  rejectLongMap(path, text);
  const invalid = (node: unknown, problem: string) =>
    new UsageError([`${path}, line ${lineAt(text, isNode(node) ? node.range![0] : 0)}: ${problem}`]);
  // The library searches the whole document for each alias.
  const anchors = new Map<string, unknown>();
  const resolve = (node: unknown): unknown => {
    if (isAlias(node)) {
      if (anchors.has(node.source)) return anchors.get(node.source);
      throw invalid(node, `${excerpt(`*${node.source}`)} names no anchor; quote a value that starts with *`);
    }
    if (isNode(node) && node.anchor !== undefined) anchors.set(node.anchor, node);
    return node;
  };

  const values = new Map<string, unknown>();
  for (const pair of parsePairs(path, text)) {
    const key = String(resolve(pair.key));
    if (values.has(key)) throw invalid(pair.key, `${excerpt(key)} is set twice`);
    const node = resolve(pair.value);
    // An unknown key needs no value, so aliases cannot multiply a long list.
    const items =
      isSeq(node) && (Object.hasOwn(serverConfigTable, key) || node === pair.value) ? node.items.map(resolve) : [node];
    if (node === null || (isScalar(node) && node.value === null)) values.set(key, "");
    else if (!items.every((item) => isScalar(item))) values.set(key, {});
    else values.set(key, isSeq(node) ? items.map((item) => settingValue(key, item)) : settingValue(key, items[0]!));
  }
  return values;
}

function settingValue(key: string, { value, source = "" }: Scalar): unknown {
  const type = (serverConfigTable as Table)[key]?.type;
  // YAML would read the rack 01 as 1, and a thousand written as 1.000 too.
  return type === "text" || type === "list" || /^\d+\.000$/.test(source) ? source : value;
}

async function readText(path: string): Promise<string> {
  await rejectDirectory(path);
  const bytes = await buffer(createReadStream(path, { end: fileBytesMax }));
  const problem = bytes.length > fileBytesMax ? "larger than 1 MiB; is it the right file?" : foreignFormatOf(bytes);
  if (problem !== undefined) throw new UsageError([`${path} is ${problem}`]);
  const lines = decodeFile(bytes).split(/\r\n?|\n/);
  const invalid = lines.findIndex((line) => line.replace(/(^|\s)#.*/, "").includes("\ufffd"));
  if (invalid >= 0) throw new UsageError([`${path}, line ${invalid + 1}: invalid UTF-8; save the file as UTF-8`]);
  return lines.join("\n");
}

/**
 * Rejects a file with far too many keys to be a settings file, before parsing it. Parsing a megabyte of YAML takes
 * seconds.
 */
function rejectLongMap(path: string, text: string): void {
  const keys = text.match(/^[\w.-]+(?=:\s)/gm) ?? [];
  if (keys.length <= keysMax) return;
  const unknown = keys.filter((key) => !Object.hasOwn(serverConfigTable, key));
  throw new UsageError([
    ...unknown.slice(0, 5).map((key) => `${path}: ${excerpt(key)} is not a setting`),
    `${path} has ${keys.length} keys, of which ${unknown.length} are not settings; is it the right file?`,
  ]);
}

function parsePairs(path: string, text: string): readonly Pair[] {
  // The library's check for repeated keys takes quadratic time.
  const { contents, errors, warnings } = parseDocument(text, {
    schema: "core",
    uniqueKeys: false,
    prettyErrors: false,
  });
  if (warnings[0] !== undefined)
    process.emitWarning(`${path}, line ${lineAt(text, warnings[0].pos[0])}: ${warnings[0].message}`);
  const [error] = errors;
  if (error === undefined && isMap(contents)) return contents.items;
  if (error === undefined && (contents === null || (isScalar(contents) && contents.value === null))) return [];
  const assignment = /^[ \t]*[\w.-]+[ \t]*=/m.exec(text);
  if (assignment !== null) {
    const cause = `line ${lineAt(text, assignment.index)} is key=value, as in a properties file`;
    throw new UsageError([`${path} holds no settings in YAML: ${cause}; write "node.id: 2" for node.id=2`]);
  }
  if (error === undefined) throw new UsageError([`${path} holds no settings: write one per line, as in "node.id: 2"`]);
  throw new UsageError([`${path} is neither YAML nor JSON: ${error.message} at line ${lineAt(text, error.pos[0])}`]);
}

function lineAt(text: string, index: number): number {
  return text.slice(0, index).split("\n").length;
}
