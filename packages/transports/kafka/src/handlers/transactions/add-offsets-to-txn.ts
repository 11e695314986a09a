// AddOffsetsToTxn (protocol 1): allows the transaction to commit a group's offsets.

import type { Handler } from "../../handler.ts";
import { AddOffsetsToTxn } from "../../schemas/index.ts";
import { attempt } from "../values.ts";
import { transactionError } from "./errors.ts";

const errorVersions = { producerFenced: 2, abortable: 4 };

export const addOffsetsToTxn: Handler<typeof AddOffsetsToTxn> = {
  schema: AddOffsetsToTxn,
  async handle({ groupId, ...producer }, { transactions, version, signal }) {
    const outcome = await attempt(() => transactions.addGroup(producer, groupId, signal));
    return { errorCode: transactionError(outcome, version, errorVersions) };
  },
};
