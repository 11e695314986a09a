// What TLS, a login and ACLs cost a producer.

import type { LoadResult } from "../load/protocol.ts";
import { runSecureLoad } from "../load/secure-load.ts";
import {
  interleaved,
  loadCell,
  type Row,
  type RunContext,
  rowOfPairs,
  throughputGoals,
  throughputSamples,
} from "../row.ts";
import { produceLoad } from "./produce.ts";

const load = produceLoad("replicated", { depth: 8 });
const workload = "produce, pre-encoded batches of 16 KiB, 8 in flight, durability=replicated";

function secureCell({ directory, warmupSeconds, seconds }: RunContext, aclCount?: number): Promise<LoadResult> {
  return runSecureLoad({ ...load, warmupSeconds, seconds }, directory, aclCount);
}

export const secureProduce: Row = rowOfPairs(
  {
    name: "secure-produce",
    about: `${workload}: TLS, SCRAM and ACLs against plaintext`,
    measures: throughputGoals(0.75),
  },
  async (context, at) =>
    throughputSamples(...(await interleaved(at, [() => secureCell(context), () => loadCell(context, load)] as const))),
);

export const secureAcls: Row = rowOfPairs(
  { name: "secure-acls", about: `${workload}, TLS and SCRAM: 10,000 ACLs against 2`, measures: throughputGoals(0.95) },
  async (context, at) =>
    throughputSamples(
      ...(await interleaved(at, [() => secureCell(context, 10_000), () => secureCell(context)] as const)),
    ),
);
