// Crashes, hangs and network partitions, in every cluster of the seed and between them.

import { CorruptionInjector } from "../../faults/corruption.ts";
import type { FaultKind } from "../../faults/kinds.ts";
import { faultsByKind, heal } from "../../faults/schedule.ts";
import { type FaultContext, undoLater } from "../../faults/server-faults.ts";
import type { ProductEvent } from "../event.ts";
import { linksBetween, type Site } from "../site.ts";

/** Server faults that lose no data and leave the clocks correct. The other seeds cover disk and clock faults. */
const serverKinds: readonly FaultKind[] = [
  "process-death",
  "power-cut",
  "death-at-effect",
  "death-in-recovery",
  "clean-restart",
  "total-power-cut",
  "leader-hang",
  "cut-wires",
  "break-connections",
  "client-death",
  "pause",
];
const clusterKinds: readonly FaultKind[] = [
  "leader-death",
  "leader-isolated",
  "controller-death",
  "controller-isolated",
  "deaf-server",
];
const pauseMsMean = 2_500;

export const faults: ProductEvent = {
  name: "faults",
  cost: "delays, until the clients have recovered",
  harmsNodes: true,
  start(product, random) {
    const { world } = product;
    let isSuspended = false;
    const contextOf = ({ servers, observer, history, losses }: Site): FaultContext => ({
      world,
      history,
      servers,
      observer,
      losses,
      random,
      clients: product.applications,
      corruption: new CorruptionInjector(world, observer, random, 0),
      capacityBytes: servers[0]!.node.disk.capacityBytes,
      openFilesMax: servers[0]!.node.disk.openFilesMax,
      atTopicChange() {},
    });
    const healAll = () => {
      for (const site of product.sites) heal(contextOf(site));
    };
    const schedule = (delayMs: number, act: () => void) => void world.after(delayMs, () => isSuspended || act());
    product.suspendFaults = () => {
      isSuspended = true;
      healAll();
      return () => {
        isSuspended = false;
      };
    };

    function separate(context: FaultContext, one: Site, other: Site): void {
      const links = linksBetween(one, other);
      for (const link of links) world.network.cut(...link);
      // A late heal would reconnect the source of a forced promotion.
      undoLater(context, () => {
        for (const link of isSuspended ? [] : links) world.network.heal(...link);
      });
    }

    function inject(): void {
      const [site, other] = random.shuffle([...product.sites]);
      if (site === undefined) return;
      const context = contextOf(site);
      const kinds = site.servers.length === 1 ? serverKinds : [...serverKinds, ...clusterKinds];
      const kind = other !== undefined && random.chance(0.3) ? "separation" : random.pick(kinds);
      product.note(`${kind} in ${site.name}`);
      world.trace.count(`fault.${kind}`);
      product.lastFaultMs = world.nowMs;
      if (kind === "separation") separate(context, site, other!);
      else faultsByKind[kind]({ ...context, server: random.pick(site.servers), schedule });
    }

    return {
      run: () =>
        product.delaying(async () => {
          for (let left = random.integer(4, 12); left > 0; left -= 1) {
            await product.until("faults may go on", () => !isSuspended);
            inject();
            await product.sleep(random.exponential(pauseMsMean));
          }
          if (!isSuspended) healAll();
        }),
    };
  },
};
