// `varve txn desc`: shows the latest transaction of a transactional id.

import { withCluster } from "../../connecting/connection.ts";
import type { Invocation } from "../../definition/command.ts";
import { age } from "../../terminal/age.ts";
import { printable, table } from "../../terminal/table.ts";
import type { TransactionFlags } from "./flags.ts";

export async function run(invocation: Invocation<TransactionFlags>): Promise<number> {
  const { args, flags, output, signal } = invocation;
  const transaction = await withCluster(invocation, ({ admin }) => admin.transactions.describe(args[0]!, { signal }));
  if (flags.format === "json") {
    output.json(transaction);
    return 0;
  }
  const { transactionalId, state, producerId, producerEpoch, timeoutMs, startTimeMs, partitions } = transaction;
  const open = startTimeMs === undefined ? "" : ` for ${age(Date.now() - startTimeMs)}`;
  output.print(
    printable(
      `${transactionalId}  ${state}${open}, timeout ${age(timeoutMs)}, producer ${producerId}, epoch ${producerEpoch}`,
    ),
  );
  const rows = partitions.map(({ topicName, partition }) => [topicName, partition]);
  if (rows.length > 0) output.print(`\n${table(["TOPIC", "PARTITION"], rows)}`);
  return 0;
}
