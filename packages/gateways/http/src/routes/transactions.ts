// /v1/transactions: list, describe and abort transactions.

import type { TransactionDescription } from "@varve/client";
import { transactionalIdLengthMax } from "@varve/model";
import {
  array,
  boolean,
  listFields,
  object,
  pageFields,
  responses,
  text,
  transactionDetailFields,
  transactionFields,
  transactionRowSchema,
} from "@varve/rest-api";
import { listRowsMax } from "../admin/limits.ts";
import { measureEach, pageOf } from "../admin/listing.ts";
import type { App, AppContext } from "../context.ts";

const tags = ["transactions"];
const params = object({
  id: text("The transactional id.", { minLength: 1, maxLength: transactionalIdLengthMax, examples: ["payments"] }),
});
const listOptions = {
  open: boolean("Only those that are open or being completed.", { default: false }),
  details: boolean("Adds the timeout and partitions of open transactions.", { default: false }),
};

export function transactionRoutes(app: App, { gateway }: AppContext): void {
  app.get(
    "/v1/transactions",
    {
      schema: {
        operationId: "listTransactions",
        summary: "List transactional ids, with the state of their latest transaction",
        tags,
        querystring: object({}, { ...listFields(listRowsMax), ...listOptions }),
        response: responses({ 200: object({ transactions: array(transactionRowSchema), ...pageFields }) }),
      },
    },
    async ({ caller, query }) => {
      const { transactions } = (await caller.client()).admin;
      const all = await transactions.list({ signal: caller.signal });
      const isOpen = ({ startTimeMs }: (typeof all)[number]) => startTimeMs !== undefined;
      const { rows, ...page } = pageOf(query.open ? all.filter(isOpen) : all, (row) => row.transactionalId, query);
      const details = await measureEach(query.details ? rows.filter(isOpen) : [], caller.signal, async (row, signal) =>
        described(await transactions.describe(row.transactionalId, { signal })),
      );
      const nowMs = Math.floor(gateway.ports.clock.wallMs());
      const listed = rows.map((row) => {
        const latest = details.get(row) ?? { ...row, startTimeMs: row.startTimeMs ?? null };
        return { ...latest, ageMs: latest.startTimeMs === null ? null : Math.max(0, nowMs - latest.startTimeMs) };
      });
      return { transactions: listed, ...page };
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
        response: responses({ 200: object({ ...transactionFields, ...transactionDetailFields }) }),
      },
    },
    async ({ caller, params: { id } }) => {
      const { admin } = await caller.client();
      return described(await admin.transactions.describe(id, { signal: caller.signal }));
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

function described({ startTimeMs, partitions, ...rest }: TransactionDescription) {
  return {
    ...rest,
    startTimeMs: startTimeMs ?? null,
    partitions: partitions.map(({ topicName, partition }) => ({ topic: topicName, partition })),
  };
}
