// Keeps each topic's schema versions in the catalog, and checks a new one by the topic's strategy.

import { type CatalogTable, catalogKeySeparator, SchemaError } from "@varve/api";
import type { JsonTable } from "@varve/gateway";
import { decodeUtf8, fromBase64, readInt64, type TopicConfig, toBase64, withoutBom, writeInt64 } from "@varve/model";
import { type Clock, stateLimits, turn } from "@varve/runtime";
import { type AvroType, compareAvro, parseSchema } from "@varve/schemas";
import { notAllowed, PulsarError } from "./errors.ts";
import { pulsarSchemaBytesMax, pulsarSchemaVersionsMax, pulsarTopicSchemasBytesMax } from "./limits.ts";
import { allRows } from "./rows.ts";
import type { Place } from "./topics.ts";
import type { Property, Schema } from "./wire/metadata.ts";

export const schemasTable: CatalogTable = {
  name: "pulsar-schemas",
  shardBy: "key",
  entriesMax: 100_000,
  bytesMax: 67_108_864,
};

export interface StoredSchema {
  readonly type: number;
  /** The schema's definition, in base64. */
  readonly definition: string;
  readonly properties: readonly Property[];
  readonly createdAtMs: number;
}

export interface VersionedSchema {
  readonly schema: Schema;
  readonly version: Uint8Array;
}

export interface DatedSchema {
  readonly schema: Schema;
  readonly number: number;
  readonly createdAtMs: number;
}

/** The numbers of the schema types JSON, PROTOBUF and AVRO, whose definitions are all Avro schemas. */
const avroTypes = [2, 3, 4];
/** The numbers of the schema types NONE and AUTO_CONSUME, which fit any topic. */
const absentTypes = [0, 21];
const noVersion = new Uint8Array(0);
/**
 * The age from which another topic's stored schemas may be deleted. Younger rows may belong to a successor of the
 * topic that this node knows.
 */
const staleRowMs = 60_000;

export class Schemas {
  readonly #table: JsonTable<StoredSchema>;
  readonly #clock: Clock;

  constructor(table: JsonTable<StoredSchema>, clock: Clock) {
    this.#table = table;
    this.#clock = clock;
  }

