// AMQP clients that publish, consume, declare and roam between nodes while faults happen.

import type { Fleet, FleetPorts, Role } from "../../../../../test/support/protocols/fleet.ts";
import {
  consumeAlone,
  consumeAndRoam,
  consumeDeadLetters,
  contendForLock,
  lockName,
  resourceLocked,
} from "./consumers.ts";
import { Declarer } from "./declarer.ts";
import { publishInTransactions, publishWithConfirms, selectConfirms } from "./publishers.ts";
import { type AmqpFleetOptions, Scene } from "./scene.ts";

const consumerCounts = { competing: 2, single: 2, serverNamed: 1, deadLetters: 1, expiring: 0 } as const;

export class AmqpFleet implements Fleet {
  readonly roles: Map<string, Role> = new Map();
  readonly #scene: Scene;
  readonly #declarer: Declarer;
  /** The roles that end after `rest`, and have not yet. */
  readonly #working = new Set<string>();

  constructor(options: AmqpFleetOptions) {
    const scene = new Scene(options);
    this.#scene = scene;
    this.#declarer = new Declarer(scene);
    this.roles.set("setup", (ports) => scene.setUp(ports));
    for (const queue of ["competing", "single", "serverNamed"] as const)
      for (let count = 0; scene.has(queue) && count < consumerCounts[queue]; count += 1)
        this.#add(`${queue}-${count}`, (ports) => consumeAndRoam(scene, ports, queue));
    if (scene.has("deadLetters")) this.#add("dead-letters", (ports) => consumeDeadLetters(scene, ports));
    this.#addWorker("sole", (ports) => consumeAlone(scene, ports));
    for (const name of ["a", "b"]) {
      this.#addWorker(`publisher-${name}`, (ports) => publishWithConfirms(scene, ports));
      if (scene.has("lock")) this.#addWorker(`contender-${name}`, (ports) => contendForLock(scene, ports));
    }
    if (scene.has("committer")) this.#addWorker("committer", (ports) => publishInTransactions(scene, ports));
    if (scene.has("declarer")) this.#addWorker("declarer", (ports) => this.#declarer.run(ports));
  }

  get ackedCount(): number {
    return this.#scene.checker.confirmedCount;
  }

  get counts(): Scene["counts"] & { readonly redelivered: number } {
    return { ...this.#scene.counts, redelivered: this.#scene.checker.redeliveredCount };
  }

  rest(): void {
    this.#scene.isBusy = false;
  }

  whyNotSettled(): string | undefined {
    const { checker } = this.#scene;
    const missing = [...checker.routes].map((route) => checker.missing(route)).find(Boolean);
    const [working] = this.#working;
    return missing ?? (working && `${working} has not finished`);
  }

  async audit(ports: FleetPorts, withinMs: number): Promise<void> {
    const scene = this.#scene;
    let step = "";
    const doing = (what: string) => {
      step = what;
    };
    const timer = ports.clock.setTimer(withinMs, () => {
      const missing = this.whyNotSettled();
      scene.options.report(missing ? "E1" : "E5", `the audit is stuck ${step}${missing ? `: ${missing}` : ""}`);
      this.stop();
    });
    await scene.connected(ports, async (connection) => {
      const until = async (what: string, holds: () => Promise<boolean> | boolean) => {
        doing(what);
        while (!scene.isStopped && !(await holds())) await connection.rest(300);
      };
      await until("declaring the exclusive queue", () =>
        connection.succeeds(resourceLocked, "QueueDeclare", { queue: lockName, exclusive: true }),
      );
      const unconfirmed = await selectConfirms(scene, connection);
      const sent = unconfirmed.publish();
      await until("at a last message", () => Number.isFinite(sent.confirmedAt) && !this.whyNotSettled());
      for (const [name, queue] of scene.names)
        await until(`until ${queue} has no message and ${consumerCounts[name]} consumers`, async () => {
          const { messageCount, consumerCount } = await connection.call("QueueDeclare", { queue, passive: true });
          return messageCount === 0 && consumerCount === consumerCounts[name];
        });
      await until("at late messages", () => !this.whyNotSettled());
    });
    await this.#declarer.audit(ports, doing);
    timer.cancel();
    scene.checker.finish();
  }

  stop(): void {
    this.rest();
    this.#scene.isStopped = true;
  }

  #add(name: string, role: Role): void {
    this.roles.set(name, (ports) => this.#scene.whenSetUp(ports).then(() => role(ports)));
  }

  #addWorker(name: string, role: Role): void {
    this.#working.add(name);
    this.#add(name, (ports) => role(ports).then(() => this.#working.delete(name)));
  }
}
