// Copies a topic with the replay library or a plain SDK loop, and prints {"seconds","peakMb"}.
// Usage: node copy-topic.ts replay|loop ADDRESS SOURCE TARGET UNTIL_OFFSET STATE_DIRECTORY

import { connect } from "@varve/client";
import { runReplay } from "@varve/replay";

const [method, address, source, target, offset, stateDirectory] = process.argv.slice(2);
const until = { offset: Number(offset) };
await using varve = await connect(address!);

const startMs = performance.now();
if (method === "replay") {
  await runReplay(varve, { topic: source!, until, to: { topic: target! }, stateDirectory });
} else {
  await using producer = varve.producer();
  for await (const batch of varve.consume(source!, { from: "earliest", until }).batches()) {
    for (const { key, value, partition, timestamp } of batch) {
      if (!producer.post(target!, { key, value, partition, timestamp })) await producer.ready();
    }
  }
}
const seconds = (performance.now() - startMs) / 1_000;
process.stdout.write(`${JSON.stringify({ seconds, peakMb: process.resourceUsage().maxRSS / 1_000 })}\n`);
