// Replays the records of Confluent Schema Registry's topic, whose keys and values are JSON.

import {
  type ImportedVersion,
  type SchemaReference,
  type SourceSchemas,
  type SubjectVersion,
  schemaFormats,
  type VersionedSchema,
} from "@varve/api";
import { ClusterError, decodeUtf8, parseJsonObject, withoutBom } from "@varve/model";

/** The limit on the total size of the records whose schemas are held. */
const bytesMax = 268_435_456;
/** The highest schema id, since the wire format has four bytes for one. */
const idMax = 2_147_483_647;
/** Matches a subject in a context other than the default one. */
const contextPrefix = /^:\.[^:]+:/;

type Json = Readonly<Record<string, unknown>>;

export class RegistryState {
  readonly #versions = new Map<string, { schema: VersionedSchema; readonly bytes: number }>();
  /** The keys of the versions that were deleted permanently. They count towards `bytesMax`. */
  readonly #deleted = new Set<string>();
  #bytes = 0;
  #highestId = 0;

  /** Applies one record of the registry's topic. Like the registry, it skips a record that it cannot parse. */
  apply(keyBytes: Uint8Array | null, valueBytes: Uint8Array | null): void {
    const { keytype, subject, version } = parseObject(keyBytes);
    if (typeof subject !== "string") return;
    const value = parseObject(valueBytes);
    if (keytype === "SCHEMA" && typeof version === "number") {
      if (Number.isInteger(value.id) && Number(value.id) <= idMax)
        this.#highestId = Math.max(this.#highestId, Number(value.id));
      if (valueBytes === null) this.#delete(keyOf({ subject, version }));
      else this.#put(toSchema({ subject, version }, value), valueBytes.length + subject.length);
    } else if (valueBytes !== null && (keytype === "DELETE_SUBJECT" || keytype === "CLEAR_SUBJECT")) {
      for (const [key, entry] of this.#versions) {
        const { schema } = entry;
        if (schema.subject !== subject) continue;
        if (keytype === "CLEAR_SUBJECT" && schema.isDeleted) this.#delete(key);
        if (keytype === "DELETE_SUBJECT" && schema.version <= Number(value.version))
          entry.schema = { ...schema, isDeleted: true };
      }
    }
  }

  describe(): SourceSchemas {
    const all = this.#list();
    const subjects = new Set(all.map(({ subject }) => subject));
    return {
      versions: all.filter(({ subject }) => !contextPrefix.test(subject)),
      highestId: this.#highestId,
      contextSubjects: [...subjects].filter((subject) => contextPrefix.test(subject)).sort(),
    };
  }

  /**
   * Whether a version was deleted permanently. Compaction removes a tombstone once the version is registered
   * again, so another id also proves a deletion.
   */
  hasDeleted(version: ImportedVersion): boolean {
    const current = this.#versions.get(keyOf(version))?.schema;
    return current === undefined ? this.#deleted.has(keyOf(version)) : current.id !== version.id;
  }

  /** Lists the schemas by version, but each after those that it references. */
  #list(): VersionedSchema[] {
    const listed = new Set<VersionedSchema>();
    const entered = new Set<VersionedSchema>();
    const stack = [...this.#versions.values()]
      .map(({ schema }) => schema)
      .sort((one, other) => other.version - one.version);
    for (let schema = stack.pop(); schema !== undefined; schema = stack.pop()) {
      if (entered.has(schema)) {
        listed.add(schema);
        continue;
      }
      entered.add(schema);
      stack.push(schema);
      for (const reference of schema.references) {
        const referenced = this.#versions.get(keyOf(reference))?.schema;
        if (referenced !== undefined && !entered.has(referenced)) stack.push(referenced);
      }
    }
    return [...listed];
  }

  #put(schema: VersionedSchema | undefined, bytes: number): void {
    if (schema === undefined) return;
    this.#addBytes(bytes);
    this.#remove(keyOf(schema));
    this.#versions.set(keyOf(schema), { schema, bytes });
  }

  #delete(key: string): void {
    this.#remove(key);
    if (!this.#deleted.has(key)) this.#addBytes(key.length);
    this.#deleted.add(key);
  }

  #addBytes(bytes: number): void {
    if (this.#bytes + bytes > bytesMax)
      throw new ClusterError("POLICY_VIOLATION", `the source's schemas exceed ${bytesMax} bytes`);
    this.#bytes += bytes;
  }

  #remove(key: string): void {
    this.#bytes -= this.#versions.get(key)?.bytes ?? 0;
    this.#versions.delete(key);
  }
}

function toSchema(key: SubjectVersion, value: Json): VersionedSchema | undefined {
  const { id, schema: text, schemaType, deleted, metadata, ruleSet } = value;
  const format = schemaFormats.find((known) => known === (schemaType ?? "AVRO"));
  const references = value.references ?? [];
  if (typeof id !== "number" || typeof text !== "string" || format === undefined) return undefined;
  if (!Array.isArray(references) || !references.every(isReference)) return undefined;
  const contract = JSON.stringify({ metadata: metadata ?? undefined, ruleSet: ruleSet ?? undefined });
  const contractJson = contract === "{}" ? undefined : contract;
  return { ...key, id, format, text, references, contractJson, isDeleted: deleted === true };
}

function isReference(value: Partial<SchemaReference> | null): value is SchemaReference {
  return typeof value?.name === "string" && typeof value.subject === "string" && typeof value.version === "number";
}

function keyOf({ subject, version }: SubjectVersion): string {
  return `${version} ${subject}`;
}

function parseObject(bytes: Uint8Array | null): Json {
  return (bytes && parseJsonObject(withoutBom(decodeUtf8(bytes)))) ?? {};
}
