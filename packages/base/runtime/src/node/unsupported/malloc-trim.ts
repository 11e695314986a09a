// Returns freed native memory to the kernel. glibc returns only the top of its heap, so the gaps that
// buffers and V8's compilers leave below it would stay resident: about 25 MB in a busy broker.

import { residentBytes } from "../resident-size.ts";
import { isDisabled } from "./switch.ts";
import type { SystemCalls } from "./system-calls.ts";

/** The part of `DataPath` that runs native system calls. It skips them if the node uses portable I/O. */
interface NativePath {
  attempt(work: (calls: SystemCalls) => void): void;
}

/**
 * How often to check whether to trim the native heap. A trim takes a few milliseconds, and memory that is needed
 * again is faulted in.
 */
const pollMs = 2_000;
/** The growth in resident memory at which free pages are returned to the kernel. */
const growthBytesMin = 4_194_304;
/** Memory that is freed after a load causes no growth, so a trim is repeated after this many polls. */
const repeatPolls = 30;

/**
 * Starts a timer that returns freed native memory to the kernel, unless the node uses portable I/O. Only an entry
 * point may call this. It does not keep the process alive.
 */
export function startMallocTrim(dataPath: NativePath, sample: () => number | undefined = residentBytes): void {
  if (isDisabled("malloc-trim")) return;
  let lowBytes = sample() ?? 0;
  let pollsLeft = Number.POSITIVE_INFINITY;
  setInterval(() => {
    const bytes = sample() ?? lowBytes;
    lowBytes = Math.min(lowBytes, bytes);
    pollsLeft -= 1;
    if (bytes < lowBytes + growthBytesMin && pollsLeft > 0) return;
    dataPath.attempt((calls) => calls.trimHeap());
    lowBytes = sample() ?? bytes;
    pollsLeft = repeatPolls;
  }, pollMs).unref();
}
