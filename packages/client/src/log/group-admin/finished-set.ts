// Which records a group has finished in a partition, by all that its commit says.

import { decodeFinished } from "@varve/model";
import { OffsetSet } from "../../base/records/offset-set.ts";
import type { GroupOffset } from "./queries.ts";

/** Returns the offsets below the committed one, those finished ahead of it, and those that a repair skips. */
export function finishedOffsetsOf({
  offset,
  metadata,
  repair,
}: Pick<GroupOffset, "metadata" | "repair"> & { readonly offset: number }): OffsetSet {
  const ahead = new OffsetSet();
  ahead.add(0, offset);
  const bitmap = decodeFinished(offset, metadata);
  for (let at = offset; at < (bitmap?.end ?? 0); at++) if (bitmap!.has(at)) ahead.add(at, at + 1);
  return repair === undefined ? ahead : ahead.with(OffsetSet.parse(repair.finished));
}
