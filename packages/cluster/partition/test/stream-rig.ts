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
  /** Lets everything that is due in so many milliseconds happen. */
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
  /** Why it was closed; "orderly" without a reason. */
  end: ClusterError | "orderly" | undefined;
  #messages: Message[] = [];

  send(message: Message): boolean {
    this.#messages.push(message);
    return this.hasRoom;
  }

  close(error?: ClusterError): void {
    this.end = error ?? "orderly";
  }

  /** Those since the last call. */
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
