// The phases of a product seed: the workloads start, the events run beside them, and all check the last cluster.

import { healthProblems } from "@varve/client/tooling";
import { noFaults } from "@varve/sim";
import { whyMisdiagnosed } from "../liveness/diagnosis.ts";
import { describeError } from "../outcome.ts";
import type { SeedPlan } from "../seed-plan.ts";
import type { Application } from "./application.ts";
import { watchCalls } from "./coverage/calls.ts";
import { strainKeyIndexes } from "./key-indexes.ts";
import { deferAllResults, invalidEstimates, reportAllState, spillAllQueues } from "./memory.ts";
import { pairCounter } from "./pairs.ts";
import { namesOf, type Plan } from "./plan.ts";
import { Product } from "./product.ts";
import type { Client } from "./workload.ts";

/** An event starts within this time, so that the events meet in every order. */
const eventDelayMsMax = 10_000;
/** Each workload must write this often after the last event. */
const finalWritesMin = 4;
/** How long consumers may need to catch up. It covers a lock, a session and a transaction that a fault has left behind. */
const catchUpMsMax = 90_000;
/** Longer than every bound of a delay. */
const steadyTailMs = 9_000;
const checkIntervalMs = 2_000;
const seedMsMax = 1_800_000;

export function productSeed(plan: Plan): SeedPlan {
  return {
    faults: noFaults,
    features: namesOf(plan),
    start(world) {
      const product = new Product(world, plan);
      return {
        violations: product.violations,
        run: () => runUntilViolation(product, plan),
        observe(ran) {
          for (const site of product.allSites) site.observe(ran);
        },
        mayLogError: (machine, { message }) =>
          message.startsWith("truncating committed records") && product.costs.hasDiscarded(machine),
        operationCount: () => product.applications.reduce((sum, { writeCount }) => sum + writeCount, 0),
      };
    },
  };
}

/** The first violation ends the seed, since the later steps would only wait for their timeouts. */
async function runUntilViolation(product: Product, plan: Plan): Promise<void> {
  using _reports = reportAllState();
  using _spills = product.world.random.stream("spills").chance(0.5) ? spillAllQueues() : undefined;
  using _deferrals = deferAllResults();
  using _indexes = strainKeyIndexes(product);
  let isOver = false;
  void runPhases(product, plan)
    .catch((error: unknown) => product.report(describeError(error)))
    .then(() => {
      isOver = true;
    });
  await product.world.runUntil(() => isOver || product.violations.length > 0 || product.awakeMs > seedMsMax);
  if (!isOver && product.violations.length === 0) product.report(`the seed has not ended within ${seedMsMax} ms`);
}

async function runPhases(product: Product, plan: Plan): Promise<void> {
  const { world, applications } = product;
  const events = plan.events.map((event) => {
    const random = world.random.stream(`event/${event.name}`);
    return { event, delayMs: random.below(eventDelayMsMax), running: event.start(product, random) };
  });
  await product.addSite();
  for (const { running } of events) await running.prepare?.();
  const recordCalls = watchCalls(world.trace);
  for (const application of applications) application.start();
  await awaitWrites(product, 1);
  const runEvent = async ({ event, delayMs, running }: (typeof events)[number]) => {
    await product.sleep(delayMs);
    product.note(`${event.name} begins`);
    await running.run();
    product.note(`${event.name} has ended`);
    for (const workload of plan.workloads) world.trace.count(pairCounter(workload, event));
  };
  await Promise.all(events.filter(({ event }) => !event.runsLast).map(runEvent));
  for (const last of events.filter(({ event }) => event.runsLast)) await runEvent(last);
  await product.awaitHealthy(product.site);
  await awaitWrites(product, finalWritesMin);
  await endLoad(product);
  await product.until("the writes end", () => applications.every(({ isWriting }) => !isWriting));
  recordCalls();
  product.note("the checks begin");
  const { signal } = new AbortController();
  const auditor = await product.persist("the auditor connects", () =>
    product.connect(product.operator, world.random.stream("auditor"), signal),
  );
  await Promise.all(applications.map((application) => checkWorkload(product, application, auditor)));
  for (const { event, running } of events)
    for (const problem of (await running.check?.()) ?? []) product.report(`${event.name}: ${problem}`);
  if (!plan.events.some(({ harmsNodes }) => harmsNodes)) await checkNoAlarm(product);
  await Promise.all(applications.map((application) => application.stop()));
  await product.until("the replicas are equal", () => product.site.whyReplicasDiffer() ?? true);
  for (const problem of invalidEstimates(product.site.servers)) product.report(problem);
}

/** A steady load ends last, so that a client which an event has left behind for good exceeds its bound. */
async function endLoad(product: Product): Promise<void> {
  const { applications } = product;
  for (const application of applications) application.isResting = application.run.isSteady !== true;
  if (applications.every(({ isResting }) => isResting)) return;
  await product.awaitEndOfDelays();
  await product.sleep(steadyTailMs);
  for (const application of applications) application.isResting = true;
}

/** For a seed without faults. */
async function checkNoAlarm(product: Product): Promise<void> {
  if (product.world.trace.counts.has("cluster.broker-demoted")) product.report("a broker was demoted without a fault");
  await product.awaitHealthy(product.site);
  const health = await product.administer("reading the health", (admin) => admin.describeHealth());
  const stuck = health.findings?.find(({ clientError }) => clientError !== undefined);
  const alarm = whyMisdiagnosed(health) ?? healthProblems(health)[0]?.what ?? stuck?.what;
  if (alarm !== undefined) product.report(`a false alarm: ${alarm}`);
}

export async function awaitWrites(product: Product, count: number, applications = product.applications): Promise<void> {
  await Promise.all(
    applications.map((application) => {
      const countMin = application.writeCount + count;
      const hasWritten = () => application.writeCount >= countMin || `the last error is ${application.lastError}`;
      return product.until(`${application.workload.name} writes`, hasWritten);
    }),
  );
}

export async function checkWorkload(product: Product, { workload, run }: Application, auditor: Client): Promise<void> {
  await product.persist(`${workload.name} finishes`, async () => run.finish?.(auditor));
  const deadlineMs = product.world.nowMs + catchUpMsMax;
  for (;;) {
    await product.sleep(checkIntervalMs);
    const problems = await run.check(auditor).catch((error: unknown) => [`its check failed: ${error}`]);
    if (problems.length === 0) return;
    if (product.world.nowMs > deadlineMs)
      return product.report(`${workload.name}: ${problems.join("; ")}\nits guarantee: ${workload.guarantee}`);
  }
}
