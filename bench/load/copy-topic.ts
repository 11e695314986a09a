// Copies a topic with the replay library or a plain SDK loop, and prints {"seconds","peakMb"}.
// Usage: node copy-topic.ts replay|loop ADDRESS SOURCE TARGET UNTIL_OFFSET STATE_DIRECTORY [filtered]

import { connect } from "@varve/client";
import { runReplay } from "@varve/replay";

const [method, address, source, target, offset, stateDirectory, selection] = process.argv.slice(2);
const until = { offset: Number(offset) };
const isFiltered = selection === "filtered";
await using varve = await connect(address!);

const startMs = performance.now();
if (method === "replay") {
  const where = isFiltered ? "value.total >= 50" : undefined;
  await runReplay(varve, { topic: source!, until, where, to: { topic: target! }, stateDirectory });
} else {
  await using producer = varve.producer();
  for await (const batch of varve.consume(source!, { from: "earliest", until }).batches()) {
    for (const record of batch) {
      if (isFiltered && record.json<{ total: number }>().total < 50) continue;
      const { key, value, partition, timestamp } = record;
      if (!producer.post(target!, { key, value, partition, timestamp })) await producer.ready();
    }
  }
}
const seconds = (performance.now() - startMs) / 1_000;
process.stdout.write(`${JSON.stringify({ seconds, peakMb: process.resourceUsage().maxRSS / 1_000 })}\n`);
