// Reads the server's settings from a YAML or JSON file.

import { createReadStream } from "node:fs";
import { buffer } from "node:stream/consumers";
import { serverConfigTable, type Table } from "@varve/model";
import { parse } from "yaml";
import { UsageError } from "../definition/command.ts";
import { rejectDirectory } from "../process/failure.ts";
import { encodingOf, foreignFormatOf } from "./encodings.ts";

const fileBytesMax = 1_048_576;

/** @throws {UsageError} if the file is not a flat map of settings. */
export async function readSettingsFile(path: string): Promise<ReadonlyMap<string, unknown>> {
  const text = await readText(path);
  const typed = parseMap(path, text, "core");
  const written = parseMap(path, text, "failsafe");
  const values = new Map<string, unknown>();
  for (const [key, value] of Object.entries(typed)) {
    if ([value].flat().some((item) => typeof item === "object" && item !== null))
      throw new UsageError([`${path}: ${key} has nested settings; use full dotted keys, as in "node.id: 2"`]);
    const type = (serverConfigTable as Table)[key]?.type;
    // YAML would read the rack 01 as 1, and a thousand written as 1.000 too.
    const isVerbatim = type === "text" || type === "list" || /^\d+\.000$/.test(String(written[key]));
    values.set(key, value === null ? "" : isVerbatim ? written[key] : value);
  }
  return values;
}

async function readText(path: string): Promise<string> {
  await rejectDirectory(path);
  const bytes = await buffer(createReadStream(path, { end: fileBytesMax }));
  const problem = bytes.length > fileBytesMax ? "larger than 1 MiB; is it the right file?" : foreignFormatOf(bytes);
  if (problem !== undefined) throw new UsageError([`${path} is ${problem}`]);
  const lines = new TextDecoder(encodingOf(bytes)).decode(bytes).split(/\r\n?|\n/);
  const invalid = lines.findIndex((line) => line.replace(/(^|\s)#.*/, "").includes("\ufffd"));
  if (invalid >= 0) throw new UsageError([`${path}, line ${invalid + 1}: invalid UTF-8; save the file as UTF-8`]);
  return lines.join("\n");
}

function parseMap(path: string, text: string, schema: "core" | "failsafe"): Readonly<Record<string, unknown>> {
  let content: unknown;
  try {
    content = parse(text, { schema, logLevel: schema === "core" ? "warn" : "error" }) ?? {};
  } catch (error) {
    throw new UsageError([`${path} is neither YAML nor JSON: ${(error as Error).message.split("\n")[0]}`]);
  }
  if (schema === "core" && (typeof content !== "object" || Array.isArray(content)))
    throw new UsageError([`${path} holds no settings: write one per line, as in "node.id: 2"`]);
  return content as Record<string, unknown>;
}
