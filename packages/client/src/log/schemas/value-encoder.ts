// Encodes keys or values with one registered schema.

import type { ResolvedSchema } from "@varve/api";
import { ClusterError } from "@varve/model";
import type { SchemaCache } from "./schema-cache.ts";

export interface EncoderOptions {
  /** A Protobuf message's name. Default: the first in the file. */
  readonly message?: string | undefined;
  /** Compiles the patterns of a JSON Schema. Default: `RegExp`, which suits only schemas that you trust. */
  readonly compilePattern?: ((pattern: string) => { test(text: string): boolean }) | undefined;
  /** A cache of parsed schemas, which avoids parsing a recently used schema again. */
  readonly cache?: SchemaCache | undefined;
}

/**
 * Serializes values with a registered schema. Each method throws INVALID_RECORD, with the path of
 * the field, for what does not fit the schema.
 */
export interface SchemaEncoder {
  encode(value: unknown): Uint8Array;
  /**
   * Serializes a value given as JSON, and keeps every digit of its integers. A string may come
   * without its quotes.
   */
  encodeText(text: string | Uint8Array): Uint8Array;
}

/**
 * Creates an encoder for a registered schema.
 * @throws {ClusterError} INVALID_REQUEST if the schema has no such message.
 */
export async function createEncoder(schema: ResolvedSchema, options: EncoderOptions = {}): Promise<SchemaEncoder> {
  const { Serde, ValueError } = await import("@varve/schemas");
  const { message, compilePattern = compileRegExp } = options;
  const patterns = new Map<string, { test(text: string): boolean }>();
  const testPattern = (pattern: string, text: string) => {
    if (!patterns.has(pattern)) patterns.set(pattern, compilePattern(pattern));
    return patterns.get(pattern)!.test(text);
  };
  const guarded = <Result>(code: "INVALID_RECORD" | "INVALID_REQUEST", prefix: string, convert: () => Result) => {
    try {
      return convert();
    } catch (error) {
      throw error instanceof ValueError ? new ClusterError(code, prefix + error.message, { cause: error }) : error;
    }
  };
  const serde = (await options.cache?.serdeOf(schema)) ?? new Serde(schema);
  const encoder = guarded("INVALID_REQUEST", "", () => serde.encoder({ message, testPattern }));
  const misfit = `does not fit schema ${schema.id}: `;
  return {
    encode: (value) => guarded("INVALID_RECORD", misfit, () => encoder.encode(value)),
    encodeText: (text) => guarded("INVALID_RECORD", misfit, () => encoder.encodeText(text)),
  };
}

/**
 * Compiles a JSON Schema pattern, in Unicode mode if possible. That mode rejects escapes such as `\-`, which are
 * common in schemas.
 */
function compileRegExp(pattern: string): RegExp {
  try {
    return new RegExp(pattern, "u");
  } catch {
    return new RegExp(pattern);
  }
}