  /**
   * Registers a producer's schema, unless the topic has it.
   * @returns its version, which is empty without a schema.
   * @throws {PulsarError} IncompatibleSchema
   */
  async add(place: Place, schema: Schema | undefined, signal: AbortSignal): Promise<Uint8Array> {
    if (schema === undefined || absentTypes.includes(schema.type)) return noVersion;
    const stored = this.#storedFormOf(schema);
    for (;;) {
      const versions = await this.#versions(place, signal);
      const known = await this.#findOrCheck(place, stored, versions, false);
      if (known !== undefined) return encodeVersion(known);
      if (versions.length >= pulsarSchemaVersionsMax)
        throw notAllowed(
          `topic ${place.topic} has ${versions.length} schema versions, which is the limit; ${stateLimits["pulsar-schema-versions"].remedy}`,
        );
      if ([...versions, stored].reduce((sum, one) => sum + JSON.stringify(one).length, 0) > pulsarTopicSchemasBytesMax)
        throw notAllowed(
          `the schema versions of topic ${place.topic} would exceed ${pulsarTopicSchemasBytesMax} bytes; ${stateLimits["pulsar-schema-bytes"].remedy}`,
        );
      if (versions.length === 0) await this.#removePredecessors(place, signal);
      if (await this.#table.put(keyOf(place, versions.length), stored, 0, signal))
        return encodeVersion(versions.length);
    }
  }

  /**
   * Checks a consumer's schema against the topic's, without registering it.
   * @throws {PulsarError} IncompatibleSchema
   */
  async check(place: Place, schema: Schema | undefined, signal: AbortSignal): Promise<void> {
    if (schema === undefined || absentTypes.includes(schema.type)) return;
    await this.#findOrCheck(place, this.#storedFormOf(schema), await this.#versions(place, signal), true);
  }

  /**
   * Checks whether a producer's schema could be added, without registering it.
   * @throws {PulsarError} IncompatibleSchema
   */
  async test(place: Place, schema: Schema, signal: AbortSignal): Promise<void> {
    await this.#findOrCheck(place, this.#storedFormOf(schema), await this.#versions(place, signal), false);
  }

  /**
   * Finds a schema among the topic's versions, or else checks that it is compatible with them.
   * @returns the schema's version, or undefined for a compatible new one.
   * @throws {PulsarError} IncompatibleSchema
   */
  async #findOrCheck(
    { config }: Place,
    schema: StoredSchema,
    versions: readonly StoredSchema[],
    isConsumer: boolean,
  ): Promise<number | undefined> {
    const first = config["pulsar.schema.min.version"];
    const live = versions.slice(first);
    const known = indexOf(schema, live);
    if (known >= 0) return first + known;
    const type = avroTypes.includes(schema.type) ? parseAvro(schema).type : undefined;
    const chosen = config["pulsar.schema.compatibility"];
    if (chosen === "ALWAYS_COMPATIBLE") return undefined;
    // A consumer adds no version.
    const strategy = isConsumer && chosen === "ALWAYS_INCOMPATIBLE" ? "FULL" : chosen;
    const compared = [...live.entries()].slice(strategy.endsWith("_TRANSITIVE") ? 0 : -1);
    for (const [index, earlier] of compared.reverse()) {
      const problem = conflictOf(schema.type, type, earlier, strategy);
      const advice = `pulsar.schema.compatibility is ${chosen}; pulsar.schema.min.version=${versions.length} deletes the topic's schema`;
      if (problem !== undefined) throw incompatible(`${problem} (version ${first + index}; ${advice})`);
      if (index > 0 && compared.length > 1) await turn(this.#clock);
    }
    return undefined;
  }

  /**
   * Returns a version of the topic's schema.
   * @param wanted by default the latest version.
   * @throws {PulsarError} TopicNotFound, as Pulsar does.
   */
  async get(place: Place, wanted: Uint8Array | undefined, signal: AbortSignal): Promise<VersionedSchema> {
    const number = wanted?.length === 8 ? readInt64(wanted, 0) : (await this.#versions(place, signal)).length - 1;
    const lowest = wanted?.length === 8 ? 0 : place.config["pulsar.schema.min.version"];
    const row = number < lowest ? undefined : await this.#table.get(keyOf(place, number), signal);
    if (row === undefined) throw new PulsarError("TopicNotFound", `topic ${place.topic} has no such schema`);
    return { schema: schemaOf(place, row.value), version: encodeVersion(number) };
  }

  /** All versions of the topic's schema by their number, including those that count as deleted. */
  async all(place: Place, signal: AbortSignal): Promise<DatedSchema[]> {
    const versions = await this.#versions(place, signal);
    return versions.map((one, number) => ({ schema: schemaOf(place, one), number, createdAtMs: one.createdAtMs }));
  }

  #storedFormOf({ type, definition, properties = [] }: Schema): StoredSchema {
    if (definition.length + JSON.stringify(properties).length > pulsarSchemaBytesMax)
      throw notAllowed(`the schema is larger than ${pulsarSchemaBytesMax} bytes`);
    return { type, definition: toBase64(definition), properties, createdAtMs: this.#clock.wallMs() };
  }

  async #versions(place: Place, signal: AbortSignal): Promise<StoredSchema[]> {
    return (await allRows(this.#table, prefixOf(place), signal)).map(({ value }) => value);
  }

  /** Deletes the versions of deleted topics with this name. */
  async #removePredecessors(place: Place, signal: AbortSignal): Promise<void> {
    for (const { key, value, version } of await allRows(this.#table, place.topic + catalogKeySeparator, signal)) {
      if (!key.startsWith(prefixOf(place)) && value.createdAtMs < this.#clock.wallMs() - staleRowMs)
        await this.#table.delete(key, version, signal);
    }
  }
}

function schemaOf({ topic }: Place, { type, definition, properties }: StoredSchema): Schema {
  return { name: topic, type, definition: fromBase64(definition), properties: [...properties] };
}

function prefixOf({ topic, topicId }: Place): string {
  return [topic, topicId, ""].join(catalogKeySeparator);
}

function keyOf(place: Place, version: number): string {
  return prefixOf(place) + String(version).padStart(6, "0");
}

function encodeVersion(version: number): Uint8Array {
  const bytes = new Uint8Array(8);
  writeInt64(bytes, 0, version);
  return bytes;
}

/**
 * Finds a schema among a topic's versions by its text. Only the latest version is also parsed, to match an equal
 * schema that is written differently.
 */
function indexOf(schema: StoredSchema, versions: readonly StoredSchema[]): number {
  const index = versions.findIndex(({ type, definition }) => type === schema.type && definition === schema.definition);
  const latest = versions.at(-1);
  if (index >= 0 || latest?.type !== schema.type || !avroTypes.includes(schema.type)) return index;
  return parseAvro(latest).normalForm === parseAvro(schema).normalForm ? versions.length - 1 : -1;
}

/**
 * Says why a schema is incompatible with a topic's versions, if it is. The names of records do not count, since
 * each service names them after its own class.
 */
function conflictOf(
  kind: number,
  type: AvroType | undefined,
  version: StoredSchema,
  strategy: TopicConfig["pulsar.schema.compatibility"],
): string | undefined {
  if (strategy === "ALWAYS_INCOMPATIBLE") return "the topic takes no new schema";
  if (version.type !== kind) return `its type is ${kind}, and that of the topic's schema is ${version.type}`;
  if (type === undefined) return undefined;
  const [earlier, options] = [parseAvro(version).type, { ignoresRecordNames: true }];
  const [backward] = strategy.startsWith("FORWARD") ? [] : compareAvro(type, earlier, options);
  if (backward !== undefined) return `it cannot read the topic's data: ${backward.path}: ${backward.message}`;
  const [forward] = strategy.startsWith("BACKWARD") ? [] : compareAvro(earlier, type, options);
  return forward && `the topic's schema cannot read its data: ${forward.path}: ${forward.message}`;
}

function parseAvro({ definition }: StoredSchema): { readonly type: AvroType; readonly normalForm: string } {
  try {
    const parsed = parseSchema({ format: "AVRO", text: withoutBom(decodeUtf8(fromBase64(definition))) });
    if (parsed.format === "AVRO") return parsed;
  } catch (error) {
    if (!(error instanceof SchemaError)) throw error;
    throw incompatible(error.message);
  }
  throw incompatible("it is no Avro schema");
}

function incompatible(cause: string): PulsarError {
  return new PulsarError("IncompatibleSchema", `the schema is incompatible: ${cause}`);
}
