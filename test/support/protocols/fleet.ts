// A fleet is the clients of one gateway with their checker. It runs on the runtime's ports, so the
// simulator and the kill tests share it.

import type { ClientPorts } from "@varve/client";
import { type Clock, sleep, type TcpEvents, type TcpNetwork, type TcpSocket } from "@varve/runtime";

export type FleetProtocol = "mqtt" | "amqp" | "stomp" | "sqs" | "pubsub" | "pulsar" | "sdk";

export interface FleetPorts {
  readonly clock: Clock;
  readonly tcp: TcpNetwork;
  /** In the simulator. */
  readonly sdk?: ClientPorts;
  /** From 0 up to but excluding 1. */
  random(): number;
  addresses(protocol: FleetProtocol): readonly string[];
}

export type Role = (ports: FleetPorts) => Promise<unknown>;

export interface FleetPace {
  /** Mean time between two bursts of a publisher. */
  readonly publishMs: number;
  /** Mean time before a client moves to another node. */
  readonly roamMs: number;
}

export interface Fleet {
  /** Each runs on a machine of its own, until `stop`. */
  readonly roles: ReadonlyMap<string, Role>;
  /** Messages that a node has acknowledged. */
  readonly ackedCount: number;
  /** How often each noteworthy event has happened. */
  readonly counts: Readonly<Record<string, number>>;
  /** Ends publishing and roaming. The subscribers stay connected. */
  rest(): void;
  whyNotSettled(): string | undefined;
  /** The final checks. Call it once the fleet has settled. */
  audit(ports: FleetPorts, withinMs: number): Promise<void>;
  stop(): void;
}

const connectMsMax = 1_000;

export function pause({ clock, random }: FleetPorts, meanMs: number): Promise<void> {
  return sleep(clock, meanMs * 2 * random());
}

export function pick<Item>({ random }: FleetPorts, items: readonly Item[]): Item {
  return items[Math.floor(random() * items.length)]!;
}

/** @returns undefined if the node that it picks is unreachable. */
export async function connectToAnyNode(
  ports: FleetPorts,
  protocol: FleetProtocol,
  events: TcpEvents,
): Promise<TcpSocket | undefined> {
  const deadline = new AbortController();
  const timer = ports.clock.setTimer(connectMsMax, () => deadline.abort());
  const address = pick(ports, ports.addresses(protocol));
  const socket = await ports.tcp.connect(address, events, deadline.signal).catch(() => undefined);
  timer.cancel();
  return socket;
}
