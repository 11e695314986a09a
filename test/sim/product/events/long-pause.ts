// Weeks pass, in which the applications are stopped or idle, and another client writes now and then.

import type { ProductEvent } from "../event.ts";

const dayMs = 86_400_000;
/** An expiry takes several timers in a row: one ends a session, and a later one deletes what has been idle since. */
const skipCount = 3;
/** Each skip outlasts the default periods of seven days, and all together stay below an MQTT session's 90. */
const skipDays = [8, 15, 29];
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
      // A steady run is never idle, and a skip in its handler would exceed the handler's time limit.
      const away = applications.filter(({ run }) => ending !== "stay" || run.isSteady === true);
      const { signal } = new AbortController();
      await product.delaying(async () => {
        await Promise.all(away.map((application) => (ending === "kill" ? application.kill() : application.stop())));
        for (let skip = 0; skip < skipCount; skip += 1) {
          const writer = await product.persist("connecting", () => product.connect(product.operator, random, signal));
          await Promise.allSettled(away.map(({ run }) => run.write(writer)));
          await writer.varve.close().catch(() => {});
          await product.skip(random.pick(skipDays) * dayMs);
          await product.sleep(awakeMs);
          await product.awaitHealthy(site);
        }
        for (const application of away) application.start();
      });
    },
  }),
};
