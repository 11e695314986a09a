// /v1/quotas: list, change and delete the quotas of users and client ids.

import type { QuotaChanges } from "@varve/client";
import { ClusterError } from "@varve/model";
import {
  array,
  listQuery,
  noContent,
  object,
  pageFields,
  quotaClientId,
  quotaLimits,
  quotaRowSchema,
  quotaUser,
  responses,
} from "@varve/rest-api";
import type { Caller } from "../access/caller.ts";
import { listRowsMax } from "../admin/limits.ts";
import { sortedPageOf } from "../admin/listing.ts";
import type { App } from "../context.ts";

const tags = ["security"];
const path = "/v1/quotas";
const ownerFields = { user: quotaUser, clientId: quotaClientId };

interface Owner {
  readonly user?: string | undefined;
  readonly clientId?: string | undefined;
}

export function quotaRoutes(app: App): void {
  app.get(
    path,
    {
      schema: {
        operationId: "listQuotas",
        summary: "List quotas by user and client id",
        tags,
        querystring: listQuery(listRowsMax),
        response: responses({ 200: object({ quotas: array(quotaRowSchema), ...pageFields }) }),
      },
    },
    async ({ caller, query }) => {
      const { security } = (await caller.client()).admin;
      const options = { signal: caller.signal };
      const all = [...(await security.listQuotas(options)), ...(await security.listClientQuotas(options))];
      const { rows, ...page } = sortedPageOf(all, ({ user, clientId = "" }) => JSON.stringify([user, clientId]), query);
      const quotas = rows.map(({ user, clientId = null, values }) => ({
        user,
        clientId,
        produceBytesPerSecond: values.producer_byte_rate ?? null,
        consumeBytesPerSecond: values.consumer_byte_rate ?? null,
        connections: values.connections ?? null,
      }));
      return { quotas, ...page };
    },
  );

  app.patch(
    path,
    {
      schema: {
        operationId: "setQuota",
        summary: "Set some limits of a user or client id, and keep the others; null removes one",
        tags,
        body: {
          ...object({}, { ...ownerFields, ...quotaLimits }),
          examples: [{ user: "alice", produceBytesPerSecond: 10_000_000 }],
        },
        response: responses({ 204: noContent }),
      },
    },
    async ({ caller, body }, reply) => {
      const { produceBytesPerSecond, consumeBytesPerSecond, connections } = body;
      const changes = {
        producer_byte_rate: produceBytesPerSecond,
        consumer_byte_rate: consumeBytesPerSecond,
        connections,
      };
      if (Object.values(changes).every((value) => value === undefined))
        throw new ClusterError("INVALID_REQUEST", `give some of ${Object.keys(quotaLimits).join(", ")}`);
      await setQuota(caller, body, changes);
      return reply.code(204).send();
    },
  );

  app.delete(
    path,
    {
      schema: {
        operationId: "deleteQuota",
        summary: "Remove all limits of a user or client id",
        tags,
        querystring: object({}, ownerFields),
        response: responses({ 204: noContent }),
      },
    },
    async ({ caller, query }, reply) => {
      await setQuota(caller, query, { producer_byte_rate: null, consumer_byte_rate: null, connections: null });
      return reply.code(204).send();
    },
  );
}

async function setQuota(caller: Caller, { user = "", clientId }: Owner, changes: QuotaChanges): Promise<void> {
  if (user === "" && clientId === undefined) throw new ClusterError("INVALID_REQUEST", "give user, clientId or both");
  const { security } = (await caller.client()).admin;
  await security.setQuota(clientId === undefined ? user : { user, clientId }, changes, { signal: caller.signal });
}
