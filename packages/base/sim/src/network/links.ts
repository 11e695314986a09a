// One-way links between hosts, which delay, drop and duplicate packets and can be partitioned. A
// packet is just a size and an arrival callback; pipe.ts restores order.

import type { Random } from "../random.ts";
import { quiet, type Scheduler } from "../scheduler.ts";
import type { NetworkFaults } from "./faults.ts";

/** The simulated latency of a packet that a host sends to itself. */
const localDelayMs = 0.02;

/**
 * A firewall rule, which returns true to drop a packet.
 * @param port the destination port, if the packet goes to the side that accepted the connection.
 */
export type PacketFilter = (packet: {
  readonly from: string;
  readonly to: string;
  readonly bytes: number;
  readonly port: number | undefined;
}) => boolean;

interface Link {
  isCut: boolean;
  clearFromMs: number;
  freeFromMs: number;
  delayMs: number;
  readonly random: Random;
}

/** All links of a simulation, keyed by host names. */
export class Links {
  readonly scheduler: Scheduler;
  faults: NetworkFaults;
  readonly #random: Random;
  /** The one-way links between hosts, by sender and then by receiver. */
  readonly #links = new Map<string, Map<string, Link>>();
  readonly #filters = new Set<PacketFilter>();

  constructor(scheduler: Scheduler, random: Random, faults: NetworkFaults) {
    this.scheduler = scheduler;
    this.#random = random;
    this.faults = faults;
  }

  /** Drops all packets in one direction, including those in flight, until healed. */
  cut(from: string, to: string): void {
    this.#event("network.cut", from, to);
    this.#link(from, to).isCut = true;
  }

  heal(from: string, to: string): void {
    this.#event("network.mend", from, to);
    this.#link(from, to).isCut = false;
  }

  healAll(): void {
    this.#event("network.mend", "*", "*");
    for (const link of [...this.#links.values()].flatMap((links) => [...links.values()])) {
      link.isCut = false;
      link.clearFromMs = 0;
    }
  }

  /** Drops the matching packets between hosts until the returned function is called. `healAll` keeps the filter. */
  drop(filter: PacketFilter): () => void {
    this.#filters.add(filter);
    return () => void this.#filters.delete(filter);
  }

  isCut(from: string, to: string): boolean {
    return this.#link(from, to).isCut;
  }

  /** Holds new packets until `durationMs` from now, without dropping any. */
  clog(from: string, to: string, durationMs: number): void {
    this.#event("network.clog", from, to);
    const link = this.#link(from, to);
    link.clearFromMs = Math.max(link.clearFromMs, this.scheduler.nowMs + durationMs);
  }

  /** Adds `delayMs` to the latency in one direction, until it is set to 0. `healAll` keeps it. */
  delay(from: string, to: string, delayMs: number): void {
    this.#event("network.delay", from, to);
    this.#link(from, to).delayMs = delayMs;
  }

  /** Sends a packet. `arrive` runs later: once, twice or never. For `port`, see `PacketFilter`. */
  send(from: string, to: string, bytes: number, arrive: () => unknown, port?: number): void {
    const { faults, scheduler } = this;
    if (from === to) {
      scheduler.after(localDelayMs, arrive);
      return;
    }
    const link = this.#link(from, to);
    const { random } = link;
    if (random.chance(faults.clogRate)) this.clog(from, to, random.exponential(faults.clogMs));
    if (link.isCut) return this.#lose("network.fault.cut-off");
    for (const drops of this.#filters)
      if (drops({ from, to, bytes, port })) return this.#lose("network.fault.filtered");
    if (random.chance(faults.lossRate)) return this.#lose("network.fault.lost");
    const startMs = Math.max(scheduler.nowMs, link.freeFromMs);
    link.freeFromMs = startMs + bytes / faults.bytesPerMs;
    const attempts = random.chance(faults.duplicateRate) ? 2 : 1;
    if (attempts === 2) scheduler.trace.count("network.fault.duplicated");
    for (let attempt = 0; attempt < attempts; attempt++) {
      const arrivalMs = link.freeFromMs + link.delayMs + faults.delayMsMin + random.exponential(faults.delayMsMean);
      scheduler.after(Math.max(arrivalMs, link.clearFromMs) - scheduler.nowMs, () => {
        if (!link.isCut) return arrive();
        this.#lose("network.fault.cut-off");
        return quiet;
      });
    }
  }

  /** Decides whether to inject a refused connection. */
  refuses(from: string, to: string): boolean {
    if (from === to || !this.#link(from, to).random.chance(this.faults.refuseRate)) return false;
    this.scheduler.trace.count("network.fault.refused");
    return true;
  }

  /** Returns the random number generator of the link from one host to another. */
  randomOf(from: string, to: string): Random {
    return this.#link(from, to).random;
  }

  #link(from: string, to: string): Link {
    const links = this.#links.get(from) ?? new Map<string, Link>();
    let link = links.get(to);
    if (link === undefined) {
      link = { isCut: false, clearFromMs: 0, freeFromMs: 0, delayMs: 0, random: this.#random.stream(`${from} ${to}`) };
      this.#links.set(from, links.set(to, link));
    }
    return link;
  }

  #lose(fault: string): void {
    this.scheduler.trace.count(fault);
  }

  #event(kind: string, from: string, to: string): void {
    this.scheduler.trace.event(this.scheduler.nowMs, kind, from, to);
  }
}
