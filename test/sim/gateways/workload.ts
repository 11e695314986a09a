// Runs a fleet of the gateways' clients in a seed, waits for it to settle after the faults, and audits the result.

import { AmqpFleet } from "../../../packages/gateways/amqp/test/fleet/fleet.ts";
import { MqttFleet } from "../../../packages/gateways/mqtt/test/fleet/fleet.ts";
import type { Fleet, FleetPorts, Role } from "../../support/protocols/fleet.ts";
import { SimClient } from "../clients/client.ts";
import { skippedMs } from "../delivery/workload.ts";
import { describeViolation, type InvariantId } from "../invariants/table.ts";
import { bootstrapOf } from "../server-plans.ts";
import { SharedNamesFleet } from "../shared-names/fleet.ts";
import type { WorkloadHost } from "../workload-host.ts";
import type { FleetPlan } from "./plan.ts";

/** Longer than a job's lock, and than a keep-alive. */
const catchUpMs = 8_000;
/** Longer than a lock lasts without a hold. */
const holdMs = 10_000;
const settleMsMax = 120_000;
/** Acknowledged messages without which a seed proves nothing. */
const progressMin = { mqtt: 40, amqp: 25, queues: 12 };
/** What a fleet that does not settle violates. */
const deliveryInvariants = { mqtt: "M1", amqp: "E1", queues: "E7" } as const;

export class FleetWorkload {
  readonly clients: readonly SimClient[];
  readonly #sim: WorkloadHost;
  readonly #protocol: FleetPlan["protocol"];
  readonly #fleet: Fleet;
  readonly #hasFalseExpiries: boolean;

  constructor(sim: WorkloadHost, plan: FleetPlan) {
    const report = (invariant: InvariantId, what: string) => sim.report(describeViolation(invariant, what));
    const nowMs = () => sim.world.nowMs;
    this.#sim = sim;
    this.#protocol = plan.protocol;
    this.#hasFalseExpiries = plan.protocol !== "mqtt" && !plan.hasTrueClocks;
    if (plan.protocol === "mqtt") this.#fleet = new MqttFleet({ ...plan, report });
    else if (plan.protocol === "queues") this.#fleet = new SharedNamesFleet((what) => report("E7", what));
    else this.#fleet = new AmqpFleet({ ...plan, holdMs, trueMs: plan.hasTrueClocks ? nowMs : undefined, report });
    this.clients = [...this.#fleet.roles].map(([name, role]) => this.#client(name, role));
  }

  get hasProgressed(): boolean {
    return this.#fleet.ackedCount >= progressMin[this.#protocol];
  }

  start(): void {
    for (const client of this.clients) client.start();
  }

  async converge(): Promise<void> {
    this.#fleet.rest();
    if (this.#hasFalseExpiries) {
      // The jump passes the retention of exclusive queues, so their nodes must have read their records.
      await this.#sim.world.runFor(catchUpMs);
      // A clock that was ahead has set expiry times that are still far off.
      for (const { node } of this.#sim.servers) node.clock.jump(skippedMs);
    }
    await this.#settle();
  }

  /** The subscribers stay through the last restart, so their sessions and queues must survive it. */
  async audit(): Promise<void> {
    const { world, shared } = this.#sim;
    const fleet = this.#fleet;
    await world.runFor(8_000);
    await this.#settle();
    const auditor = this.#client("auditor", (ports) => fleet.audit(ports, settleMsMax));
    auditor.start();
    await this.#sim.waitFor("the audit did not finish", () => auditor.isDone);
    fleet.stop();
    await this.#sim.waitFor("a client did not stop", () => this.clients.every(({ isDone }) => isDone));
    for (let count = 0; count < fleet.ackedCount; count += 1) shared.countOperation();
    for (const [name, total] of Object.entries(fleet.counts))
      for (let count = 0; count < total; count += 1) world.trace.count(`${this.#protocol}.${name}`);
  }

  #settle(): Promise<void> {
    const problem = () => {
      const what = this.#fleet.whyNotSettled();
      return what && describeViolation(deliveryInvariants[this.#protocol], what);
    };
    return this.#sim.pollUntil("settled", problem, settleMsMax);
  }

  #client(name: string, role: Role): SimClient {
    const { world, shared, servers } = this.#sim;
    return new SimClient(`${this.#protocol}-${name}`, world, shared, async ({ ports: sdk, random }) => {
      const ports: FleetPorts = {
        clock: sdk.clock,
        tcp: sdk.tcp,
        sdk,
        random: () => random.below(2 ** 30) / 2 ** 30,
        addresses: (protocol) =>
          protocol === "sdk" ? bootstrapOf(servers) : servers.map(({ config }) => config[`${protocol}.listener`]),
      };
      await role(ports);
    });
  }
}
