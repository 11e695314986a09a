// Warns in health and in the log when the protocol gateways run out of connections.

import type { GatewayFinding, ProtocolContext } from "@varve/gateway";
import type { ConnectionHost } from "@varve/listener";
import { clusterResource, principalOf, superUsersOf } from "@varve/model";
import { limitWarningRatio } from "@varve/runtime";

const logIntervalMs = 60_000;

export class ConnectionLimitWarning {
  readonly #context: ProtocolContext;
  readonly #connectionsMax: number;
  #loggedMs = Number.NEGATIVE_INFINITY;

  constructor(context: ProtocolContext, connectionsMax: number) {
    this.#context = context;
    this.#connectionsMax = connectionsMax;
  }

  findings(host: ConnectionHost): GatewayFinding[] {
    const { config, gateway } = this.#context;
    const limit = this.#connectionsMax;
    const open = limit - host.freeConnections;
    if (open < limit * limitWarningRatio) return [];
    let what = `the protocol gateways of node ${gateway.nodeId} have ${open} of at most ${limit} connections`;
    let next =
      limit < config["gateway.connections"]
        ? "raise `ulimit -n`, which caps gateway.connections"
        : "raise gateway.connections";
    const [largest] = [...host.connectionsByUser()].sort(([, one], [, other]) => other - one);
    if (largest !== undefined && config["access.control"] !== "off") {
      const [user, count] = largest;
      what += `; ${principalOf(user)} has ${count}`;
      if (!superUsersOf(config).includes(user))
        next = `limit that user with \`varve quota set ${user} --connections N\`, or ${next}`;
    }
    return [{ kind: "connection-limit", severity: "warning", what, next, resources: [clusterResource] }];
  }

  /**
   * Logs at intervals that the gateways' connection limit is reached. Call it for each rejected socket; most calls
   * do nothing, since the warning visits every connection.
   */
  log(host: ConnectionHost): void {
    const { clock, logger } = this.#context.gateway.ports;
    if (clock.monotonicMs() - this.#loggedMs < logIntervalMs) return;
    this.#loggedMs = clock.monotonicMs();
    for (const { what, next } of this.findings(host)) logger.warn("rejecting new connections", { cause: what, next });
  }
}
