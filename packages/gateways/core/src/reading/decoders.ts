// Decodes registered records for the callers of a node, from one bounded cache. Each caller fetches
// schemas with its own client, so the brokers apply its ACLs.

import { type DecodeNeeds, RecordDecoder, type SchemaAdmin } from "@varve/client";
import { SchemaCache } from "@varve/client/tooling";
import type { RecordFilter } from "@varve/replay";
import { Allowance, type Clock } from "@varve/runtime";
import type { Principal } from "@varve/security";
import { type ClientLease, clientKeyOf } from "../client-pool.ts";
import { decoderCacheBytesMax, parsedSchemaBytesPerCharacter } from "../limits.ts";

/** How one read decodes the keys and values that have a registered schema. */
export interface Decoding {
  readonly decoder: RecordDecoder;
  readonly needs: DecodeNeeds;
  /** Whether the caller gets the decoded fields. If not, only its filter sees them. */
  readonly isShown: boolean;
}

export class Decoders {
  readonly cache: SchemaCache;
  readonly #acquire: (principal: Principal) => Promise<ClientLease>;

  constructor(
    clock: Clock,
    acquire: (principal: Principal) => Promise<ClientLease>,
    cacheBytes: Allowance = new Allowance(decoderCacheBytesMax),
  ) {
    this.cache = new SchemaCache(clock, cacheBytes, parsedSchemaBytesPerCharacter);
    this.#acquire = acquire;
  }

  /**
   * Returns the schema decoding for one read, or undefined if neither its filter nor its caller needs decoded
   * fields.
   */
  for(principal: Principal, filter: RecordFilter | undefined, isShown = false): Decoding | undefined {
    const shown = isShown ? "optional" : undefined;
    const needs: DecodeNeeds = { key: filter?.needs?.key ?? shown, value: filter?.needs?.value ?? shown };
    if ((needs.key ?? needs.value) === undefined) return undefined;
    const call = async <Result>(use: (schemas: SchemaAdmin) => Promise<Result>) => {
      using lease = await this.#acquire(principal);
      return await use(lease.varve.admin.schemas);
    };
    const calls = {
      get: (query: { readonly id: number }) => call((schemas) => schemas.get(query)),
      highestId: () => call((schemas) => schemas.highestId()),
    };
    return { decoder: new RecordDecoder(this.cache, calls, clientKeyOf(principal)), needs, isShown };
  }
}
