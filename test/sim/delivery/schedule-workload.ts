// The schedules of a delivery seed: a service that keeps upserting them, and the audit of their records.

import type { ScheduleOptions, Varve } from "@varve/client";
import { scheduleHeaders } from "@varve/model";
import { sleep } from "@varve/runtime";
import { getOrInsert } from "../../support/get-or-insert.ts";
import type { ClientContext } from "../clients/client.ts";
import { describeViolation } from "../invariants/table.ts";
import type { WorkloadHost } from "../workload-host.ts";
import { ticksTopic } from "./topics.ts";

const everyMs = 1_000;
const common = { topic: ticksTopic, record: { value: "tick" }, limit: 20 };
/** They share their ticks and their partition, so that one batch holds several. */
const definitions: Readonly<Record<string, ScheduleOptions>> = {
  interval: { ...common, everyMs, missed: "all", graceMs: 1e12 },
  cron: { ...common, cron: "* * * * * *", missed: "all", graceMs: 1e12 },
  skipping: { ...common, everyMs, missed: "skip", graceMs: 1_000 },
};

export class ScheduleWorkload {
  readonly #sim: WorkloadHost;

  constructor(sim: WorkloadHost) {
    this.#sim = sim;
  }

  /** As a replica of a service does when it starts. */
  async upsert({ ports }: ClientContext, { admin }: Varve): Promise<void> {
    for (const [name, definition] of Object.entries(definitions)) await admin.schedules.upsert(name, definition);
    await sleep(ports.clock, 4_000);
  }

  async whyNotFinished({ admin }: Varve): Promise<string | undefined> {
    const { schedules } = await admin.schedules.list();
    const running = schedules.find(({ state }) => state !== "finished");
    if (running) return describeViolation("R1", `schedule ${running.name} is ${running.state} ${running.problem}`);
    const runs = schedules.reduce((sum, schedule) => sum + schedule.runs, 0);
    const written = (await admin.listOffsets(ticksTopic, "latest"))[0]!.offset;
    return written < runs ? describeViolation("R1", `${written} of ${runs} ticks are written`) : undefined;
  }

  /** Call once all have finished. */
  async audit(varve: Varve): Promise<void> {
    const ticksByName = new Map<string | undefined, number[]>();
    for await (const record of varve.consume(ticksTopic, { from: "earliest", until: "end" }))
      getOrInsert(ticksByName, record.header(scheduleHeaders.name), []).push(
        Number(record.header(scheduleHeaders.tick)),
      );
    for (const { name, runs, missedTicks, missed } of (await varve.admin.schedules.list()).schedules) {
      const report = (what: string) => this.#sim.report(describeViolation("R1", `schedule ${name} ${what}`));
      const ticksMs = ticksByName.get(name) ?? [];
      const repeated = ticksMs.find((tickMs, at) => at > 0 && tickMs <= ticksMs[at - 1]!);
      const gaps = (ticksMs.at(-1)! - ticksMs[0]!) / everyMs + 1 - ticksMs.length;
      if (repeated !== undefined) report(`wrote tick ${repeated} twice or out of order`);
      else if (ticksMs.length !== runs) report(`counts ${runs} runs, but wrote ${ticksMs.length} records`);
      else if (gaps > missedTicks) report(`left out ${gaps} ticks, but counts ${missedTicks} as missed`);
      else if (missed === "all" && missedTicks > 0) report(`missed ${missedTicks} ticks within its grace period`);
      this.#sim.world.trace.count(missedTicks > 0 ? "schedule: missed ticks" : "schedule: wrote every tick");
    }
  }
}
