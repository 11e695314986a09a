// Node's ports for a client that was given none, and for the calls that need no client.
//
// These calls are synchronous, so this is the SDK's only eager import of Node's ports. The network is
// not among them, because gRPC takes 40 ms to load.

import type { Clock, Hashing, Ports } from "@varve/runtime";
import {
  emitWarning,
  nodeAsyncScope,
  nodeClock,
  nodeCompression,
  nodeEntropy,
  nodeHashing,
  nodeHeap,
  registeredOpenTelemetry,
  relaySignalsIfNeeded,
  reuseSlabs,
} from "@varve/runtime/node";

export const processClock: Clock = nodeClock;
export const processOpenTelemetry: () => object | undefined = registeredOpenTelemetry;
export const warnProcess: (message: string) => void = emitWarning;

interface LocalPorts<Scoped> extends Pick<Ports, "clock" | "entropy" | "compression"> {
  readonly hashing: Hashing;
  readonly heap: typeof nodeHeap;
  readonly openTelemetry: () => object | undefined;
  readonly transactionScope: ReturnType<typeof nodeAsyncScope<Scoped>>;
  readonly stepScope: ReturnType<typeof nodeAsyncScope<(job: unknown) => boolean>>;
}

/**
 * Creates the Node implementations of one client's I/O interfaces (its ports), such as the clock, except the
 * network. Creating them opens no socket and starts no timer.
 */
export function localNodePorts<Scoped>(): LocalPorts<Scoped> {
  relaySignalsIfNeeded();
  reuseSlabs();
  return {
    clock: nodeClock,
    entropy: nodeEntropy(),
    compression: nodeCompression,
    hashing: nodeHashing,
    heap: nodeHeap,
    openTelemetry: registeredOpenTelemetry,
    transactionScope: nodeAsyncScope<Scoped>(),
    stepScope: nodeAsyncScope(),
  };
}
