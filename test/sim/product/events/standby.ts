// A standby follows the cluster and takes over, by a clean or a forced promotion. The old cluster may then return.

import type { Admin } from "@varve/client";
import { isStaged, topicByName } from "@varve/metadata";
import type { Random } from "@varve/sim";
import type { ProductEvent } from "../event.ts";
import type { Product } from "../product.ts";
import { linksBetween, type Site } from "../site.ts";
import { checkStrayGroups, prepareStrayGroups, runStrayGroups } from "./stray-groups.ts";

const mirrorName = "dr";
/** Between healthy clusters, a mirror has caught up by then, whatever its status says. */
const catchUpMsMax = 40_000;
const lastSeconds = "what was acknowledged in the last seconds, of which partitions may keep different shares";

export const cleanPromotion: ProductEvent = standbyEvent("clean-promotion", "nothing", async (product, random) => {
  await retire(product, await handOver(product, random, false));
});

export const forcedPromotion: ProductEvent = standbyEvent("forced-promotion", lastSeconds, async (product, random) => {
  await retire(product, await handOver(product, random, true));
});

export const returning: ProductEvent = standbyEvent("return", lastSeconds, async (product, random) => {
  const hasStrays = product.world.seed % 2 === 0;
  if (hasStrays) await prepareStrayGroups(product);
  const old = await handOver(product, random, random.chance(0.5));
  await product.sleep(random.below(6_000));
  // A cluster with tiered topics is rejected, and the documented remedy is an empty one.
  const isTiered = [...old.image.topics.values()].some(({ config }) => config["remote.storage.enable"]);
  if (isTiered) await retire(product, old);
  else if (hasStrays) await runStrayGroups(product, old);
  old.stopInvariants();
  product.costs.declareDiscard(old.hosts);
  await retire(product, await handOver(product, random, false, isTiered ? undefined : old));
  if (hasStrays && !isTiered) await checkStrayGroups(product, old);
});

/** Waits its turn, since another operator may be upgrading the old cluster. */
function retire(product: Product, site: Site): Promise<void> {
  return product.operate(async () => product.retire(site));
}

function standbyEvent(name: string, cost: string, run: (product: Product, random: Random) => Promise<void>) {
  const start: ProductEvent["start"] = (product, random) => ({
    run: () => product.succeed(() => run(product, random)),
  });
  return { name, cost, start };
}

/** @param returned a cluster that was in service before, in place of an empty one. @returns the old cluster. */
async function handOver(product: Product, random: Random, isForced: boolean, returned?: Site): Promise<Site> {
  const source = product.site;
  const standby = returned ?? (await product.addSite());
  const spec = {
    name: mirrorName,
    from: `varve://${source.bootstrap.join()}`,
    auth: product.superUser,
    discard: returned !== undefined,
  };
  const create = (admin: Admin) =>
    admin.mirrors.create(spec).catch(async (error: unknown) => {
      await deleteUncopiedTopic(product, standby, admin, error);
      throw error;
    });
  await product.administer("creating the mirror", create, standby);
  await product.sleep(random.below(6_000));
  if (random.chance(0.5)) {
    // The standby falls behind, so that it misses what the source writes and deletes meanwhile.
    for (const link of linksBetween(source, standby)) product.world.network.cut(...link);
    await product.sleep(random.integer(2_000, 8_000));
    for (const link of linksBetween(source, standby)) product.world.network.heal(...link);
  }
  // Until then, a forced promotion stops each pipeline whose state is past its offsets.
  if (isForced) await product.until("the mirror copies state in stages", () => isStaged(standby.image, mirrorName));
  await product.operate(async () => {
    if (isForced) await failOver(product, random, source, standby);
    else await switchOver(product, standby);
    product.resumeOn(standby);
  });
  return source;
}

/**
 * Follows the advice of a returning cluster that rejects one of its own topics. That is right only for a topic that a
 * workload has recreated or grown during a lost period, or whose restore it has not finished.
 */
async function deleteUncopiedTopic(product: Product, returned: Site, admin: Admin, error: unknown): Promise<void> {
  const rejection = /topic (\S+) (?:exists in this cluster, and is no copy|has more partitions than in the source)/;
  const [, name = ""] = rejection.exec(String(error)) ?? [];
  const topic = topicByName(returned.image, name);
  if (topic === undefined) return;
  if (product.costs.hasLostSince(0) || topic.config["restore.id"] !== "") await admin.deleteTopic(name);
}

/** A transaction of the source that stayed open would hide every later record from committed readers. */
function checkNoneOpen(product: Product, promoted: Site): Promise<void> {
  const check = async (admin: Admin) => {
    for (const topic of [...promoted.image.topicIds.keys()].filter((name) => !name.startsWith("__"))) {
      const ends = await admin.listOffsets(topic, "latest");
      const stable = await admin.listOffsets(topic, "latest", { isolation: "read-committed" });
      if (stable.some(({ offset }, at) => offset! < ends[at]!.offset!))
        product.report(`${topic} has an open transaction after the promotion`);
    }
  };
  return product.administer("looking for open transactions", check, promoted);
}

async function switchOver(product: Product, standby: Site): Promise<void> {
  await Promise.all(product.applications.map((application) => application.stop()));
  await promote(product, standby, false);
  product.abandon({});
}

async function failOver(product: Product, random: Random, source: Site, standby: Site): Promise<void> {
  const { network } = product.world;
  const resumeFaults = product.suspendFaults();
  for (const site of [source, standby]) await product.awaitHealthy(site);
  const lossFromMs = product.nowMs();
  while (product.nowMs() < lossFromMs + catchUpMsMax) {
    await product.sleep(1_000);
    const [status] = await product.administer("reading the status", ({ mirrors }) => mirrors.list(), standby);
    if (product.nowMs() - (status?.behindMs ?? Number.POSITIVE_INFINITY) > lossFromMs) break;
  }
  await product.sleep(random.below(2_000));
  const links = random.shuffle(linksBetween(source, standby));
  if (random.chance(0.5)) {
    // One node loses the source first, so that the mirror reads offsets whose records never arrive.
    const first = random.pick(standby.hosts);
    for (const link of links) if (link[1] === first) network.cut(...link);
    await product.sleep(random.integer(2_000, 4_000));
  }
  // The links fail one by one, so that the partitions end at different times.
  for (const link of links) {
    network.cut(...link);
    await product.sleep(random.below(3_000 / links.length));
  }
  product.abandon({ lossFromMs, isTorn: true });
  // State that the source has compacted ahead of its copy goes back to where it was last complete.
  product.costs.declareDiscard(standby.hosts);
  await promote(product, standby, true);
  await checkNoneOpen(product, standby);
  for (const link of links) network.heal(...link);
  resumeFaults();
}

function promote(product: Product, standby: Site, force: boolean): Promise<void> {
  const { clock } = product.operator.ports;
  product.note(`promoting ${standby.name}${force ? " by force" : ""}`);
  return product.administer(
    "promoting the mirror",
    async (admin) => {
      const { mirrors } = admin;
      const expiry = new AbortController();
      let waitsFor = "";
      const timer = clock.setTimer(30_000, () => expiry.abort(new Error(`it waits: ${waitsFor}`)));
      const onWait = (cause: string) => {
        waitsFor = cause;
      };
      try {
        for (const { name } of await mirrors.list())
          await mirrors.promote(name, { force, onWait, signal: expiry.signal });
      } catch (error) {
        // A workload may have created the topic again only after the mirror.
        await deleteUncopiedTopic(product, standby, admin, error);
        throw error;
      } finally {
        timer.cancel();
      }
    },
    standby,
  );
}
