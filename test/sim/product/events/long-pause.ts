// Weeks pass, in which the applications are stopped or idle, and another client writes now and then.

import type { ProductEvent } from "../event.ts";

const dayMs = 86_400_000;
/** An expiry takes several timers in a row: one ends a session, and a later one deletes what has been idle since. */
const skipCount = 3;
/** Each skip outlasts every default period of seven days. */
const skipDays = [8, 15, 31];
const awakeMs = 3_000;

export const longPause: ProductEvent = {
  name: "long-pause",
  cost: "delays, and what a protocol or an option lets expire",
  runsLast: true,
  // Retention deletes what a plain group has not read, by design. So the topics outlast the pause.
  config: { "log.retention.ms": 365 * dayMs },
  start: (product, random) => ({
    async run() {
      const { applications, site } = product;
      await product.awaitHealthy(site);
      await product.awaitEndOfDelays();
      const ending = random.pick(["stop", "stop", "kill", "stay"]);
      product.note(`the applications ${ending}`);
      const { signal } = new AbortController();
      await product.delaying(async () => {
        if (ending === "stop") await Promise.all(applications.map((application) => application.stop()));
        if (ending === "kill") for (const application of applications) application.kill();
        for (let skip = 0; skip < skipCount; skip += 1) {
          const writer = await product.persist("connecting", () => product.connect(product.operator, random, signal));
          if (ending !== "stay") await Promise.allSettled(applications.map(({ run }) => run.write(writer)));
          await writer.varve.close().catch(() => {});
          await product.skip(random.pick(skipDays) * dayMs);
          await product.sleep(awakeMs);
          await product.awaitHealthy(site);
        }
        if (ending !== "stay") for (const application of applications) application.start();
      });
    },
  }),
};
