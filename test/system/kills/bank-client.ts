// A client process of transaction-kills.test.ts. A teller books transfers itself, and in the same
// transaction orders others, which a clerk's pipeline books. All log to one file.

import { randomInt } from "node:crypto";
import { appendFileSync } from "node:fs";
import { setTimeout as delay } from "node:timers/promises";
import { CommitUnknownError, connect, type ProducerRecord, type Transaction } from "@varve/client";

export interface Transfer {
  readonly id: string;
  readonly from: number;
  readonly to: number;
  readonly amount: number;
}

const [bootstrap, role, outcomesPath] = process.argv.slice(2);
const timeoutMs = 2_500;

const randomTransfer = (id: string): Transfer => ({
  id,
  from: randomInt(50),
  to: randomInt(50),
  amount: randomInt(1, 1_000),
});

async function book(
  { id, from, to, amount }: Transfer,
  send: (entry: ProducerRecord) => Promise<unknown>,
): Promise<void> {
  await send({ key: `${from}`, value: JSON.stringify({ id, amount: -amount }) });
  // A kill should usually find a transfer half done.
  await delay(2);
  await send({ key: `${to}`, value: JSON.stringify({ id, amount }) });
}

async function transfer(id: string, tx: Transaction): Promise<void> {
  void tx.send("orders", { key: id, value: JSON.stringify(randomTransfer(`${id}/ordered`)) });
  await book(randomTransfer(id), (entry) => tx.send("ledger", entry));
  if (randomInt(10) === 0) throw new Error("declined");
}

await using varve = await connect(bootstrap!);
// The end of stdin asks for a clean stop, and also comes if the test dies.
const stopping = new AbortController();
process.stdin.resume().on("end", () => stopping.abort());

if (role === "clerk") {
  const pipeline = varve.pipeline({ id: "clerks", from: "orders", timeoutMs, sessionTimeoutMs: 4_000 }, (order, tx) => {
    appendFileSync(outcomesPath!, `${process.pid}-${order.keyText()} handled\n`);
    return book(order.json<Transfer>(), (entry) => tx.send("ledger", entry));
  });
  stopping.signal.addEventListener("abort", () => pipeline.close());
  await pipeline;
} else {
  const options = { id: role === "named teller" ? "teller" : undefined, timeoutMs };
  let count = 0;
  const serve = async () => {
    while (!stopping.signal.aborted) {
      const id = `${process.pid}-${count++}`;
      let outcome = "committed";
      try {
        await varve.transaction((tx) => transfer(id, tx), options);
      } catch (error) {
        outcome = error instanceof CommitUnknownError ? "unknown" : "aborted";
      }
      appendFileSync(outcomesPath!, `${id} ${outcome}\n`);
      await delay(5);
    }
  };
  await Promise.all(Array.from({ length: 6 }, serve));
}
