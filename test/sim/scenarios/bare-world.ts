// Servers without supervisors or invariant checks, for scenarios in which an operator breaks the
// assumptions behind them.

import { nodeCompression } from "@varve/runtime/node";
import { type RunningServer, type ServerHooks, startServer } from "@varve/server";
import { createWorld, noFaults, type World } from "@varve/sim";
import type { ServerPlan } from "../configuration.ts";
import { turn } from "../turn.ts";

export function bareWorld(seed: number): World {
  return createWorld({ seed, turn, compression: nodeCompression, faults: noFaults });
}

export function boot(
  world: World,
  { name, config }: ServerPlan,
  hooks: Partial<ServerHooks> = {},
): Promise<RunningServer> {
  const ports = world.node(name).boot();
  const fatal: ServerHooks["fatal"] = (_, error) => {
    throw error;
  };
  return startServer(
    config,
    { ...ports, loadNetwork: async () => ports.network },
    { fatal, ...hooks },
    new AbortController().signal,
  );
}
