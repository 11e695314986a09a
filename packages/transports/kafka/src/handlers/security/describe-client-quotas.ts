// DescribeClientQuotas (KIP-546). Only users have quotas, so other entity types match nothing.

import { ClusterError, defaultQuotaUser } from "@varve/model";
import type { Handler } from "../../handler.ts";
import { DescribeClientQuotas } from "../../schemas/index.ts";
import type { Request } from "../../wire/schema.ts";
import { errorFields, noError } from "../admin/shared/errors.ts";
import { mapSliced } from "../admin/shared/items.ts";
import { readSecurity } from "./calls.ts";

const matchTypes = { exact: 0, default: 1, any: 2 } as const;

export const describeClientQuotas: Handler<typeof DescribeClientQuotas> = {
  schema: DescribeClientQuotas,
  async handle(request, context) {
    const listed = await readSecurity(context, "describe-configs", async (signal) => {
      const matches = matcher(request);
      return (await context.security.listQuotas(signal)).filter(({ user }) => matches(user));
    });
    if (listed.kind === "failed") return { ...errorFields(listed), entries: null };
    const entries = await mapSliced(context.clock, listed.value, ({ user, values }) => ({
      entity: [{ entityType: "user", entityName: user === defaultQuotaUser ? null : user }],
      values: Object.entries(values).map(([key, value]) => ({ key, value })),
    }));
    return { ...noError, entries };
  },
};

/** @throws {ClusterError} INVALID_REQUEST */
function matcher({ components, strict }: Request<typeof DescribeClientQuotas>): (user: string) => boolean {
  for (const { matchType, match } of components) {
    if (matchType < matchTypes.exact || matchType > matchTypes.any)
      throw new ClusterError("INVALID_REQUEST", `unknown match type ${matchType}`);
    if ((matchType === matchTypes.exact) === (match === null)) {
      throw new ClusterError("INVALID_REQUEST", "an exact match needs a name, and other match types take none");
    }
  }
  const [component, second] = components;
  // A strict filter excludes entities that have a type which it does not name.
  if (component === undefined) return () => !strict;
  if (components.some(({ entityType }) => entityType !== "user")) return () => false;
  if (second !== undefined) throw new ClusterError("INVALID_REQUEST", "the filter names the entity type user twice");
  if (component.matchType === matchTypes.any) return () => true;
  return (user) => (user === defaultQuotaUser ? null : user) === component.match;
}
