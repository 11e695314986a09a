// Remembers the ids of erased schemas in a fixed amount of space, so that no import gives one to another schema.
// Removed schema entries are packed into pages, and the newest page replaces the oldest.

import { type CatalogChange, erasedIdLimits } from "@varve/api";
import { type ErasedPageEntry, put, remove, type SchemaEntry } from "./entries.ts";

type Fingerprints = Pick<SchemaEntry, "fingerprint" | "contractFingerprint">;

/** How many base64 characters of a deleted schema's fingerprint are remembered, which makes 72 bits. */
const digestCharacters = 12;

export class ErasedIds {
  /** The entries of permanently deleted schemas that have not been merged into a page of ids yet, by id. */
  readonly #unpacked = new Map<number, SchemaEntry>();
  /** The stored pages of permanently deleted schemas' ids, by their position in the ring of pages. */
  readonly #pages = new Map<number, ErasedPageEntry>();
  #newest: ErasedPageEntry | undefined;

  get canPack(): boolean {
    return this.#unpacked.size >= erasedIdLimits.idsPerPage;
  }

  toggle(entry: SchemaEntry | ErasedPageEntry, isPresent: boolean): void {
    if (entry.kind === "schema") {
      if (isPresent) this.#unpacked.set(entry.id, entry);
      else this.#unpacked.delete(entry.id);
    } else if (isPresent) {
      this.#pages.set(entry.slot, entry);
      if (entry.sequence >= (this.#newest?.sequence ?? 0)) this.#newest = entry;
    }
  }

  /** Whether `id`, which no schema has now, may have belonged to a schema with other fingerprints. */
  mayHaveNamedAnother(id: number, schema: Fingerprints): boolean {
    const unpacked = this.#unpacked.get(id);
    if (unpacked !== undefined) return lineOf(id, unpacked) !== lineOf(id, schema);
    for (const { lowestId, highestId, lines } of this.#pages.values())
      if (id >= lowestId && id <= highestId && lines.includes(`;${id} `)) return !lines.includes(lineOf(id, schema));
    return id <= (this.#newest?.forgottenId ?? 0);
  }

  /**
   * Returns the changes that replace one page's worth of permanently deleted schemas' entries with a compact page
   * of their ids. Empty if there are too few (see `canPack`).
   */
  pack(): CatalogChange[] {
    if (!this.canPack) return [];
    const packed: SchemaEntry[] = [];
    for (const entry of this.#unpacked.values()) if (packed.push(entry) === erasedIdLimits.idsPerPage) break;
    const ids = packed.map(({ id }) => id);
    const sequence = (this.#newest?.sequence ?? -1) + 1;
    const slot = sequence % erasedIdLimits.pagesMax;
    const page: ErasedPageEntry = {
      kind: "erased",
      slot,
      sequence,
      lowestId: Math.min(...ids),
      highestId: Math.max(...ids),
      forgottenId: Math.max(this.#newest?.forgottenId ?? 0, this.#pages.get(slot)?.highestId ?? 0),
      lines: packed.map((entry) => lineOf(entry.id, entry)).join(""),
    };
    return [...packed.map(remove), put(page)];
  }
}

function lineOf(id: number, { fingerprint, contractFingerprint }: Fingerprints): string {
  return `;${id} ${fingerprint.slice(0, digestCharacters)} ${contractFingerprint.slice(0, digestCharacters)}.`;
}
