// Warns in health, the log and a metric when the Kafka listener or the protocol gateways near their connection limit.

import type { GatewayFinding } from "@varve/gateway";
import { clusterResource, commandAdvice, principalOf, type ServerConfig, superUsersOf } from "@varve/model";
import { type LimitWatcher, limitWarningRatio, type Ports } from "@varve/runtime";

const logIntervalMs = 60_000;

const kinds = {
  gateway: { subject: "the protocol gateways", verb: "have", setting: "gateway.connections" },
  kafka: { subject: "the Kafka listener", verb: "has", setting: "connections" },
} as const;

export interface ConnectionLimitOptions extends Pick<Ports, "clock" | "logger"> {
  readonly kind: keyof typeof kinds;
  readonly config: ServerConfig;
  readonly broker: { readonly limits: LimitWatcher; addHealthSource(source: () => Iterable<GatewayFinding>): void };
  /** The limit that applies, which `ulimit -n` may have lowered. */
  readonly connectionsMax: number;
  readonly openCount: () => number;
  /** Lists the user and the remote host of each connection, as far as they are known. */
  readonly holders: () => Iterable<{ readonly user: string | undefined; readonly host?: string | undefined }>;
}

/**
 * Registers the health finding and the metric of a connection limit.
 * @returns a function to call for each new socket. It logs each warning at most once a minute, since
 * finding the largest holder visits every connection.
 */
export function watchConnectionLimit(options: ConnectionLimitOptions): () => void {
  const { kind, config, broker, clock, logger, connectionsMax: max, openCount } = options;
  const isNearlyFull = () => openCount() >= max * limitWarningRatio;
  broker.limits.watch(`${kind}-connections`, () => [{ place: `node ${config["node.id"]}`, used: openCount(), max }]);
  const finding = { kind: "connection-limit", severity: "warning", resources: [clusterResource] } as const;
  broker.addHealthSource(() => (isNearlyFull() ? [{ ...finding, ...describe(options) }] : []));
  const loggedMs = new Map<string, number>();
  return () => {
    if (!isNearlyFull()) return;
    const message = openCount() < max ? "running out of connections" : "rejecting new connections";
    if (clock.monotonicMs() - (loggedMs.get(message) ?? Number.NEGATIVE_INFINITY) < logIntervalMs) return;
    loggedMs.set(message, clock.monotonicMs());
    const { what, next } = describe(options);
    logger.warn(message, { cause: what, next });
  };
}

function describe({ kind, config, connectionsMax, openCount, holders }: ConnectionLimitOptions) {
  const { subject, verb, setting } = kinds[kind];
  let what = `${subject} of node ${config["node.id"]} ${verb} ${openCount()} of at most ${connectionsMax} connections`;
  let next = connectionsMax < config[setting] ? `raise \`ulimit -n\`, which caps ${setting}` : `raise ${setting}`;
  const hasUsers = config["access.control"] !== "off";
  const byHolder = Map.groupBy(holders(), ({ user, host }) => (hasUsers ? user : host));
  byHolder.delete(undefined);
  const [holder, held] = [...byHolder].sort(([, one], [, other]) => other.length - one.length)[0] ?? [];
  if (holder === undefined) return { what, next };
  what += `; ${hasUsers ? principalOf(holder) : `host ${holder}`} has ${held!.length}`;
  if (!hasUsers) next = `look for a client on that host that leaks connections, or ${next}`;
  else if (!superUsersOf(config).includes(holder))
    next = `limit that user with ${commandAdvice("quota set", holder, "--connections", "N")}, or ${next}`;
  return { what, next };
}
