// Compile-time checks of queue objects: a wrong name, payload or result fails to compile.

import type { Varve } from "@varve/client";
import { expectTypeOf, test } from "vitest";
import { z } from "zod";

function declare(varve: Varve) {
  return varve.queue("q", {
    jobs: {
      mail: z.object({ to: z.string(), copies: z.number().default(1) }),
      count: { data: z.array(z.string()), result: z.number() },
      sweep: {},
    },
  });
}

/** The body is only compiled. */
function compiles(name: string, body: (queue: ReturnType<typeof declare>, varve: Varve) => unknown): void {
  test(name, () => expectTypeOf(body).toBeFunction());
}

compiles("add takes a declared name with its data", async (queue) => {
  await queue.add("mail", { to: "ada" });
  await queue.add("sweep");
  expectTypeOf(await (await queue.add("count", ["a"])).result()).toEqualTypeOf<number>();
  // @ts-expect-error
  await queue.add("sms", { to: "ada" });
  // @ts-expect-error
  await queue.add("mail", ["a"]);
  // @ts-expect-error
  await queue.add("mail");
  // @ts-expect-error
  await queue.addBulk([{ name: "count", data: { to: "ada" } }]);
  // @ts-expect-error
  await queue.schedule("daily", { cron: "@daily", job: "mail", data: {} });
});

compiles("a handler gets its name's data, and returns its result", (queue) => {
  void queue.work({
    mail: (job) => expectTypeOf(job.data).toEqualTypeOf<{ to: string; copies: number }>(),
    count: async (job) => (job.data.length > 9 ? job.postpone({ delayMs: 5 }) : job.data.length),
  });
  // @ts-expect-error
  void queue.work({ count: () => "many" });
  // @ts-expect-error
  void queue.work({ count: async () => {} });
  // @ts-expect-error
  void queue.work({ sms() {} });
});

compiles("a flow checks each job, and children are told apart by name", async (queue) => {
  const flow = await queue.addFlow({ name: "count", data: [], children: [{ name: "mail", data: { to: "ada" } }] });
  expectTypeOf(await flow.result()).toEqualTypeOf<number>();
  // @ts-expect-error
  await queue.addFlow({ name: "sweep", children: [{ name: "mail", data: { to: 1 } }] });
  void queue.work({
    async sweep(job) {
      for (const child of await job.children())
        if (child.name === "count" && child.state === "accepted") expectTypeOf(child.result).toEqualTypeOf<number>();
    },
  });
});

compiles("a queue without jobs takes any name", async (_, varve) => {
  const queue = varve.queue("q", { concurrency: 2 });
  expectTypeOf(await (await queue.add("any", { at: 1 })).result()).toEqualTypeOf<unknown>();
  void queue.work({ any: (job) => expectTypeOf(job.data).toEqualTypeOf<unknown>() });
});
