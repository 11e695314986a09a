// Takes backups under load, loses the cluster, and restores the last backup into a new one of any size.

import { createBackup, Repository, Restore } from "@varve/backup";
import type { Admin } from "@varve/client";
import type { ProductEvent } from "../event.ts";

export const restore: ProductEvent = {
  name: "restore",
  cost: "what was acknowledged since the last backup began",
  start(product, random) {
    const { signal } = new AbortController();
    const { ports, objectStore } = product.operator;
    const repository = new Repository({ ...ports, objectStore });
    /** Makes each request late, so that the load moves on between the steps of the cut. */
    const delayed = (calls: Admin["backupCalls"]): Admin["backupCalls"] =>
      new Proxy(calls, {
        get(target, key) {
          const member = Reflect.get(target, key);
          if (key !== "onBroker") return typeof member === "function" ? member.bind(target) : member;
          return (...args: unknown[]) => product.sleep(random.below(100)).then(() => member.apply(target, args));
        },
      });
    /** Workloads put partial backups into the same store, so the restore must name its own. */
    let id: string | undefined;
    /** @returns when the attempt that succeeded began. */
    const backUp = () =>
      product.administer("taking a backup", async ({ backupCalls }) => {
        const startMs = product.nowMs();
        id = (await createBackup(delayed(backupCalls), repository, { signal })).manifest.id;
        return startMs;
      });
    async function loseAndRestore(): Promise<void> {
      const lossFromMs = await backUp();
      await product.sleep(random.below(3_000));
      product.abandon({ lossFromMs });
      product.retire(product.site);
      const target = await product.addSite();
      await product.administer(
        "restoring the backup",
        async ({ backupCalls }) => (await Restore.prepare(backupCalls, repository, { id, signal })).run(),
        target,
      );
      product.resumeOn(target);
    }
    return {
      run: () =>
        product.succeed(async () => {
          // The last backup then builds on an earlier one.
          if (random.chance(0.5)) await product.operate(backUp).then(() => product.sleep(random.below(4_000)));
          await product.operate(loseAndRestore);
        }),
    };
  },
};
