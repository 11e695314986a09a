// The phases of an ageing seed. One cluster and one resident client live for a year, while generations of
// workloads and users come and go under new names. After each, the idle time is skipped and a census is taken.

import { healthProblems } from "@varve/client/tooling";
import { noFaults, type SimNode } from "@varve/sim";
import type { Application } from "../product/application.ts";
import { accessControl, admitApplications } from "../product/events/access-control.ts";
import { deferAllResults, reportAllState, spillAllQueues } from "../product/memory.ts";
import { namesOf, type Plan } from "../product/plan.ts";
import { Product } from "../product/product.ts";
import { awaitWrites, checkWorkload } from "../product/run.ts";
import { listenerOf } from "../product/site.ts";
import type { Client } from "../product/workload.ts";
import type { SeedPlan } from "../seed-plan.ts";
import { type Census, findLeaks, takeCensus } from "./census.ts";
import { CollectionTracker } from "./collections.ts";
import { Estimates } from "./estimates.ts";
import { scaleLimitsDown, smallNodes } from "./limits.ts";
import { storeMix } from "./stored-mix.ts";

const generationsPerYear = 6;
/** The last three run only while something still grows. Connections and metric labels can take a year to level off. */
const generations = [1, 2, 3, 4, 5, 6, 7, 8, 9];
/** An expiry takes several timers in a row: one deletes, and later ones compact and drop the tombstone. */
const skipsPerGeneration = 3;
const skipMs = (365 * 86_400_000) / generationsPerYear / skipsPerGeneration;
const awakeMs = 3_000;

const nameIn = (generation: number, name: string) => `${name}-gen${generation}`;

export function ageingSeed(plan: Plan): SeedPlan {
  const unsupported = plan.events.find((event) => event !== accessControl);
  if (unsupported !== undefined) throw new Error(`an ageing seed cannot have the event ${unsupported.name}`);
  const workloads = generations.flatMap((generation) =>
    plan.workloads.map((workload) => ({ ...workload, name: nameIn(generation, workload.name) })),
  );
  return {
    faults: noFaults,
    features: namesOf(plan),
    start(world) {
      const tracker = new CollectionTracker();
      const product = new Product(world, { workloads, events: [...plan.events, smallNodes] });
      const resident = world.node("resident");
      return {
        violations: product.violations,
        run: () => runYear(product, resident, tracker).finally(() => tracker[Symbol.dispose]()),
        observe: (ran) => product.site.observe(ran),
        mayLogError: () => false,
        operationCount: () => product.applications.reduce((sum, { writeCount }) => sum + writeCount, 0),
      };
    },
  };
}

async function runYear(product: Product, resident: SimNode, tracker: CollectionTracker): Promise<void> {
  using _limits = scaleLimitsDown();
  using _spills = product.world.random.stream("spills").chance(0.5) ? spillAllQueues() : undefined;
  using _deferrals = deferAllResults();
  using _reports = reportAllState();
  const { world } = product;
  const site = await world.run(product.addSite());
  // The invariants keep every log that they have seen, which would look like a leak.
  site.stopInvariants();
  if (product.superUser !== undefined) await world.run(admitResident(product));
  const { signal } = new AbortController();
  const connect = () => product.connect(resident, world.random.stream("resident"), signal);
  const client = await world.run(product.persist("the resident connects", connect));
  const censuses: Census[] = [];
  const estimates = new Estimates(site.servers);
  for (const generation of generations) {
    if (generation > generationsPerYear && findLeaks(censuses, () => false).length === 0) break;
    product.note(`generation ${generation} begins`);
    const applications = product.applications.filter(({ workload }) => workload.name.endsWith(nameIn(generation, "")));
    await world.run(runGeneration(product, applications, client, nameIn(generation, "user")));
    if (product.violations.length > 0) return;
    for (let skip = 0; skip < skipsPerGeneration; skip += 1) await skipIdleTime(product);
    censuses.push(await takeCensus([resident, ...site.servers.map(({ node }) => node)], tracker));
    for (const problem of estimates.check(site.image)) product.report(`after generation ${generation}, ${problem}`);
  }
  // A cache may drop its old entries only when it gets new ones, so the last two generations may be left.
  const forgotten = generations.slice(0, censuses.length - 2);
  const isForgotten = (name: string) => forgotten.some((old) => name.includes(nameIn(old, "")));
  for (const leak of findLeaks(censuses, isForgotten)) product.report(leak);
  await world.run(storeMix(product, "mix", smallNodes.budgetBytes!));
  const health = await world.run(product.administer("reading the health", (admin) => admin.describeHealth()));
  for (const { what } of healthProblems(health)) product.report(`after a year: ${what}`);
}

/** The resident may also change what belongs to the generations' users. */
async function admitResident(product: Product): Promise<void> {
  await admitApplications(product, "resident");
  await product.administer("granting access", ({ security }) =>
    security.createAcls([{ principal: "User:resident", operation: "alter", resourceType: "cluster" }]),
  );
}

async function runGeneration(
  product: Product,
  applications: readonly Application[],
  resident: Client,
  user: string,
): Promise<void> {
  const forEach = (step: (application: Application) => Promise<unknown>) => Promise.all(applications.map(step));
  if (product.superUser !== undefined) await admitApplications(product, user);
  for (const application of applications) application.start();
  await awaitWrites(product, 3, applications);
  for (const application of applications) application.isResting = true;
  await product.until("the writes end", () => applications.every(({ isWriting }) => !isWriting));
  // A node's caches may drop old entries only as they get new ones, so every node sees every generation.
  for (const server of product.site.servers) {
    const pinned: Client = { ...resident, address: (protocol) => listenerOf(server, protocol) };
    await forEach(({ name, run }) => product.persist(`the resident writes as ${name}`, () => run.write(pinned)));
  }
  // A check may leave a worker running, so it gets a client of its own.
  const connect = () => product.connect(product.operator, resident.random, resident.signal);
  const auditor = await product.persist("the auditor connects", connect);
  await forEach((application) => checkWorkload(product, application, auditor));
  await auditor.varve.close();
  await forEach((application) => application.stop());
  // Only its own user can end a stored session.
  const owner = { ...resident, login: product.login };
  await forEach(({ name, run }) => product.persist(`${name} unsubscribes`, async () => run.unsubscribe?.(owner)));
  await forEach(({ name, run }) => product.persist(`removing ${name}`, () => run.remove(owner)));
  // A history refers to clients, and through their simulated connections to the servers' ends.
  for (const application of applications) application.reset();
  if (product.superUser === undefined) return;
  await product.administer("removing a user", async ({ security }) => {
    await security.deleteAcls({ principal: `User:${user}` });
    await security.deleteUser(user);
  });
}

async function skipIdleTime(product: Product): Promise<void> {
  const { world, site } = product;
  await world.run(product.skip(skipMs));
  await world.runFor(awakeMs);
  await world.run(product.awaitHealthy(site));
}
