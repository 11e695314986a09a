// The object store's faults in a tiered seed, the clients of its ledger, and the audit of both. The
// seed's ordinary producers and consumers cover the other topics.

import { CommitUnknownError, type Varve } from "@varve/client";
import { ClusterError } from "@varve/model";
import { sleep } from "@varve/runtime";
import { healthyObjectStore } from "@varve/sim";
import { type ClientContext, SimClient } from "../clients/client.ts";
import { connectWithRetry } from "../clients/producer.ts";
import { TransactionChecker } from "../delivery/transaction-checker.ts";
import { Rollback, writeTransaction } from "../delivery/transaction-clients.ts";
import { describeViolation } from "../invariants/table.ts";
import type { WorkloadHost } from "../workload-host.ts";
import { BucketChecker } from "./bucket-checker.ts";
import { ledgerSpec, lookUpByTime, replayLedger } from "./ledger.ts";
import type { TieredPlan } from "./plan.ts";

type Step = (context: ClientContext, varve: Varve, signal: AbortSignal) => Promise<unknown>;

const outageMsMax = 15_000;
/** Time allowed for the last uploads, deletions and collections. */
const tidyMsMax = 400_000;

export class TieredWorkload {
  readonly clients: readonly SimClient[];
  readonly #sim: WorkloadHost;
  readonly #plan: TieredPlan;
  readonly #bucket: BucketChecker;
  readonly #transactions: TransactionChecker;

  constructor(sim: WorkloadHost, plan: TieredPlan) {
    this.#sim = sim;
    this.#plan = plan;
    this.#bucket = new BucketChecker(sim);
    const transactions = new TransactionChecker((violation) => sim.report(violation));
    this.#transactions = transactions;
    const writing = { transactionTimeoutMs: plan.transactionTimeoutMs, codec: "none" } as const;
    const writer = (id: string) =>
      this.#loop(`ledger-${id}`, 2_000, (context, varve) =>
        writeTransaction(context, varve, transactions, writing, id),
      );
    this.clients = plan.mayLoseData
      ? []
      : [
          writer("a"),
          writer("b"),
          this.#loop("replayer", 8_000, (_, varve, signal) => replayLedger(varve, transactions, signal)),
          this.#loop("time-seeker", 8_000, lookUpByTime),
        ];
  }

  scheduleFaults(): void {
    const { world, configuration } = this.#sim;
    const { faultsFromMs, faultsUntilMs } = configuration.timing;
    const { storeFaults, outagePauseMs } = this.#plan;
    const store = world.objectStore;
    const random = world.random.stream("outages");
    const throttling = world.random.stream("throttling");
    const toggleAfter = (delayMs: number) => {
      if (outagePauseMs === undefined || world.nowMs + delayMs >= faultsUntilMs) return;
      world.after(delayMs, () => {
        store.outage = store.outage === undefined ? random.pick(["failing", "silent"] as const) : undefined;
        if (store.outage === "failing" && throttling.chance(0.5)) {
          store.outage = "throttling";
          store.retryAfterMs = throttling.pick([0, 2_000, 8_000]);
        }
        if (store.outage !== undefined) world.trace.count("objects.fault.outage");
        toggleAfter(store.outage === undefined ? random.exponential(outagePauseMs) : random.below(outageMsMax));
      });
    };
    world.after(faultsFromMs, () => {
      store.faults = storeFaults;
      toggleAfter(random.exponential(outagePauseMs ?? 0));
    });
    world.after(faultsUntilMs, () => {
      store.faults = healthyObjectStore;
      store.outage = undefined;
    });
  }

  /** Call after the final read. */
  async audit(): Promise<void> {
    const sim = this.#sim;
    if (!this.#plan.mayLoseData) {
      const auditor = new SimClient("ledger-auditor", sim.world, sim.shared, async (context) => {
        await using varve = await connectWithRetry(context);
        // A transaction whose writer was killed hides those after it until it times out.
        while ((await varve.admin.transactions.list()).some(({ startTimeMs }) => startTimeMs !== undefined))
          await sleep(context.ports.clock, 1_000);
        const ledger = await replayLedger(varve, this.#transactions);
        this.#transactions.audit(ledger, ledger);
      });
      auditor.start();
      await sim.waitFor(describeViolation("O1", "the ledger cannot be read"), () => auditor.isDone);
      await sim.pollUntil("tidy", () => this.#bucket.whyUntidy(), tidyMsMax);
    }
  }

  #loop(name: string, pauseMs: number, step: Step): SimClient {
    const { world, shared, observer } = this.#sim;
    return new SimClient(name, world, shared, async (context) => {
      const { clock } = context.ports;
      const stop = new AbortController();
      const watch = () => (shared.isOver() ? stop.abort(new Rollback()) : clock.setTimer(1_000, watch));
      watch();
      while (!shared.isOver()) {
        await using varve = await connectWithRetry(context);
        // A fenced writer needs a new client.
        for (let outcome = ""; !shared.isOver() && outcome !== "PRODUCER_FENCED";) {
          await sleep(clock, context.random.exponential(pauseMs));
          const exists = observer.topic(ledgerSpec.name) !== undefined;
          outcome = await outcomeOf(exists ? step(context, varve, stop.signal) : varve.admin.createTopic(ledgerSpec));
          world.trace.count(`tiered.${name}.${outcome}`);
          if (outcome === "CORRUPT_MESSAGE" || outcome === "OFFSET_OUT_OF_RANGE")
            shared.report(describeViolation("O1", `${name} got ${outcome}`));
        }
      }
    });
  }
}

function outcomeOf(operation: Promise<unknown>): Promise<string> {
  return operation.then(
    () => "ok",
    (error: unknown) => {
      if (error instanceof Rollback) return "rollback";
      if (error instanceof CommitUnknownError) return "commit-unknown";
      if (error instanceof ClusterError) return error.code;
      throw error;
    },
  );
}
