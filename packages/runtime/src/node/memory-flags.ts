// V8 flags for high-throughput processes. Only an entry point may set them, never a library.

import process from "node:process";

/**
 * These make full GCs rarer. By default V8 marks the whole heap per 64 MB of message buffers, which
 * takes 25-50% of broker CPU. The flags put buffers and heap under one limit, and let the heap grow
 * fivefold and buffers twofold between GCs. With 1 MiB fetches, the first two cut CPU seconds per
 * GB from 1.4-1.6 to 0.8-1.0 at the same RSS. An idle process uses no extra memory.
 */
const flags: readonly string[] = [
  "--external-memory-accounted-in-global-limit",
  "--external-memory-max-growing-factor=2.0",
  "--heap-growing-percent=400",
];

/** Node 26's V8. Older versions warn about some of the flags, and the rest were not measured alone. */
const v8Min = { major: 14, minor: 6 };

const [major = 0, minor = 0] = process.versions.v8.split(".").map(Number);
/** Empty on older V8 versions. */
export const memoryFlags: readonly string[] = major > v8Min.major || (major === v8Min.major && minor >= v8Min.minor) ? flags : [];
