// Dials the advertised client addresses of the next broker by id, so that each broker has one observer. Many
// such addresses are not meant for other brokers, so only one that was reachable before is reported.

import type { HealthFinding } from "@varve/api";
import type { Broker } from "@varve/broker";
import type { BrokerImage } from "@varve/metadata";
import { hostOf, isLoopback, isWildcard, type NodeId, nodeOfBroker } from "@varve/model";
import { dialFailure, type Ports, sleep, type TcpNetwork } from "@varve/runtime";

const intervalMs = 3_000;
/**
 * After this many failed dials in a row, another broker's address is reported as unreachable. By the second dial,
 * a broker that has died or is cut off has been fenced or demoted.
 */
const failuresMin = 2;

type MonitorPorts = Pick<Ports, "clock" | "metrics"> & { readonly tcp: TcpNetwork };
type WatchingBroker = Pick<Broker, "addHealthSource" | "image" | "view">;

export class AddressMonitor {
  readonly #nodeId: NodeId;
  readonly #ports: MonitorPorts;
  readonly #broker: WatchingBroker;
  readonly #closing = new AbortController();
  /** The addresses of the next broker by id that have been reachable before, with their failed dials since. */
  readonly #known = new Map<string, { readonly failures: number; readonly message?: string }>();

  constructor(nodeId: NodeId, ports: MonitorPorts, broker: WatchingBroker) {
    this.#nodeId = nodeId;
    this.#ports = ports;
    this.#broker = broker;
    broker.addHealthSource(() => this.#findings());
    ports.metrics.gauge(
      {
        name: "varve_unreachable_addresses",
        help: "Advertised addresses of the next broker that have become unreachable.",
      },
      () => this.#findings().length,
    );
  }

  start(): void {
    this.#run().catch((error: unknown) => {
      if (!this.#closing.signal.aborted) throw error;
    });
  }

  close(): void {
    this.#closing.abort();
  }

  get #watched(): BrokerImage | undefined {
    const others = [...this.#broker.image.brokers.values()].filter(({ id }) => id !== this.#nodeId);
    return others.find(({ id }) => id > this.#nodeId) ?? others[0];
  }

  /**
   * Whether a known fault of this broker or of the dialed one, `watched`, explains a failed dial. Other health
   * findings name those faults.
   */
  #isExplained(watched: BrokerImage): boolean {
    const { image, view } = this.#broker;
    const isOut = (broker: BrokerImage | undefined) =>
      broker === undefined ||
      broker.isFenced ||
      broker.isDraining ||
      broker.demotion?.cause === "link" ||
      broker.demotion?.cause === "silent";
    return isOut(watched) || isOut(image.brokers.get(this.#nodeId)) || view.confirmedIndex === undefined;
  }

  async #run(): Promise<void> {
    for (;;) {
      const watched = this.#watched;
      const addresses = watched === undefined ? [] : addressesOf(watched);
      for (const address of this.#known.keys()) if (!addresses.includes(address)) this.#known.delete(address);
      await Promise.all(addresses.map((address) => this.#dial(watched!, address)));
      await sleep(this.#ports.clock, intervalMs, this.#closing.signal);
    }
  }

  async #dial(watched: BrokerImage, address: string): Promise<void> {
    const known = this.#known.get(address);
    const dial = (target: string) => dialFailure(this.#ports, target, this.#closing.signal);
    // If the cluster listener fails too, the fault is the link's, and may be at this end.
    const [failure, linkFailure] = await Promise.all([dial(address), known?.failures && dial(watched.clusterAddress)]);
    if (failure === undefined) this.#known.set(address, { failures: 0 });
    else if (known !== undefined)
      this.#known.set(address, {
        failures: linkFailure || this.#isExplained(watched) ? 0 : known.failures + 1,
        message: failure.message,
      });
  }

  /**
   * Reports the addresses of the next broker by id that have become unreachable. The findings are only warnings: a
   * new firewall rule between brokers need not affect any client.
   */
  #findings(): readonly HealthFinding[] {
    const watched = this.#watched;
    if (watched === undefined || this.#isExplained(watched)) return [];
    return addressesOf(watched).flatMap((address) => {
      const { failures = 0, message } = this.#known.get(address) ?? {};
      if (failures < failuresMin) return [];
      const what = `broker ${watched.id}'s address ${address} is no longer reachable from broker ${this.#nodeId}: ${message}`;
      const next = `check its firewall; if clients cannot reach it either, \`varve cluster demote ${nodeOfBroker(watched.id)}\` keeps leaderships off it`;
      return { kind: "address-unreachable", severity: "warning", what, next, brokerId: watched.id, resources: [] };
    });
  }
}

/** Returns a broker's advertised addresses, without loopback and wildcard ones, which would lead to this machine. */
function addressesOf({ addresses, listeners = [] }: BrokerImage): readonly string[] {
  return [...addresses, ...listeners.map(({ address }) => address)].filter((address) => {
    const host = hostOf(address);
    return host !== undefined && !isLoopback(host) && !isWildcard(host);
  });
}
