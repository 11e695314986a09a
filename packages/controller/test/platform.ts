// A process on a simulated machine for a test to run in, with real checksums and everything else out of a seed.

import type { Compression } from "@varve/model";
import { nodeCompression } from "@varve/runtime/node";
import { batchedTurn, type DiskOnly, diskOnly, type MachinePorts } from "@varve/sim";
import type { ControllerPorts, QuorumPorts } from "../src/index.ts";

export type TestPorts = ControllerPorts & QuorumPorts;

export const compression: Compression = nodeCompression;

export const turn = batchedTurn(setImmediate);

export const machineOf = (seed: number): DiskOnly => diskOnly({ seed, turn });

export const portsOf = (ports: MachinePorts): TestPorts => ({ ...ports, compression });

/** Runs `script` in a process that nothing kills. */
export async function inProcess<Value>(script: (ports: TestPorts) => Promise<Value>, seed = 1): Promise<Value> {
  const outcome = await machineOf(seed).run((ports) => script(portsOf(ports)));
  if (outcome.kind === "died") throw new Error("the process died unexpectedly");
  return outcome.value;
}

/** Node 0 is the sole voter. */
export const alone = { nodeId: 0, voters: [], electionTimeoutMs: 1000, connect: undefined } as const;

/** A signal that never aborts. */
export const patient: AbortSignal = new AbortController().signal;
