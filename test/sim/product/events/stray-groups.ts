// Groups that run only on the old cluster, after its standby has taken over. The return must take back their progress.

import type { Varve } from "@varve/client";
import type { Product } from "../product.ts";
import type { Site } from "../site.ts";

const input = "stray.in";
const output = "stray.out";
/** The dead-letter topic, which only the old cluster has. */
const deadLetter = "stray.dead";

/** Creates the topics that both clusters will have. They stay empty, so the return discards all their records. */
export async function prepareStrayGroups(product: Product): Promise<void> {
  for (const name of [input, output]) await createTopic(product, product.site, name);
}

/** Lets a reader, a pipeline and a redrive make progress on records that the promoted cluster lacks. */
export async function runStrayGroups(product: Product, old: Site): Promise<void> {
  await createTopic(product, old, deadLetter);
  const varve = await product.persist("connecting to the old cluster", () => product.connectAs(product.superUser, old));
  await product.persist("running groups on the old cluster", () => makeProgress(varve));
  await varve.close({ signal: AbortSignal.abort() }).catch(() => {});
}

/** Reports each group that still counts discarded work as done. */
export async function checkStrayGroups(product: Product, returned: Site): Promise<void> {
  for (const groupId of ["stray.reader", "stray.reader.redrive", "stray.writer"]) {
    const offsets = await product.administer("reading offsets", ({ groups }) => groups.offsets(groupId), returned);
    for (const { topic, offset } of offsets)
      if (offset > 0) product.report(`the return has left group ${groupId} at offset ${offset} of ${topic}`);
  }
}

async function makeProgress(varve: Varve): Promise<void> {
  await varve.send(input, { value: "lost" });
  const options = {
    group: "stray.reader",
    from: "earliest",
    until: "end",
    retry: { attempts: 1 },
    deadLetter,
  } as const;
  await varve.run(input, { ...options, onError() {} }, () => Promise.reject(new Error("a planned failure")));
  await varve.admin.queues.redrive("stray.reader", { deadLetterTopic: deadLetter });
  // This pipeline's input is kept, so only the loss of its output can move it back.
  await varve.pipeline({ id: "stray.writer", topics: deadLetter, until: "end" }, async (_, tx) => {
    await tx.send(output, { value: "lost" });
  });
}

function createTopic(product: Product, site: Site, name: string): Promise<unknown> {
  const spec = { name, partitions: 1, config: { "retention.ms": -1 } };
  return product.administer(`creating ${name}`, (admin) => admin.createTopic(spec, { ifNotExists: true }), site);
}
