// Returns freed native memory to the kernel. glibc returns only the top of its heap, so the gaps that
// buffers and V8's compilers leave below it would stay resident: about 25 MB in a busy broker.

import type { DataPath } from "./data-path.ts";

/** Trimming takes a few milliseconds, and memory that is needed again is faulted in. */
const pollMs = 2_000;
/** Growth of the resident size that is worth a trim. */
const growthBytesMin = 4_194_304;

/** Only an entry point may call this. It does nothing on the portable path, and does not keep the process alive. */
export function startMallocTrim(dataPath: DataPath, residentBytes: () => number = process.memoryUsage.rss): void {
  let lowBytes = residentBytes();
  setInterval(() => {
    const bytes = residentBytes();
    lowBytes = Math.min(lowBytes, bytes);
    if (bytes - lowBytes < growthBytesMin) return;
    dataPath.attempt((calls) => calls.trimHeap());
    lowBytes = residentBytes();
  }, pollMs).unref();
}
