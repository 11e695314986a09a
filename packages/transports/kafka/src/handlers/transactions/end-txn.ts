// EndTxn: commits or aborts a transaction. From version 5 on, it also bumps the epoch (KIP-890).

import type { EndTransactionRequest } from "@varve/api";
import type { Handler } from "../../handler.ts";
import { EndTxn } from "../../schemas/index.ts";
import { attempt } from "../values.ts";
import { transactionError } from "./errors.ts";

const errorVersions = { producerFenced: 2, abortable: 4 };

export const endTxn: Handler<typeof EndTxn> = {
  schema: EndTxn,
  async handle({ committed, ...producer }, { transactions, version, signal }) {
    const request: EndTransactionRequest = {
      ...producer,
      outcome: committed ? "commit" : "abort",
      protocol: version >= 5 ? 2 : 1,
    };
    const identity = await attempt(() => transactions.endTransaction(request, signal));
    return identity.kind === "ok" ? identity.value : { errorCode: transactionError(identity, version, errorVersions) };
  },
};
