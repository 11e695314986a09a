// Payments, exactly once: a transaction books both sides of a transfer, and a pipeline issues receipts.
// Start a cluster with `varve up`, then run `node examples/payments.ts`.

import { z } from "zod";
import { connect, topic } from "../packages/client/src/index.ts";

await using varve = await connect(process.env.VARVE_BOOTSTRAP ?? "127.0.0.1:7070");
const ledger = topic("payments.ledger", z.object({ amount: z.number() }));
const receipts = topic("payments.receipts", z.object({ account: z.string(), amount: z.number().positive() }));
for (const name of [ledger, receipts]) await varve.admin.createTopic({ name, partitions: 3, ifNotExists: true });

/** Readers see both entries or neither, although they may be in different partitions. */
function transfer(from: string, to: string, amount: number): Promise<void> {
  return varve.transaction(async (tx) => {
    await tx.send(ledger, { key: from, value: { amount: -amount } });
    if (to === "closed") throw new Error("the account is closed");
    await tx.send(ledger, { key: to, value: { amount } });
  });
}

await transfer("ada", "grace", 30);
await transfer("ada", "closed", 500).catch((error: Error) => console.log(`declined: ${error.message}`));
await transfer("grace", "alan", 12);

// Each receipt commits together with the offset of its ledger entry, so a crash neither loses nor
// repeats one. A service would keep running; this pipeline stops after the four entries.
const seen = new Set<string>();
const pipeline = varve.pipeline({ id: receipts.name, topics: ledger }, async (entry, tx) => {
  const { amount } = entry.value;
  if (amount > 0) await tx.send(receipts, { key: entry.key, value: { account: entry.keyText() ?? "", amount } });
  if (seen.add(`${entry.partition}:${entry.offset}`).size === 4) pipeline.close();
});
await pipeline;

let printed = 0;
for await (const receipt of varve.consume(receipts, { group: "printer", from: "earliest", commit: "before" })) {
  console.log(`${receipt.value.account} received ${receipt.value.amount}`);
  if (++printed === 2) break;
}
