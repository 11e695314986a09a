// The codec of a typed topic whose values are in Confluent's wire format. See docs/schemas.md.

import type { ResolvedSchema, SchemaDependency, SchemaFormat, SchemaReference } from "@varve/api";
import { ClusterError, toFailure } from "@varve/model";
import { schemaIdOf } from "@varve/record";
import type { Serde } from "@varve/schemas";
import { andThen } from "../base/async/maybe-promise.ts";
import type { SchemaInput } from "../log/schemas/schema-admin.ts";
import type { SchemaLookup } from "../log/schemas/schema-cache.ts";
import { createEncoder, type SchemaEncoder } from "../log/schemas/value-encoder.ts";
import type { ValueCodec } from "../log/typed/values.ts";
import type { Varve } from "./varve.ts";

export interface RegistryCodecOptions {
  /**
   * The schema with which this application writes. Records of other versions are converted to it on
   * reading. Without it, writes use the subject's latest version as of the first write, and each record
   * is read with the schema that wrote it.
   */
  readonly schema?: string | object | undefined;
  /** The format of `schema`. Default "AVRO". */
  readonly format?: SchemaFormat | undefined;
  readonly references?: readonly SchemaReference[] | undefined;
  /** The registry subject of the schema. Default `<topic>-value`. */
  readonly subject?: string | undefined;
  /** A Protobuf message's name. Default: the first in the file. */
  readonly message?: string | undefined;
  /** Whether the first write registers `schema`. Default true. Reads never do. */
  readonly autoRegister?: boolean | undefined;
}

/**
 * Stores a typed topic's values as Avro, Protobuf or JSON with a schema's id, as Confluent's serializers do.
 *
 * ```ts
 * const orders = topic("orders", Order, { codec: registryCodec(varve, { schema: orderAvsc }) });
 * ```
 * @param client may be a function, for a topic that is declared before the client connects.
 */
export function registryCodec(client: Varve | (() => Varve), options: RegistryCodecOptions = {}): ValueCodec {
  const { schema, format = "AVRO", references = [], subject: givenSubject, message, autoRegister = true } = options;
  const varve = typeof client === "function" ? client : () => client;
  const text = typeof schema === "object" ? JSON.stringify(schema) : schema;
  const own: SchemaInput | undefined = text === undefined ? undefined : { format, text, references };
  const encoders = new Memo<SchemaEncoder>();
  const readers = new Memo<Serde>();

  async function writerSchema(subject: string): Promise<ResolvedSchema> {
    const { schemas } = varve().admin;
    if (own === undefined) return schemas.get({ subject });
    const { id } = await (autoRegister ? schemas.register(subject, own) : schemas.find(subject, own));
    return schemas.get({ id });
  }

  async function loadReader(): Promise<Serde> {
    const { Serde } = await import("@varve/schemas");
    return new Serde({ id: 0, format, text: text!, dependencies: await dependenciesOf(varve(), references) });
  }

  function decodeWith(lookup: SchemaLookup, bytes: Uint8Array, reader: Serde | undefined): unknown {
    if (lookup.kind === "failed") throw asOutage(lookup.error);
    if (lookup.kind === "absent") throw new Error(`schema ${schemaIdOf(bytes)} is not registered`);
    const decoded = lookup.serde.decode(bytes, reader);
    if (decoded.error === undefined) return decoded.value;
    throw new Error(`the bytes do not fit schema ${schemaIdOf(bytes)}: ${decoded.error}`);
  }

  return {
    encode(value, { topic }) {
      const subject = givenSubject ?? `${topic}-value`;
      const encoder = encoders.get(subject, async () => createEncoder(await writerSchema(subject), { message }));
      return andThen(encoder, (ready) => ready.encode(value));
    },
    decode(bytes) {
      const { admin, raw } = varve();
      const lookup = admin.schemas.decoder.find(bytes, "required", raw.ports.clock.monotonicMs());
      if (lookup === undefined) throw new Error("the value does not start with a schema id");
      const reader =
        own &&
        readers.get("", () =>
          loadReader().catch((error: unknown) => {
            throw asOutage(error);
          }),
        );
      return andThen(reader, (ready) => andThen(lookup, (found) => decodeWith(found, bytes, ready)));
    },
  };
}

/**
 * Caches the results of async loads by key. Concurrent callers share one load, and a failed load is not
 * cached.
 */
class Memo<Result> {
  readonly #results = new Map<string, Result | Promise<Result>>();

  get(key: string, load: () => Promise<Result>): Result | Promise<Result> {
    const known = this.#results.get(key);
    if (known !== undefined) return known;
    const loading = load();
    this.#results.set(key, loading);
    loading.then(
      (result) => this.#results.set(key, result),
      () => this.#results.delete(key),
    );
    return loading;
  }
}

async function dependenciesOf({ admin }: Varve, references: readonly SchemaReference[]): Promise<SchemaDependency[]> {
  const texts = new Map<string, string>();
  for (const { name, subject, version } of references) {
    const found = await admin.schemas.get({ subject, version: version === -1 ? "latest" : version });
    for (const dependency of [...found.dependencies, { name, text: found.text }])
      texts.set(dependency.name, dependency.text);
  }
  return [...texts].map(([name, text]) => ({ name, text }));
}

/**
 * Marks a schema registry error as retriable. A denied request or a broken reader schema is not the
 * record's fault, so a consumer must not skip the record as invalid.
 */
function asOutage(error: unknown): unknown {
  if (error instanceof ClusterError && error.retriable) return error;
  return Object.assign(new Error(`schema registry: ${toFailure(error).message}`, { cause: error }), {
    retriable: true,
  });
}
