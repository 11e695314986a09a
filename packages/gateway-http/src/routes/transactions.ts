// /v1/transactions: list, describe and abort transactions.

import { transactionalIdLengthMax } from "@varve/model";
import type { FastifyInstance } from "fastify";
import { type ListQuery, listQuery, listSchema, pageOf } from "../admin/listing.ts";
import { topicPartition } from "../admin/schemas.ts";
import { array, boolean, integer, nullable, object, responses, text } from "../schemas.ts";

interface TransactionRequest {
  Params: { readonly id: string };
}

const tags = ["transactions"];
const params = object({ id: text("The transactional id.", { minLength: 1, maxLength: transactionalIdLengthMax, examples: ["payments"] }) });
const summary = {
  transactionalId: text(),
  producerId: integer(),
  state: text(undefined, { enum: ["Empty", "Ongoing", "PrepareCommit", "PrepareAbort", "CompleteCommit", "CompleteAbort"] }),
  startTimeMs: nullable(integer("Null unless a transaction is open or being completed.")),
};

export function transactionRoutes(app: FastifyInstance): void {
  app.get<{ Querystring: ListQuery }>(
    "/v1/transactions",
    {
      schema: {
        operationId: "listTransactions",
        summary: "List transactional ids, with the state of their latest transaction",
        tags,
        querystring: listQuery,
        response: responses({ 200: listSchema("transactions", object(summary)) }),
      },
    },
    async ({ caller, query }) => {
      const { admin } = await caller.client();
      const { rows, ...page } = pageOf(await admin.transactions.list({ signal: caller.signal }), (row) => row.transactionalId, query);
      return { transactions: rows.map((row) => ({ ...row, startTimeMs: row.startTimeMs ?? null })), ...page };
    },
  );

  app.get<TransactionRequest>(
    "/v1/transactions/:id",
    {
      schema: {
        operationId: "describeTransaction",
        summary: "Describe a transactional id's producer and latest transaction",
        tags,
        params,
        response: responses({
          200: object({ ...summary, producerEpoch: integer(), timeoutMs: integer(), partitions: array(topicPartition) }),
        }),
      },
    },
    async ({ caller, params: { id } }) => {
      const { admin } = await caller.client();
      const { startTimeMs = null, partitions, ...rest } = await admin.transactions.describe(id, { signal: caller.signal });
      return { ...rest, startTimeMs, partitions: partitions.map(({ topicName, partition }) => ({ topic: topicName, partition })) };
    },
  );

  app.post<TransactionRequest>(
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
