// Encodes the JSON keys and values of a request with registered schemas.

import type { SchemaEncoder, Varve } from "@varve/client";
import { createEncoder, parseSchemaSelector, type SchemaCache } from "@varve/client/tooling";
import { ClusterError } from "@varve/model";
import { TimeSlicer } from "@varve/runtime";
import { schemaPatternsSizeMax } from "../limits.ts";
import { expandedSize } from "../reading/bounded-filter.ts";
import type { GatewayRecord } from "./gateway-record.ts";
import { RecordError } from "./record-error.ts";

/** The registered schemas with which to encode keys and values, each as `subject`, `subject@version` or `id:7`. */
export interface SchemaChoice {
  readonly keySchema?: string | undefined;
  readonly keyMessage?: string | undefined;
  readonly valueSchema?: string | undefined;
  readonly valueMessage?: string | undefined;
}

/**
 * The size that a Unicode class counts as in a schema's pattern: it takes as long to compile as this many
 * characters.
 */
const unicodeClassSize = 1_000;

/**
 * Encodes JSON keys and values with registered schemas. A null key or value stays null.
 * @param varve the caller's own client.
 * @param reserve is told the size of what was encoded, which defaults can make larger than the request.
 * @throws {RecordError} for the first record that does not fit; {ClusterError} as `SchemaAdmin.get`.
 */
export async function encodeRecords(
  varve: Varve,
  cache: SchemaCache,
  records: readonly GatewayRecord[],
  choice: SchemaChoice,
  reserve: (bytes: number) => void,
  signal: AbortSignal,
): Promise<readonly GatewayRecord[]> {
  const encoders = {
    key: await loadEncoder(varve, cache, choice.keySchema, choice.keyMessage, signal),
    value: await loadEncoder(varve, cache, choice.valueSchema, choice.valueMessage, signal),
  };
  const slicer = new TimeSlicer(varve.raw.ports.clock);
  const encoded: GatewayRecord[] = [];
  const encode = (record: GatewayRecord, name: "key" | "value") => {
    const [field = null, encoder] = [record[name], encoders[name]];
    if (field === null || encoder === undefined) return field;
    let bytes: Uint8Array;
    try {
      bytes = encoder.encodeText(field);
    } catch (error) {
      if (!(error instanceof ClusterError)) throw error;
      throw new RecordError(error.code, encoded.length, `the ${name} ${error.message}`);
    }
    reserve(bytes.length);
    return bytes;
  };
  for (const record of records) {
    encoded.push({ ...record, key: encode(record, "key"), value: encode(record, "value") });
    if (!slicer.shouldYield) continue;
    await slicer.yieldNow();
    signal.throwIfAborted();
  }
  return encoded;
}

async function loadEncoder(
  { admin }: Varve,
  cache: SchemaCache,
  selector: string | undefined,
  message: string | undefined,
  signal: AbortSignal,
): Promise<SchemaEncoder | undefined> {
  if (selector === undefined && message !== undefined)
    throw new ClusterError("INVALID_REQUEST", "a message name needs a schema");
  if (selector === undefined) return undefined;
  const schema = await admin.schemas.get(parseSchemaSelector(selector), { signal });
  if (schema.format !== "JSON") return createEncoder(schema, { message, cache });
  const { RE2JS } = await import("re2js");
  let size = 0;
  const compilePattern = (pattern: string) => {
    size += expandedSize(pattern) + unicodeClassSize * (pattern.match(/\\p|\\x\{|-[^ -~]/gi)?.length ?? 0);
    if (size > schemaPatternsSizeMax) throw new Error("the schema's patterns are too large");
    return RE2JS.compile(RE2JS.translateRegExp(pattern));
  };
  return createEncoder(schema, { message, cache, compilePattern });
}
