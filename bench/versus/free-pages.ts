// Touches the free memory that the next run will fill, so that a virtual machine's host has allocated it.
//
// A guest may return its free pages to the host within seconds. Writes to the page cache then run at a tenth of
// their speed, so a sample would depend on the pause before it.

import { execFile } from "node:child_process";
import { promisify } from "node:util";

const gibibyte = 2 ** 30;
/** More than twice what one run writes. */
const gibibytesMax = 5;

let spentSeconds = 0;

/** Touches the pages in a child process, whose exit frees them. */
export async function touchFreePages(): Promise<void> {
  const startMs = performance.now();
  const count = Math.min(gibibytesMax, Math.floor(process.availableMemory() / 2 / gibibyte));
  const script = `Array.from({ length: ${count} }, () => Buffer.allocUnsafe(${gibibyte}).fill(1))`;
  await promisify(execFile)(process.execPath, ["--eval", script]);
  spentSeconds += (performance.now() - startMs) / 1_000;
}

/** A clock that leaves out each finished {@link touchFreePages}. */
export function loadSeconds(): number {
  return performance.now() / 1_000 - spentSeconds;
}
