// Measures the heap of compiled policies. They are in a cache, which no metric shows.

import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { compileDenies } from "../src/access/deny-statements.ts";
import { compiledBytesPerCharacter } from "../src/access/policies.ts";

setFlagsFromString("--expose-gc");
const collectGarbage = runInNewContext("gc");

function heapBytes(): number {
  collectGarbage();
  return process.memoryUsage().heapUsed;
}

/** In bytes per character of the policy. @throws if Varve would not apply it. */
export function policyCost(policy: string): { heap: number; estimate: number } {
  const { unsupported } = compileDenies(policy);
  if (unsupported !== undefined) throw new Error(unsupported);
  const before = heapBytes();
  const compiled = Array.from({ length: Math.ceil(500_000 / policy.length) }, () => compileDenies(policy));
  return { heap: (heapBytes() - before) / (compiled.length * policy.length), estimate: compiledBytesPerCharacter };
}
