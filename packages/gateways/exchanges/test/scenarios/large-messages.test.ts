// The largest body that `amqp.message.bytes` allows is delivered from every kind of queue, and as a dead letter.

import { expect, test } from "vitest";
import { single, toDead } from "./steps.ts";
import { inExchangesWorld, messageOf } from "./world.ts";

const body = new Uint8Array(12_000_000);
const config = { "journal.file.bytes": 67_108_864 };

test.each([
  ["lasting", {}],
  ["auto-delete", { isAutoDelete: true }],
  ["exclusive", { isExclusive: true }],
])("a body of 12 MB passes a transaction, the %s queue and its dead-letter exchange", (_, flags) =>
  inExchangesWorld({ ...single, config }, async ({ run, pass, open }) => {
    const client = await open(1);
    await run(Promise.all([client.queue("files", flags, toDead), client.queue("dead")]));
    const [files, dead] = [await run(client.consume("files", { accepts: false })), await run(client.consume("dead"))];
    expect(await run(client.sender.commit([messageOf("", "files", "", { body })]))).toEqual(["stored"]);
    await pass(5_000);
    files.received[0]!.delivery.settle("reject");
    await pass(10_000);
    expect(dead.received.map(({ message }) => message.body.length)).toEqual([body.length]);
  }),
);
