// TxnOffsetCommit: stores offsets that take effect when the transaction commits. From version 5 on,
// it also adds the group to the transaction (KIP-890).

import type { Handler } from "../../handler.ts";
import { TxnOffsetCommit } from "../../schemas/index.ts";
import { flattenTopics, mapTopics } from "../../steps.ts";
import { senderOf } from "../groups/fields.ts";
import { commitReplacements, namedOffset } from "../groups/offset-commit.ts";
import { attempt } from "../values.ts";
import { transactionError } from "./errors.ts";

const errorVersions = { producerFenced: Number.POSITIVE_INFINITY, abortable: 4 };

export const txnOffsetCommit: Handler<typeof TxnOffsetCommit> = {
  schema: TxnOffsetCommit,
  async handle(request, { clock, transactions, version, signal }) {
    const { transactionalId, producerId, producerEpoch, topics } = request;
    const producer = { transactionalId, producerId, producerEpoch, protocol: version >= 5 ? 2 : 1 } as const;
    const offsets = await flattenTopics(
      clock,
      topics,
      ({ partitions }) => partitions,
      (commit, { name }) => namedOffset(name, commit),
    );
    const outcome = await attempt(() =>
      transactions.commitNamedOffsetsInTransaction(producer, senderOf(request), offsets, signal),
    );
    // Clients before version 2 do not retry COORDINATOR_LOAD_IN_PROGRESS here (KAFKA-7296).
    const retry = version < 2 ? "COORDINATOR_NOT_AVAILABLE" : "COORDINATOR_LOAD_IN_PROGRESS";
    const replacements = {
      ...commitReplacements,
      STALE_MEMBER_EPOCH: "ILLEGAL_GENERATION",
      COORDINATOR_LOAD_IN_PROGRESS: retry,
      CONCURRENT_TRANSACTIONS: retry,
    } as const;
    let next = 0;
    const nextErrorCode = () =>
      transactionError(outcome.kind === "ok" ? outcome.value[next++]! : outcome, version, errorVersions, replacements);
    return {
      topics: await mapTopics(
        clock,
        topics,
        ({ partitions }) => partitions,
        ({ partitionIndex }) => ({ partitionIndex, errorCode: nextErrorCode() }),
        ({ name }, partitions) => ({ name, partitions }),
      ),
    };
  },
};
