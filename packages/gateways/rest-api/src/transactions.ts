// Transactional ids and their latest transactions.

import { topicPartition } from "./names.ts";
import { array, integer, nullable, object, type Static, text } from "./schema.ts";

export const transactionFields = {
  transactionalId: text(),
  producerId: integer(),
  state: text(undefined, {
    enum: ["Empty", "Ongoing", "PrepareCommit", "PrepareAbort", "CompleteCommit", "CompleteAbort"],
  }),
  startTimeMs: nullable(integer("Null unless a transaction is open or being completed.")),
};

export const transactionDetailFields = {
  producerEpoch: integer(),
  timeoutMs: integer(),
  partitions: array(topicPartition),
};

export type TransactionRow = Static<typeof transactionRowSchema>;
export const transactionRowSchema = {
  ...object(
    { ...transactionFields, ageMs: nullable(integer("Since `startTimeMs`, by the responding node's clock.")) },
    transactionDetailFields,
  ),
  description: "With `details=true`, an open transaction has the optional fields, if they could be read in time.",
};
