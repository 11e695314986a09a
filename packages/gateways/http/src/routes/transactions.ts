// /v1/transactions: list, describe and abort transactions.

import { transactionalIdLengthMax } from "@varve/model";
import {
  array,
  boolean,
  integer,
  listQuery,
  nullable,
  object,
  pageFields,
  responses,
  text,
  topicPartition,
} from "@varve/rest-api";
import { listRowsMax } from "../admin/limits.ts";
import { pageOf } from "../admin/listing.ts";
import type { App } from "../context.ts";

const tags = ["transactions"];
const params = object({
  id: text("The transactional id.", { minLength: 1, maxLength: transactionalIdLengthMax, examples: ["payments"] }),
});
const summary = {
  transactionalId: text(),
  producerId: integer(),
  state: text(undefined, {
    enum: ["Empty", "Ongoing", "PrepareCommit", "PrepareAbort", "CompleteCommit", "CompleteAbort"],
  }),
  startTimeMs: nullable(integer("Null unless a transaction is open or being completed.")),
};

export function transactionRoutes(app: App): void {
  app.get(
    "/v1/transactions",
    {
      schema: {
        operationId: "listTransactions",
        summary: "List transactional ids, with the state of their latest transaction",
        tags,
        querystring: listQuery(listRowsMax),
        response: responses({ 200: object({ transactions: array(object(summary)), ...pageFields }) }),
      },
    },
    async ({ caller, query }) => {
      const { admin } = await caller.client();
      const { rows, ...page } = pageOf(
        await admin.transactions.list({ signal: caller.signal }),
        (row) => row.transactionalId,
        query,
      );
      return { transactions: rows.map((row) => ({ ...row, startTimeMs: row.startTimeMs ?? null })), ...page };
    },
  );

  app.get(
    "/v1/transactions/:id",
    {
      schema: {
        operationId: "describeTransaction",
        summary: "Describe a transactional id's producer and latest transaction",
        tags,
        params,
        response: responses({
          200: object({
            ...summary,
            producerEpoch: integer(),
            timeoutMs: integer(),
            partitions: array(topicPartition),
          }),
        }),
      },
    },
    async ({ caller, params: { id } }) => {
      const { admin } = await caller.client();
      const {
        startTimeMs = null,
        partitions,
        ...rest
      } = await admin.transactions.describe(id, { signal: caller.signal });
      return {
        ...rest,
        startTimeMs,
        partitions: partitions.map(({ topicName, partition }) => ({ topic: topicName, partition })),
      };
    },
  );

  app.post(
    "/v1/transactions/:id/abort",
    {
      schema: {
        operationId: "abortTransaction",
        summary: "Abort the open transaction, as its timeout would",
        tags,
        params,
        response: responses({ 200: object({ aborted: boolean("False if no transaction was open.") }) }),
      },
    },
    async ({ caller, params: { id } }) => {
      const { admin } = await caller.client();
      return { aborted: await admin.transactions.abort(id, { signal: caller.signal }) };
    },
  );
}
