// Starts a full garbage collection that marks in the background, as V8's own do. `gc()` would mark the whole heap
// in one pause. Only the experimental `vm.measureMemory` starts such a collection.

import process from "node:process";
import { isNode } from "../engine.ts";
import { isDisabled } from "./switch.ts";

/** Resolves when the collection has ended, or at once if this runtime cannot start one. Never rejects. */
export async function collectIncrementally(): Promise<void> {
  if (!isNode() || isDisabled("incremental-collection")) return;
  const { emitWarning } = process;
  let collected: Promise<unknown> | undefined;
  process.emitWarning = () => {};
  try {
    collected = process.getBuiltinModule("node:vm").measureMemory?.({ execution: "eager" });
  } finally {
    process.emitWarning = emitWarning;
  }
  await collected?.catch(() => {});
}
