// A queue object whose worker rejects jobs, and whose owner redrives their dead letters now and then.

import type { QueueJob, Varve } from "@varve/client";
import { Ledger } from "../ledger.ts";
import type { Workload } from "../workload.ts";
import { closeAtShutdown, deleteQueue, queuePolicy } from "./resources.ts";

export const deadLetters: Workload = {
  name: "dead-letters",
  guarantee: "a rejected job is kept as a dead letter, until a redrive makes it run again",
  start(context) {
    const { name, random } = context;
    const ledger = new Ledger(context);
    const queueOf = (varve: Varve) => varve.queue(name, queuePolicy);
    let isRejecting = true;
    const job = (delivery: QueueJob) =>
      isRejecting && random.chance(0.5)
        ? delivery.reject("a planned failure")
        : ledger.delivered(String(delivery.data));
    return {
      setUp: ({ varve }) => queueOf(varve).ready(),
      async write({ varve }) {
        await ledger.write((value) => queueOf(varve).add("job", value));
        if (random.chance(0.2)) await queueOf(varve).redrive();
      },
      serve(client) {
        const worker = queueOf(client.varve).work({ job }, { onError() {} });
        return closeAtShutdown(client, worker, worker);
      },
      async check({ varve }) {
        isRejecting = false;
        await queueOf(varve).redrive();
        return ledger.checkDelivered();
      },
      remove: (client) => deleteQueue(client, queueOf(client.varve)),
    };
  },
};
