// Clients of several protocols that create, use and delete queues of the same names. Each must get back the
// messages that were confirmed to it, whatever the others delete meanwhile.

import { sleep } from "@varve/runtime";
import { type Fleet, type FleetPorts, pause, pick, type Role } from "../../support/protocols/fleet.ts";
import { type Attempt, attempt } from "./attempt.ts";
import { type QueueProtocolName, queueProtocols } from "./protocols.ts";

/** One protocol's queue. Only its own client deletes it, and only once. */
interface Queue {
  readonly protocol: QueueProtocolName;
  readonly name: string;
  /** Confirmed, and not yet received. */
  readonly missing: Set<string>;
}

const roleCount = 3;
const retryMs = 150;
/** A deletion takes about this long, so a queue that is created within it races with it. */
const deletionMs = 150;

export class SharedNamesFleet implements Fleet {
  readonly roles: ReadonlyMap<string, Role>;
  readonly counts = { queues: 0, deletions: 0, races: 0 };
  ackedCount = 0;
  readonly #report: (what: string) => void;
  /** The steps that are under way, each with its last failure. */
  readonly #steps = new Map<Queue, string>();
  /** Those that keep their messages for the audit. */
  readonly #kept: Queue[] = [];
  #runningRoles = roleCount;
  #isBusy = true;
  #isStopped = false;

  constructor(report: (what: string) => void) {
    this.#report = report;
    this.roles = new Map(Array.from({ length: roleCount }, (_, at) => [`team-${at}`, (ports) => this.#run(ports, at)]));
  }

  rest(): void {
    this.#isBusy = false;
  }

  whyNotSettled(): string | undefined {
    return this.#runningRoles === 0 ? undefined : this.#describeSteps();
  }

  async audit(ports: FleetPorts, withinMs: number): Promise<void> {
    const timer = ports.clock.setTimer(withinMs, () => {
      this.#report(this.#describeSteps());
      this.stop();
    });
    await Promise.all(this.#kept.map((queue) => this.#drain(ports, queue)));
    timer.cancel();
  }

  stop(): void {
    this.#isStopped = true;
  }

  #describeSteps(): string {
    return [...this.#steps].map(([{ protocol, name }, step]) => `${protocol} queue ${name} ${step}`).join("; ");
  }

  async #run(ports: FleetPorts, role: number): Promise<void> {
    for (let round = 0; this.#isBusy; round += 1) {
      // Mostly, a protocol whose queues own their topics comes first.
      const owners = [pick(ports, ["amqp", "stomp"] as const), "sqs", "pubsub"] as const;
      const all = [...owners, "pulsar", "sdk"] as const;
      const protocols = new Set([pick(ports, owners), pick(ports, all), pick(ports, owners), pick(ports, all)]);
      const lives: Promise<void>[] = [];
      for (const protocol of protocols) {
        const created = Promise.withResolvers<void>();
        const leaving = Promise.withResolvers<void>();
        const queue: Queue = { protocol, name: `name-${role}-${round}`, missing: new Set() };
        lives.push(this.#live(ports, queue, created.resolve, leaving.resolve));
        const next = pick(ports, ["at once", "once it is created", "while it is deleted", "while it is deleted"]);
        if (next === "once it is created") await created.promise;
        if (next !== "while it is deleted") continue;
        await leaving.promise;
        await sleep(ports.clock, deletionMs * ports.random() ** 2);
        this.counts.races += 1;
      }
      await Promise.all(lives);
    }
    this.#runningRoles -= 1;
  }

  async #live(ports: FleetPorts, queue: Queue, created: () => void, leaving: () => void): Promise<void> {
    const { name, missing } = queue;
    const protocol = queueProtocols[queue.protocol];
    await this.#repeat(ports, queue, "cannot be created", (each) => protocol.create(each, name));
    this.counts.queues += 1;
    created();
    const text = `${queue.protocol} to ${name}`;
    await this.#repeat(ports, queue, "takes no message", (each) => protocol.send(each, name, text));
    missing.add(text);
    this.ackedCount += 1;
    if (ports.random() < 0.15) {
      this.#kept.push(queue);
      return leaving();
    }
    await pause(ports, 400);
    await this.#drain(ports, queue);
    leaving();
    await this.#repeat(ports, queue, "cannot be deleted", (each) => protocol.delete(each, name));
    this.counts.deletions += 1;
  }

  #drain(ports: FleetPorts, queue: Queue): Promise<void> {
    const { protocol, name, missing } = queue;
    return this.#repeat(ports, queue, "has lost its confirmed message", async (each) => {
      if (missing.size > 0) await queueProtocols[protocol].receive(each, name, (text) => missing.delete(text));
      if (missing.size > 0) throw new Error("it was not delivered");
    });
  }

  /** A fault can explain any failure, so only a step that never succeeds is a violation. */
  async #repeat(ports: FleetPorts, queue: Queue, problem: string, work: (each: Attempt) => Promise<unknown>) {
    this.#steps.set(queue, problem);
    for (let failures = 1; !this.#isStopped; failures += 1) {
      try {
        await attempt(ports, work);
        break;
      } catch (error) {
        this.#steps.set(queue, `${problem}: ${(error as Error).message}`);
        await pause(ports, retryMs * Math.min(failures, 10));
      }
    }
    this.#steps.delete(queue);
  }
}
