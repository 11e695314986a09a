// What the manual promises of a test cluster: a seed repeats its run, and no real host is involved.

import { startCluster } from "@varve/testing";
import type { Observations } from "./outcome.ts";

/** Set by no-host-lookups.ts. */
declare const lookedUpHosts: ReadonlySet<string>;

async function runSeed(): Promise<string> {
  await using cluster = await startCluster({ brokers: 3, clock: "virtual", seed: 7 });
  const varve = await cluster.connect({ onWarning() {} });
  await cluster.run(varve.admin.createTopic({ name: "t", partitions: 1 }));
  const before = await cluster.run(varve.send("t", { value: "before" }));
  await cluster.pass(10_000);
  cluster.kill(2);
  await cluster.run(cluster.restart(2));
  const after = await cluster.run(varve.send("t", { value: "after" }));
  return JSON.stringify([before, after, cluster.log(1)]);
}

export async function probeTestCluster(): Promise<Observations> {
  const [first, second] = [await runSeed(), await runSeed()];
  const hosts = [...lookedUpHosts].sort().join(" ") || "none";
  // A real lookup can change the run, so the comparison counts only without one.
  return { "test cluster": hosts === "none" ? `a seed repeats: ${first === second}` : `looks up real hosts: ${hosts}` };
}
