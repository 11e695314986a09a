// `varve txn ls`: lists the transactional ids.

import { withCluster } from "../../connecting/connection.ts";
import type { Invocation } from "../../definition/command.ts";
import { age } from "../../terminal/age.ts";
import { table } from "../../terminal/table.ts";
import type { listFlags, TransactionFlags } from "./flags.ts";

export async function run(invocation: Invocation<TransactionFlags & typeof listFlags>): Promise<number> {
  const { flags, output, say, signal } = invocation;
  const all = await withCluster(invocation, ({ admin }) => admin.transactions.list({ signal }));
  const nowMs = Date.now();
  const ageMsMin = flags["older-than"] ?? (flags.open ? 0 : undefined);
  const listed = all.filter(
    ({ startTimeMs }) =>
      ageMsMin === undefined || (startTimeMs !== undefined && Math.max(0, nowMs - startTimeMs) >= ageMsMin),
  );
  const rows = listed.map(({ transactionalId, state, producerId, startTimeMs }) => [
    transactionalId,
    state,
    producerId,
    startTimeMs === undefined ? "-" : age(nowMs - startTimeMs),
  ]);
  if (flags.format === "json") output.json(listed);
  else if (listed.length === 0) say(all.length === 0 ? "no transactional ids" : "no transaction matches");
  else output.print(table(["ID", "STATE", "PRODUCER", "OPEN FOR"], rows));
  return 0;
}
