// Applies the node's descriptor budget to the sockets that this process accepts.

import type { ServerConfig } from "@varve/model";
import { ThrottledLogger } from "@varve/runtime";
import { clientSockets, peerSockets } from "@varve/runtime/node";
import { descriptorBudget } from "../connection-limits.ts";
import type { ServerPorts } from "../server-ports.ts";

const warningIntervalMs = 60_000;

export function limitSockets(config: ServerConfig, ports: Pick<ServerPorts, "disk" | "clock" | "logger">): void {
  const { clientSocketsMax, idlePeerSocketsMax } = descriptorBudget(config, ports);
  const warnings = new ThrottledLogger(ports, { intervalMs: warningIntervalMs });
  const reporter = (listener: string, limit: number) => (which: string) =>
    warnings.warn(
      `closing ${which} connections to keep file descriptors for the log; raise ulimit -n`,
      { listener, limit },
      `${listener} ${which}`,
    );
  clientSockets.limits = { socketsMax: clientSocketsMax, onClosed: reporter("clients", clientSocketsMax) };
  peerSockets.limits = { idleSocketsMax: idlePeerSocketsMax, onClosed: reporter("cluster", idlePeerSocketsMax) };
}
