// Keeps parsed schemas by id, and remembers which ids have none.

import type { ResolvedSchema, SchemaFormat } from "@varve/api";
import { ClusterError } from "@varve/model";
import { Allowance, type Clock, sleep, stepBudgetMs } from "@varve/runtime";
import type { Serde } from "@varve/schemas";

export const schemaCacheLimits = {
  /**
   * The limit on the total length of the cached schemas' text. Each entry counts at least
   * `entryCharacters`.
   */
  charactersMax: 8_388_608,
  entryCharacters: 512,
  /** After this long a schema is fetched again, so that a deletion or a changed ACL takes effect. */
  schemaMs: 60_000,
  /**
   * How long a failed schema lookup is cached. Only callers for which the schema is optional get the cached
   * failure.
   */
  failureMs: 10_000,
} as const;

/** The registry calls that a `SchemaCache` needs. Each call does its own retries. */
export interface SchemaCalls {
  get(query: { readonly id: number }): Promise<ResolvedSchema>;
  highestId(): Promise<number>;
}

export type SchemaLookup =
  | { readonly kind: "found"; readonly serde: Serde; readonly format: SchemaFormat }
  /**
   * No schema has this id. `highestId` is set if this lookup has asked the registry for its highest
   * id.
   */
  | { readonly kind: "absent"; readonly highestId?: number }
  | { readonly kind: "failed"; readonly error: unknown };

export interface SchemaQuery {
  /**
   * Separates the cache's entries by caller. Callers with different permissions must use different
   * scopes.
   */
  readonly scope: string;
  readonly calls: SchemaCalls;
  /**
   * A monotonic time by which the record to decode had been fetched. A cached "no such schema" from before then is
   * ignored, since the schema may have been registered in between.
   */
  readonly readMs: number;
  /**
   * Whether the caller cannot do without the schema. Cached failures from before `readMs` are then
   * ignored.
   */
  readonly isRequired: boolean;
}

interface Entry {
  readonly lookup: SchemaLookup;
  readonly startedMs: number;
  readonly endedMs: number;
  readonly characters: number;
}

/** A dummy schema id, under which the cache stores the registry's highest id. No record has this id. */
const highestIdSlot = 0;
/**
 * The cache namespace for schemas that callers have fetched themselves and only want parsed. No namespace of a
 * caller that looks schemas up by id has this name.
 */
const fetchedScope = "\0fetched";

/**
 * Caches schemas by id. A schema is registered before a record uses it. So "absent" holds for the
 * records that were read before the lookup started, and any later record causes another lookup.
 */
export class SchemaCache {
  readonly #clock: Clock;
  /** The cached lookups, oldest first. */
  readonly #entries = new Map<string, Entry>();
  readonly #loading = new Map<string, Promise<Entry>>();
  readonly #allowance: Allowance;
  readonly #weightPerCharacter: number;
  #parsesAfterMs = Number.NEGATIVE_INFINITY;

  /**
   * Creates an empty schema cache.
   * @param weightPerCharacter how much of the memory budget `allowance` each character of a cached schema uses.
   */
  constructor(
    clock: Clock,
    allowance: Allowance = new Allowance(schemaCacheLimits.charactersMax),
    weightPerCharacter = 1,
  ) {
    this.#allowance = allowance;
    this.#weightPerCharacter = weightPerCharacter;
    this.#clock = clock;
  }

