// Fills an ageing seed's cluster with a mix of stored state whose kinds, amounts and sizes come from ranges. Whatever
// the mix, the nodes must stay within their memory budget, keep what they have acked, and recover once it is removed.

import type { Varve } from "@varve/client";
import type { Random } from "@varve/sim";
import type { Product } from "../product/product.ts";

/** The fill that the reserves of all owners of a mix may add up to. */
const fillRatioMax = 1.3;
/** What a removed mix may leave of the budget: internal topics, connections and idle producers. */
const leftRatioMax = 0.2;
const jobsPerAdd = 25;
/** Bounds the time that a seed takes, if its items are small. */
const addsPerKindMax = 60;

interface Kind {
  /** About the memory that one `add` takes, which only decides how many are tried. */
  readonly bytesPerAdd: number;
  add(at: number): Promise<unknown>;
  /** Describes what is missing of the additions that were acked. */
  check?(): Promise<string | undefined>;
  remove(): Promise<unknown>;
}

/** A whole number from `min` to `max`, with each order of magnitude equally likely. */
function scale(random: Random, min: number, max: number): number {
  return Math.round(min * (max / min) ** random.fraction());
}

function queuesOf(varve: Varve, name: string, count: number) {
  const queues = Array.from({ length: count }, (_, at) => varve.queue(`${name}-${at}`));
  return { queues, remove: () => Promise.all(queues.map((queue) => queue.delete())) };
}

const kinds: Record<string, (varve: Varve, name: string, random: Random) => Kind> = {
  results(varve, name, random) {
    const { queues, remove } = queuesOf(varve, name, scale(random, 1, 8));
    const result = "r".repeat(scale(random, 10, 20_000));
    const finished: { result(): Promise<unknown> }[] = [];
    return {
      bytesPerAdd: jobsPerAdd * (400 + result.length),
      async add(at) {
        const queue = queues[at % queues.length]!;
        const jobs = await queue.addBulk(Array.from({ length: jobsPerAdd }, () => ({ name: "job", data: at })));
        const worker = queue.work({ job: () => result }, { concurrency: jobsPerAdd });
        await Promise.all(jobs.map((job) => job.result()));
        worker.close();
        await worker;
        finished.push(random.pick(jobs));
      },
      async check() {
        for (const job of finished) if ((await job.result()) !== result) return "a job's result has changed";
        return undefined;
      },
      remove,
    };
  },
  "waiting-jobs"(varve, name, random) {
    const { queues, remove } = queuesOf(varve, name, scale(random, 1, 20));
    const [delayedShare, idLength] = [random.fraction(), scale(random, 8, 200)];
    const acked = queues.map(() => 0);
    return {
      bytesPerAdd: jobsPerAdd * (600 + idLength),
      async add(at) {
        const jobOf = (_: unknown, index: number) => ({
          name: "job",
          data: at,
          deduplication: { id: `${at}-${index}`.padEnd(idLength, "d") },
          ...(random.chance(delayedShare) && { delayMs: random.integer(3_600_000, 86_400_000) }),
        });
        await queues[at % queues.length]!.addBulk(Array.from({ length: jobsPerAdd }, jobOf));
        acked[at % queues.length]! += jobsPerAdd;
      },
      async check() {
        for (const [at, count] of acked.entries())
          if (count > 0 && (await queues[at]!.counts()).depth < count) return `queue ${name}-${at} has lost jobs`;
        return undefined;
      },
      remove,
    };
  },
  groups({ admin }, name, random) {
    const partitions = scale(random, 1, 8);
    const [idLength, groupsPerAdd] = [scale(random, 40, 250), scale(random, 1, 20)];
    const groupIds: string[] = [];
    let hasTopic = false;
    return {
      bytesPerAdd: groupsPerAdd * (1_000 + idLength),
      async add(at) {
        if (!hasTopic) await admin.createTopic({ name, partitions });
        hasTopic = true;
        for (let index = 0; index < groupsPerAdd; index += 1) {
          const groupId = `${name}-${at}-${index}-`.padEnd(idLength, "g");
          await admin.groups.seek(groupId, "end", { topics: [name] });
          groupIds.push(groupId);
        }
      },
      async remove() {
        for (const groupId of groupIds) await admin.groups.delete(groupId);
        if (hasTopic) await admin.deleteTopic(name);
      },
    };
  },
  topics({ admin }, name, random) {
    const partitions = scale(random, 1, 4);
    const names: string[] = [];
    return {
      bytesPerAdd: partitions * 17_000,
      add: async (at) => names.push((await admin.createTopic({ name: `${name}-${at}`, partitions })).name),
      remove: () => Promise.all(names.map((topic) => admin.deleteTopic(topic))),
    };
  },
};

/** Stores a mix that would take between a fifth of the memory budget and three times as much, and removes it. */
export async function storeMix(product: Product, name: string, budgetBytes: number): Promise<void> {
  const random = product.world.random.stream(name);
  await using varve = await product.connectAs(product.superUser, product.site);
  const drawn = Object.entries(kinds).map(([kindName, open]) => ({
    kind: open(varve, `${name}-${kindName}`, random.stream(kindName)),
    weight: random.fraction() ** 2,
  }));
  const bytesPerWeight = (scale(random, 20, 300) * budgetBytes) / 100 / drawn.reduce((sum, one) => sum + one.weight, 0);
  const fillRatios = () => product.site.servers.map(({ ports }) => ports!.metrics.value("varve_memory_fill_ratio"));
  const fillBefore = Math.max(...fillRatios());
  const fill = async ({ kind, weight }: (typeof drawn)[number]) => {
    const count = Math.min(addsPerKindMax, Math.ceil((weight * bytesPerWeight) / kind.bytesPerAdd));
    for (let at = 0; at < count; at += 1) {
      await kind.add(at).catch((error: Error) => {
        if (!/there is no memory for|is full/.test(error.message)) throw error;
        product.note(`${name} is rejected: ${error.message}`);
      });
    }
  };
  await Promise.all(drawn.map(fill));
  await product.sleep(3_000);
  const outcome = `${name} fills the memory budgets to ${fillRatios().map((ratio) => ratio.toFixed(2))}`;
  product.note(outcome);
  if (Math.max(...fillRatios()) > fillRatioMax) product.report(outcome);
  for (const { kind } of drawn) {
    const problem = await kind.check?.();
    if (problem !== undefined) product.report(problem);
  }
  for (const { kind } of drawn) await kind.remove();
  await product.until(`the memory of ${name} is free`, () => Math.max(...fillRatios()) < fillBefore + leftRatioMax);
}
