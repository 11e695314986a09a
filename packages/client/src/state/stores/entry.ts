// An entry of a partition's state: JSON, and optionally the time at which it is due to close or
// expire. See docs/formats/changelog.md.

/**
 * A state value as the store and the changelog hold it: JSON, prefixed with `@<dueMs> ` if the
 * value closes or expires at some time.
 */
export type Entry = string;
/** Changes to a pipeline's state: the new stored value of each key, or `null` to delete it. */
export type Changes = ReadonlyMap<string, Entry | null>;

export const never: number = Number.POSITIVE_INFINITY;

export function entryOf(json: string, dueMs: number): Entry {
  return dueMs === never ? json : `@${dueMs} ${json}`;
}

export function jsonOf(entry: Entry): string {
  return entry[0] === "@" ? entry.slice(entry.indexOf(" ") + 1) : entry;
}

export function dueOf(entry: Entry | null | undefined): number {
  return entry?.[0] === "@" ? Number(entry.slice(1, entry.indexOf(" "))) : never;
}
