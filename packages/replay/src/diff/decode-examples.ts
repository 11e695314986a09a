// Reads the examples of a report again, and adds what their schemas reveal: the key, and the fields that changed.

import { ClusterError, type DecodedField, type DecodedRecord } from "@varve/client";
import { membersOf, partsOf } from "@varve/record";
import type { Context } from "../context.ts";
import type { TopicRange } from "../range.ts";
import { readRecord } from "../reader.ts";
import type { DiffReport, FieldDifference, RecordLocation } from "./report.ts";

/** The most examples of a diff report that are decoded with their schemas. Each costs a fetch per topic. */
const examplesMax = 100;
const fieldsMax = 10;
const previewLength = 200;
/**
 * How deep two decoded values are compared field by field. Deeper parts are compared whole, which keeps the work
 * linear.
 */
const depthMax = 20;
const needs = { key: "optional", value: "optional" } as const;

/**
 * Reads a diff report's example records again, and adds their decoded keys and differing fields. The comparison
 * itself uses only the raw bytes, so an example that cannot be read or decoded only adds a note.
 */
export async function decodeExamples(
  context: Context,
  { differences, notes }: DiffReport,
  indexes: readonly number[],
  [sourceRange, targetRange]: readonly [TopicRange, TopicRange],
): Promise<void> {
  const { admin, raw } = context.varve;
  async function readDecoded(range: TopicRange, at: RecordLocation | undefined): Promise<DecodedRecord> {
    const record = at && (await readRecord(context, range, at));
    return record ? admin.schemas.decoder.decode(record, needs, raw.ports.clock.monotonicMs(), context.signal) : {};
  }
  try {
    for (const index of indexes.slice(0, examplesMax)) {
      const example = differences[index]!;
      const source = await readDecoded(sourceRange, example.source);
      const target = await readDecoded(targetRange, example.target);
      const decodedKey = jsonOf(source.key ?? target.key)?.slice(0, previewLength);
      const fields = example.kind === "changed" ? changedFields(source.value, target.value) : [];
      differences[index] = { ...example, ...(decodedKey && { decodedKey }), ...(fields.length > 0 && { fields }) };
    }
  } catch (error) {
    if (!(error instanceof ClusterError) || context.signal.aborted) throw error;
    notes.push(`Some examples could not be decoded: ${error.message}.`);
  }
}

function jsonOf(field: DecodedField | undefined): string | undefined {
  return field === undefined || field.error !== undefined ? undefined : field.json();
}

function changedFields(source: DecodedField | undefined, target: DecodedField | undefined): FieldDifference[] {
  const [left, right] = [jsonOf(source), jsonOf(target)];
  if (left === undefined || right === undefined) return [];
  const found: FieldDifference[] = [];
  const compare = (path: string, depth: number, one: string | undefined, other: string | undefined): void => {
    if (one === other || found.length === fieldsMax) return;
    if (one === undefined || one[0] !== other?.[0] || !"{[".includes(one[0]!) || depth === depthMax) {
      const preview = (json: string | undefined) => json?.slice(0, previewLength) ?? null;
      found.push({ path: path.slice(0, previewLength), source: preview(one), target: preview(other) });
      return;
    }
    const [ones, others] = [childrenOf(one), childrenOf(other!)];
    for (const step of new Set([...ones.keys(), ...others.keys()]))
      compare(path + step, depth + 1, ones.get(step), others.get(step));
  };
  compare("value", 0, left, right);
  if (found.length === 0) compare("schemaId", 0, String(source!.schemaId), String(target!.schemaId));
  return found;
}

/** Returns the items or members of JSON text, keyed by their path segment, such as `[0]` or `.name`. */
function childrenOf(json: string): ReadonlyMap<string, string> {
  if (json[0] === "[") return new Map(partsOf(json).map((item, index) => [`[${index}]`, item]));
  return new Map(membersOf(json).map(([name, member]) => [`.${name}`, member]));
}
