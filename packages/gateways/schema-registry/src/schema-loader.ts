// Loads stored schemas with their references, and parses and compares those that callers send.

import {
  type CompatibilityLevel,
  type ResolvedSchema,
  type SchemaDefinition,
  type SchemaDependency,
  SchemaError,
  schemaFormats,
  type VersionIncompatibility,
} from "@varve/api";
import { encodeUtf8, toBase64 } from "@varve/model";
import type { Hashing } from "@varve/runtime";
import {
  checkEvolution,
  foldMaps,
  isJsonObject,
  type ParsedSchema,
  parseSchema,
  readJson,
  schemaLimits,
  sortedJson,
} from "@varve/schemas";
import { contractCharactersMax } from "./limits.ts";
import type { ParsingQueue } from "./parsing-queue.ts";
import type { PinnedReference, SchemaBody, SchemaEntry, VersionEntry } from "./store/entries.ts";
import type { RegistryIndex } from "./store/registry-index.ts";
import type { Store } from "./store/store.ts";

/** A valid schema that a caller has sent. */
export interface Candidate extends SchemaBody, Omit<SchemaEntry, "kind" | "id" | "isRemoved"> {
  readonly parsed: ParsedSchema;
}

export class SchemaLoader {
  readonly #store: Store;
  readonly #queue: ParsingQueue;
  readonly #hashing: Hashing;

  constructor(store: Store, queue: ParsingQueue, hashing: Hashing) {
    this.#store = store;
    this.#queue = queue;
    this.#hashing = hashing;
  }

  async resolve(index: RegistryIndex, id: number, signal: AbortSignal): Promise<ResolvedSchema> {
    const { format, references } = index.schemaOf(id);
    const dependencies = await this.#dependenciesOf(index, references, signal);
    const named = references.map(({ name, subject, version }) => ({ name, subject, version }));
    const protobufMapEntries = format === "PROTOBUF" ? index.mapEntriesOf(id) : undefined;
    const body = await this.#store.bodyOf(id, signal);
    return { id, format, references: named, dependencies, ...body, ...(protobufMapEntries && { protobufMapEntries }) };
  }

  /**
   * Parses and validates a schema that a caller has sent.
   * @throws {SchemaError} "invalidSchema"
   */
  async candidateOf(
    index: RegistryIndex,
    { format, text: sent, contractJson, normalize }: SchemaDefinition,
    references: readonly PinnedReference[],
    signal: AbortSignal,
  ): Promise<Candidate> {
    if (!schemaFormats.includes(format)) throw invalid(`the schema type must be ${schemaFormats.join(", ")}`);
    if (!sent.isWellFormed()) throw invalid("the schema is not valid Unicode");
    const foreign = references.find(({ id }) => index.schemaOf(id).format !== format);
    if (foreign !== undefined) throw invalid(`the reference ${foreign.name} is not of type ${format}`);
    const dependencies = await this.#dependenciesOf(index, references, signal);
    const isFolded = normalize === true && format === "PROTOBUF";
    const text = isFolded ? await this.#queue.step(() => foldMaps(sent, dependencies), signal) : sent;
    return this.#queue.step(() => {
      const parsed = parseSchema({ format, text, dependencies });
      const pins = references.map(({ name, subject, version, id }) => JSON.stringify([name, subject, version, id]));
      const contract = contractJson === undefined ? undefined : normalContract(contractJson);
      return {
        parsed,
        format,
        references,
        text: parsed.text,
        fingerprint: this.#fingerprint([format, ...pins.sort(), parsed.normalForm].join("\n")),
        contractJson: contract,
        contractFingerprint: contract === undefined ? "" : this.#fingerprint(contract),
      };
    }, signal);
  }

  /**
   * Runs the checks that only a new schema must pass. An old registry may have stored schemas that do not: those
   * may go to other subjects, and a subject's next version may keep their flaws.
   */
  async checkNew(index: RegistryIndex, subject: string, candidate: Candidate, signal: AbortSignal): Promise<void> {
    const { format, text, references, fingerprint } = candidate;
    if (format !== "AVRO" || index.schemasWith(fingerprint).length > 0) return;
    const dependencies = await this.#dependenciesOf(index, references, signal);
    const latest = index.versionsOf(subject).at(-1);
    const predecessor = latest && (await this.resolve(index, latest.id, signal));
    await this.#queue.step(() => parseSchema({ format, text, dependencies }, { isNew: true, predecessor }), signal);
  }

  /**
   * Checks a schema's compatibility with earlier versions.
   * @returns the conflicts with the first of `versions` that has any.
   */
  async compare(
    index: RegistryIndex,
    candidate: Candidate,
    level: CompatibilityLevel,
    versions: readonly VersionEntry[],
    signal: AbortSignal,
  ): Promise<readonly VersionIncompatibility[]> {
    for (const { id, subject, version } of versions) {
      const source = await this.resolve(index, id, signal);
      const registered = await this.#queue.step(() => parseSchema(source), signal);
      const isLenient = index.settingOf(subject, "compatibilityPolicy") === "LENIENT";
      const check = () => checkEvolution(level, candidate.parsed, registered, version, isLenient);
      const found = await this.#queue.step(check, signal);
      if (found.length > 0) return found;
    }
    return [];
  }

  async #dependenciesOf(
    index: RegistryIndex,
    references: readonly PinnedReference[],
    signal: AbortSignal,
  ): Promise<SchemaDependency[]> {
    const dependencies: SchemaDependency[] = [];
    let characters = 0;
    for (const { name, id } of closureOf(index, references)) {
      const { text } = await this.#store.bodyOf(id, signal);
      characters += text.length;
      if (characters > schemaLimits.totalCharactersMax)
        throw invalid(`the schema's references have more than ${schemaLimits.totalCharactersMax} characters`);
      dependencies.push({ name, text });
    }
    return dependencies;
  }

  #fingerprint(text: string): string {
    return toBase64(this.#hashing.hash("sha256", encodeUtf8(text)));
  }
}

/**
 * Lists a schema's direct and indirect references, each name once and after those that it needs. A direct
 * reference takes precedence over an indirect one.
 */
function closureOf(index: RegistryIndex, direct: readonly PinnedReference[]): PinnedReference[] {
  const preferred = new Map(direct.map((reference) => [reference.name, reference]));
  const [ordered, seen] = [[] as PinnedReference[], new Set<string>()];
  const visit = (references: readonly PinnedReference[]): void => {
    for (const written of references) {
      if (seen.has(written.name)) continue;
      if (seen.add(written.name).size > schemaLimits.referencesMax)
        throw invalid(`the schema has more than ${schemaLimits.referencesMax} direct and indirect references`);
      const reference = preferred.get(written.name) ?? written;
      visit(index.schemaOf(reference.id).references);
      ordered.push(reference);
    }
  };
  visit(direct);
  return ordered;
}

function normalContract(json: string): string {
  const value = json.length > contractCharactersMax ? undefined : readJson(json).value;
  if (isJsonObject(value)) return sortedJson({ metadata: value.metadata, ruleSet: value.ruleSet });
  throw invalid(`metadata and ruleSet must be JSON of at most ${contractCharactersMax} characters`);
}

function invalid(message: string): SchemaError {
  return new SchemaError("invalidSchema", message);
}
