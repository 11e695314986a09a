// Reads only the parts of a dead-letter partition in which its leader's index places some keys.

import type { LetterQuery, LetterRange } from "@varve/api";
import { ignoring, letterKeysMax, type Offset } from "@varve/model";
import type { ConsumerRecord } from "../../base/records/consumer-record.ts";
import { OffsetSet } from "../../base/records/offset-set.ts";
import type { ClientContext } from "../../connection/client-context.ts";
import { callLeaders, type LeaderCall } from "../../connection/routing/leader-calls.ts";
import { batchesOf, isOutstanding, type LetterPartition } from "./dead-letters.ts";

/** Yields a group's outstanding letters that have one of the keys, by partition and offset, and some others too. */
export async function* lettersNear(
  context: ClientContext,
  groupId: string,
  parts: readonly LetterPartition[],
  keys: readonly string[],
  signal: AbortSignal | undefined,
): AsyncGenerator<ConsumerRecord, void> {
  const locate: LeaderCall<LetterPartition, LetterQuery, readonly LetterRange[]> = {
    what: `searching the dead letters of ${groupId}`,
    entryOf: ({ settled }, id) => ({ id, keys, fromOffset: settled.floor as Offset }),
    call: async ({ jobs }, [query], within) => [{ kind: "ok", value: await jobs.locateDeadLetters(query!, within) }],
  };
  for (const part of parts) {
    // Without ranges, as from a leader of 0.5.0, the whole partition is read.
    const located = keys.length > letterKeysMax ? undefined : callLeaders(context, locate, [part], signal);
    const ranges = (await located?.catch(ignoring("UNSUPPORTED_VERSION")))?.[0] ?? [];
    const gaps = new OffsetSet();
    for (const [at, { from }] of ranges.entries()) gaps.add(ranges[at - 1]?.to ?? 0, from);
    for await (const { records } of batchesOf(context, part, 0, part.settled.with(gaps), signal))
      yield* records.filter((letter) => isOutstanding(letter, groupId, part));
  }
}
