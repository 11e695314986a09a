// Reads how far a group has got with a repair. The group's committed offsets are the only record of that.

import type { GroupOffset } from "@varve/client";
import { finishedOffsetsOf } from "@varve/client/tooling";
import type { Context } from "../context.ts";

type Position = Parameters<typeof finishedOffsetsOf>[0];

export function groupOffsets(
  { varve, signal }: Context,
  group: string,
  topic: string,
): Promise<readonly GroupOffset[]> {
  return varve.admin.groups.offsets(group, { topics: [topic], signal });
}

/** Counts the records that the repairs at these offsets have yet to deliver: those of one id, or of any. */
export function remainingIn(offsets: readonly Position[], id?: string): number {
  let remaining = 0;
  for (const position of offsets) {
    const { offset, repair } = position;
    if (repair !== undefined && repair.id === (id ?? repair.id))
      remaining += finishedOffsetsOf(position).countAbsent(offset, repair.until);
  }
  return remaining;
}
