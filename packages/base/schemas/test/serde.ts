// Encodes and decodes values with a schema that has id 7.

import type { MapEntryCounting, SchemaFormat } from "@varve/api";
import { Serde } from "../src/index.ts";

const testPattern = (pattern: string, text: string): boolean => new RegExp(pattern, "u").test(text);

export const framed = (...payload: readonly number[]): Uint8Array => Uint8Array.of(0, 0, 0, 0, 7, ...payload);

export class TestSchema {
  readonly #serde: Serde;

  constructor(format: SchemaFormat, schema: unknown, protobufMapEntries?: MapEntryCounting) {
    const text = typeof schema === "string" ? schema : JSON.stringify(schema);
    this.#serde = new Serde({ id: 7, format, text, protobufMapEntries });
  }

  encode(value: unknown, message?: string): Uint8Array {
    return this.#serde.encoder({ message, testPattern }).encode(value);
  }

  encodeText(text: string): Uint8Array {
    return this.#serde.encoder({ testPattern }).encodeText(text);
  }

  decode(bytes: Uint8Array, reader: TestSchema = this): unknown {
    return this.#decoded(bytes, reader).value;
  }

  json(bytes: Uint8Array): string {
    return this.#decoded(bytes, this).json();
  }

  errorOf(bytes: Uint8Array): string | undefined {
    return this.#serde.decode(bytes).error;
  }

  #decoded(bytes: Uint8Array, reader: TestSchema) {
    const result = this.#serde.decode(bytes, reader.#serde);
    if (result.error !== undefined) throw new Error(result.error);
    return result;
  }
}
