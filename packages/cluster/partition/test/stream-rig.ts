// Drives one end of a replication stream with a manual clock, and records what it sends.

import type { PeerStream } from "@varve/api";
import { type ClusterError, defaults, type TopicConfig, topicConfigTable } from "@varve/model";
import { Partition } from "@varve/partition";
import { createWorld, type SimPorts, type World } from "@varve/sim";
import { LogInMemory } from "./log-in-memory.ts";

const missing = (): never => {
  throw new Error("this test has no codecs");
};

export interface Stage {
  readonly world: World;
  readonly ports: SimPorts;
  /** Advances simulated time by `ms` milliseconds (1 by default), and runs everything that becomes due. */
  pass(ms?: number): Promise<void>;
}

export function stage(): Stage {
  const turn = () => new Promise<void>((done) => setImmediate(done));
  const world = createWorld({
    seed: 1,
    turn,
    compression: { crc32c: missing, compress: missing, decompress: missing },
  });
  const { ports } = world.node("broker");
  return { world, ports, pass: (ms = 1) => world.runFor(ms) };
}

export class SentMessages<Message> implements PeerStream<Message> {
  hasRoom = true;
  /** The error with which the stream was closed, "orderly" if there was none, or undefined while it is open. */
  end: ClusterError | "orderly" | undefined;
  #messages: Message[] = [];

  send(message: Message): boolean {
    this.#messages.push(message);
    return this.hasRoom;
  }

  close(error?: ClusterError): void {
    this.end = error ?? "orderly";
  }

  /** Returns the messages sent since the last call. */
  take(): readonly Message[] {
    const messages = this.#messages;
    this.#messages = [];
    return messages;
  }
}

export const topicConfig: TopicConfig = defaults(topicConfigTable);

export function partitionOf(number: number, config: Partial<TopicConfig> = {}) {
  const log = new LogInMemory(number);
  return { log, partition: new Partition("orders", log, { ...topicConfig, ...config }) };
}