  /** Looks up a schema by id, synchronously if the result is cached. Never rejects. */
  find(id: number, query: SchemaQuery): SchemaLookup | Promise<SchemaLookup> {
    const entry = this.#entries.get(keyOf(id, query));
    if (entry !== undefined && this.#holds(entry, query)) return entry.lookup;
    const highest = this.#entries.get(keyOf(highestIdSlot, query));
    if (entry?.lookup.kind === "found" || isWithin(id, highest)) return this.#load(id, query);
    // Bytes that only look like an id thus cost one call per fetch, however many ids they spell.
    if (highest !== undefined && this.#holds(highest, query)) return highest.lookup;
    return this.#load(highestIdSlot, query).then((lookup) =>
      isWithin(id, { lookup }) ? this.#load(id, query) : lookup,
    );
  }

  /** Parses a schema that the caller has fetched itself, unless that was done lately. @throws as `Serde`. */
  async serdeOf(schema: ResolvedSchema): Promise<Serde> {
    const calls = { get: async () => schema, highestId: async () => schema.id };
    const query = { scope: fetchedScope, calls, readMs: this.#clock.monotonicMs(), isRequired: true };
    const entry = this.#entries.get(keyOf(schema.id, query));
    const lookup = entry !== undefined && this.#holds(entry, query) ? entry.lookup : await this.#load(schema.id, query);
    if (lookup.kind === "found") return lookup.serde;
    throw (lookup as { readonly error: unknown }).error;
  }

  #holds({ lookup, startedMs, endedMs }: Entry, { readMs, isRequired }: SchemaQuery): boolean {
    if (startedMs >= readMs) return true;
    if (lookup.kind === "found") return readMs - endedMs < schemaCacheLimits.schemaMs;
    return lookup.kind === "failed" && !isRequired && readMs - endedMs < schemaCacheLimits.failureMs;
  }

  async #load(id: number, query: SchemaQuery): Promise<SchemaLookup> {
    const key = keyOf(id, query);
    for (;;) {
      const loading = this.#loading.get(key) ?? this.#fetch(id, key, query.calls);
      this.#loading.set(key, loading);
      const entry = await loading;
      if (this.#loading.get(key) === loading) this.#loading.delete(key);
      if (this.#holds(entry, query)) return entry.lookup;
    }
  }

  async #fetch(id: number, key: string, calls: SchemaCalls): Promise<Entry> {
    const startedMs = this.#clock.monotonicMs();
    let { lookup, characters } = await lookUp(id, calls, (schema) => this.#parse(schema));
    const stale = this.#entries.get(key);
    // An outage of the registry does not take away a schema that is known.
    if (lookup.kind === "failed" && isOutage(lookup.error) && stale?.lookup.kind === "found")
      ({ lookup, characters } = stale);
    const entry = { lookup, startedMs, endedMs: this.#clock.monotonicMs(), characters };
    this.#store(key, entry);
    return entry;
  }

  /**
   * Parses a schema. After a slow parse, the next one is delayed by as long as that took, so that parsing cannot
   * monopolize the event loop of a broker that uses this cache.
   */
  async #parse(schema: ResolvedSchema): Promise<Serde> {
    const { Serde } = await import("@varve/schemas");
    const clock = this.#clock;
    while (clock.monotonicMs() < this.#parsesAfterMs) await sleep(clock, this.#parsesAfterMs - clock.monotonicMs());
    const startMs = clock.monotonicMs();
    const serde = new Serde(schema);
    const tookMs = clock.monotonicMs() - startMs;
    if (tookMs > stepBudgetMs) this.#parsesAfterMs = startMs + 2 * tookMs;
    return serde;
  }

  #store(key: string, entry: Entry): void {
    const { entryCharacters } = schemaCacheLimits;
    const weightOf = (one: Entry | undefined) =>
      one === undefined ? 0 : this.#weightPerCharacter * Math.max(entryCharacters, one.characters);
    this.#allowance.held += weightOf(entry) - weightOf(this.#entries.get(key));
    this.#entries.delete(key);
    for (const [oldKey, old] of this.#entries) {
      if (this.#allowance.held <= this.#allowance.max) break;
      this.#allowance.held -= weightOf(old);
      this.#entries.delete(oldKey);
    }
    this.#entries.set(key, entry);
  }
}

function keyOf(id: number, { scope }: SchemaQuery): string {
  return `${id} ${scope}`;
}

function isWithin(id: number, highest: Pick<Entry, "lookup"> | undefined): boolean {
  return highest?.lookup.kind === "absent" && id <= (highest.lookup.highestId ?? 0);
}

function isOutage(error: unknown): boolean {
  return error instanceof ClusterError && error.retriable;
}

async function lookUp(
  id: number,
  calls: SchemaCalls,
  parse: (schema: ResolvedSchema) => Promise<Serde>,
): Promise<Pick<Entry, "lookup" | "characters">> {
  try {
    if (id === highestIdSlot) return { lookup: { kind: "absent", highestId: await calls.highestId() }, characters: 0 };
    const schema = await calls.get({ id });
    const characters = schema.dependencies.reduce((sum, { text }) => sum + text.length, schema.text.length);
    return { lookup: { kind: "found", serde: await parse(schema), format: schema.format }, characters };
  } catch (error) {
    const isAbsent = error instanceof ClusterError && error.code === "RESOURCE_NOT_FOUND";
    return { lookup: isAbsent ? { kind: "absent" } : { kind: "failed", error }, characters: 0 };
  }
}
