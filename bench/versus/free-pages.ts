// Makes a virtual machine's host back the free memory that the next run will fill.
//
// A guest may return its free pages to the host within seconds. Writes to the page cache then run at a tenth of
// their speed, so a sample would depend on the pause before it.

import { execFile } from "node:child_process";
import { freemem } from "node:os";
import { promisify } from "node:util";

const gibibyte = 2 ** 30;
/** More than twice what one run writes. */
const gibibytesMax = 5;

let spentSeconds = 0;

/** Touches the pages in a child process, whose exit frees them. */
export async function touchFreePages(): Promise<void> {
  const startMs = performance.now();
  const count = Math.min(gibibytesMax, Math.floor(freemem() / 2 / gibibyte));
  const script = `Array.from({ length: ${count} }, () => Buffer.allocUnsafe(${gibibyte}).fill(1))`;
  await promisify(execFile)(process.execPath, ["--eval", script]);
  spentSeconds += (performance.now() - startMs) / 1_000;
}

/** A monotonic clock that does not advance during {@link touchFreePages}. */
export function loadSeconds(): number {
  return performance.now() / 1_000 - spentSeconds;
}
