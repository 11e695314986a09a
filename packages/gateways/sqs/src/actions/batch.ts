// What the batch actions share: their entries have ids, and succeed or fail one by one.

import { SqsError } from "../errors.ts";
import { sqsBatchEntriesMax } from "../limits.ts";
import type { Output } from "../wire/codec.ts";
import type { Input } from "../wire/input.ts";

export type EntryResult = Output | SqsError;

/**
 * Reads the entries of a batch request.
 * @throws {SqsError} if the batch as a whole is invalid.
 */
export function entriesOf(input: Input, name = "Entries"): Input[] {
  const entries = input.structures(name);
  if (entries.length === 0) throw new SqsError("EmptyBatchRequest", "the batch has no entries");
  if (entries.length > sqsBatchEntriesMax) {
    const message = `a batch may have ${sqsBatchEntriesMax} entries, and this one has ${entries.length}`;
    throw new SqsError("TooManyEntriesInBatchRequest", message);
  }
  const ids = entries.map((entry) => entry.text("Id") ?? "");
  if (!ids.every((id) => /^[\w-]{1,80}$/.test(id)))
    throw new SqsError("InvalidBatchEntryId", "an entry's Id has 1 to 80 letters, digits, hyphens and underscores");
  if (new Set(ids).size < ids.length) throw new SqsError("BatchEntryIdsNotDistinct", "two entries have the same Id");
  return entries;
}

/**
 * Checks the total size of a batch's messages.
 * @throws {SqsError}
 */
export function requireBatchBytes(messages: readonly { readonly sizeBytes: number }[], bytesMax: number): void {
  const bytes = messages.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
  if (bytes > bytesMax) throw new SqsError("BatchRequestTooLong", `a batch may have ${bytesMax} bytes, not ${bytes}`);
}

/**
 * Builds the response to a batch request.
 * @param results one for each entry.
 */
export function batchOutput(entries: readonly Input[], results: readonly EntryResult[]): Output {
  const Successful: Output[] = [];
  const Failed: Output[] = [];
  for (const [at, result] of results.entries()) {
    const Id = entries[at]?.text("Id");
    if (result instanceof SqsError)
      Failed.push({ Id, SenderFault: result.fault === "Sender", Code: result.code, Message: result.message });
    else Successful.push({ Id, ...result });
  }
  return { Successful, Failed };
}

/** Returns the output of a single-message action that was served as a batch of one. */
export function onlyResult([result]: readonly EntryResult[]): Output | undefined {
  if (result instanceof SqsError) throw result;
  return result;
}

/** Passes the valid items to `work` together, and returns its results in their places among the errors. */
export async function mapValid<Item, Result>(
  items: readonly (Item | SqsError)[],
  work: (valid: Item[]) => Promise<readonly Result[]>,
): Promise<(Result | SqsError)[]> {
  const valid = items.filter((item): item is Item => !(item instanceof SqsError));
  const results = valid.length === 0 ? [] : await work(valid);
  let next = 0;
  return items.map((item) => (item instanceof SqsError ? item : (results[next++] as Result)));
}
