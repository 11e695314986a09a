// `varve txn abort`: aborts an open transaction.

import { withCluster } from "../../connecting/connection.ts";
import type { Invocation } from "../../definition/command.ts";
import { age } from "../../terminal/age.ts";
import { counted, printable } from "../../terminal/table.ts";
import { exitOfPlan, isApproved } from "../plan.ts";
import type { abortFlags, TransactionFlags } from "./flags.ts";

export async function run(invocation: Invocation<TransactionFlags & typeof abortFlags>): Promise<number> {
  const { args, flags, output, signal } = invocation;
  const transactionalId = args[0]!;
  // An operator who may abort the transaction need not be allowed to describe it.
  const { wasOpen, action } = await withCluster(invocation, async ({ admin: { transactions } }) => {
    if (isApproved(flags))
      return { wasOpen: await transactions.abort(transactionalId, { signal }), action: "aborted its transaction" };
    const { state, startTimeMs = Date.now(), partitions } = await transactions.describe(transactionalId, { signal });
    const detail = `open for ${age(Date.now() - startTimeMs)} in ${counted(partitions.length, "partition")}`;
    return { wasOpen: state === "Ongoing", action: `would abort its transaction, ${detail}` };
  });
  if (flags.format === "json") output.json({ transactionalId, wasOpen, aborted: wasOpen && isApproved(flags) });
  else output.print(printable(`${transactionalId}: ${wasOpen ? action : "no transaction is open"}`));
  return wasOpen ? exitOfPlan(invocation, "nothing was aborted; add --yes to abort") : 0;
}
