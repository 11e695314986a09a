// V8 flags for high-throughput processes. Only an entry point may set them, never a library.
//
// By default V8 marks the whole heap per 64 MB of message buffers, which takes 25-50% of a busy
// process's CPU. The flags put buffers and heap under one limit. An idle process uses no extra memory.

import process from "node:process";

/** Node 26's V8. Older versions warn about some of the flags, and the rest were not measured alone. */
const v8Min = { major: 14, minor: 6 };

const [major = 0, minor = 0] = process.versions.v8.split(".").map(Number);
const isSupported = major > v8Min.major || (major === v8Min.major && minor >= v8Min.minor);
const oneLimit = "--external-memory-accounted-in-global-limit";

/** For load generators: the heap may grow fivefold and buffers twofold between full GCs. */
export const memoryFlags: readonly string[] = isSupported
  ? [oneLimit, "--external-memory-max-growing-factor=2.0", "--heap-growing-percent=400"]
  : [];

/** For brokers, where buffer-collector.ts frees most buffers: the heap may double between full GCs. */
export const brokerMemoryFlags: readonly string[] = isSupported ? [oneLimit, "--heap-growing-percent=100"] : [];
