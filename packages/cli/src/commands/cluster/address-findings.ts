// Dials the brokers' advertised addresses from where the caller runs, which no broker can do for it.

import type { ClusterHealth, HealthFinding, Varve } from "@varve/client";
import { hostOf, isLoopback, type NodeId, nodeOfBroker, replaceWildcard } from "@varve/model";
import { type Clock, dialFailure, type TcpNetwork } from "@varve/runtime";

export interface AddressCheckOptions {
  readonly clock: Clock;
  readonly tcp: TcpNetwork;
  readonly signal: AbortSignal;
}

interface Target {
  readonly brokerId: NodeId;
  readonly address: string;
  readonly protocol: "gRPC" | "Kafka";
  /** Identifies the listener. Addresses with the same number belong to the same listener of different brokers. */
  readonly listener: number;
}

/**
 * Warns of the addresses of live brokers that the caller cannot reach. They are no problems, since the caller's
 * network need not be the clients'. Two kinds of failure are not even reported:
 * - The same listener is unreachable on every other node too. It serves another network.
 * - A loopback address rejects the connection. It is a port of the host, and the caller is in a container.
 */
export async function addressFindings(
  { brokers }: Pick<ClusterHealth, "brokers">,
  options: AddressCheckOptions,
): Promise<readonly HealthFinding[]> {
  const live = brokers.filter(({ isFenced, isDraining }) => !isFenced && !isDraining);
  if (live.length < 2) return [];
  const targets = live.flatMap(({ id, address, kafkaAddresses = [] }) =>
    [address, ...kafkaAddresses].map(
      (own, listener): Target => ({
        brokerId: id,
        address: replaceWildcard(own, address),
        protocol: listener === 0 ? "gRPC" : "Kafka",
        listener,
      }),
    ),
  );
  const failures = await Promise.all(targets.map(({ address }) => dialFailure(options, address, options.signal)));
  const reached = targets.filter((_, at) => failures[at] === undefined);
  return targets.flatMap(({ brokerId, address, protocol, listener }, at): HealthFinding[] => {
    const failure = failures[at];
    const other = reached.find(
      (one) => one.listener === listener && nodeOfBroker(one.brokerId) !== nodeOfBroker(brokerId),
    );
    const isLocal = isLoopback(hostOf(address) ?? "");
    if (failure === undefined || other === undefined || (isLocal && !failure.isSilent)) return [];
    const what = `broker ${brokerId}'s ${protocol} address ${address} is unreachable from here, unlike ${other.address}: ${failure.message}`;
    const next = `check its firewall and its advertised address; if clients cannot reach it either, \`varve cluster demote ${nodeOfBroker(brokerId)}\` keeps leaderships off it`;
    return [{ kind: "address-unreachable", severity: "warning", what, next, brokerId, resources: [] }];
  });
}

/** Warns of the live brokers that large packets do not reach from here, although connections do. */
export async function packetFindings(
  varve: Varve,
  { brokers }: Pick<ClusterHealth, "brokers">,
  signal: AbortSignal,
): Promise<readonly HealthFinding[]> {
  const live = brokers.filter(({ isFenced, isDraining }) => !isFenced && !isDraining);
  const findings = live.map(async ({ id: brokerId, address }): Promise<HealthFinding[]> => {
    if (!(await varve.raw.losesLargePackets(address, { signal }))) return [];
    const what = `broker ${brokerId}'s address ${address} responds to small requests from here, but not to one of 10 kB: full-sized packets are lost, so larger writes stall`;
    const next = `lower the MTU on that path, as of a VPN or an overlay network; meanwhile \`varve cluster demote ${nodeOfBroker(brokerId)}\` keeps leaderships off it`;
    return [{ kind: "address-unreachable", severity: "warning", what, next, brokerId, resources: [] }];
  });
  return (await Promise.all(findings)).flat();
}
