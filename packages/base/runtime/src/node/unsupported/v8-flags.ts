// Changes V8's flags in a running process. Node warns that this can crash it, so only servers do it,
// and only on the versions of Node that the tests have run on.

import { isNode } from "../engine.ts";
import { type InternalName, isDisabled } from "./switch.ts";

/** Every V8 flag that Varve sets. A test checks that the pinned Node has each. */
export const v8Flags = {
  exposeGc: "--expose-gc",
  doubleOldGeneration: "--heap-growing-percent=100",
  growYoungGeneration: "--semi-space-growth-factor=2",
  freezeYoungGeneration: "--semi-space-growth-factor=1",
  noPretenuring: "--no-allocation-site-pretenuring",
} as const;

const testedMajorMax = 26;

/**
 * Whether the named optimization may set V8's flags: it is not turned off, and this is Node of at most the newest
 * tested version. V8 cannot be asked whether it has a flag before the flag is set.
 */
export function maySetFlags(use: InternalName): boolean {
  return isNode() && Number.parseInt(process.versions.node, 10) <= testedMajorMax && !isDisabled(use);
}

/**
 * Sets a V8 flag in the running process. Call it only if `maySetFlags`. A changed flag invalidates the compile
 * cache for code that loads later.
 */
export function setFlag(flag: keyof typeof v8Flags): void {
  process.getBuiltinModule("node:v8").setFlagsFromString(v8Flags[flag]);
}
