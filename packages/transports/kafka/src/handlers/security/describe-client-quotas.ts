// DescribeClientQuotas (KIP-546). Only users and client ids have quotas, so other entity types match nothing.

import type { Handler } from "../../handler.ts";
import { DescribeClientQuotas } from "../../schemas/index.ts";
import type { Request } from "../../wire/schema.ts";
import { errorFields, noError } from "../admin/shared/errors.ts";
import { mapSliced } from "../admin/shared/items.ts";
import { readSecurity } from "./calls.ts";
import { type Component, reject, toComponents } from "./quota-entities.ts";

const matchTypes = { exact: 0, default: 1, any: 2 } as const;

export const describeClientQuotas: Handler<typeof DescribeClientQuotas> = {
  schema: DescribeClientQuotas,
  async handle(request, context) {
    const listed = await readSecurity(context, "describe-configs", async (signal) => {
      const matches = matcher(request);
      return (await context.security.listQuotas(signal)).filter((quota) => matches(toComponents(quota)));
    });
    if (listed.kind === "failed") return { ...errorFields(listed), entries: null };
    const entries = await mapSliced(context.clock, listed.value, (quota) => ({
      entity: toComponents(quota),
      values: Object.entries(quota.values).map(([key, value]) => ({ key, value })),
    }));
    return { ...noError, entries };
  },
};

/**
 * Compiles the filter of a DescribeClientQuotas request.
 * @throws {ClusterError} INVALID_REQUEST
 */
function matcher({
  components,
  strict,
}: Request<typeof DescribeClientQuotas>): (entity: readonly Component[]) => boolean {
  for (const { matchType, match } of components) {
    if (matchType < matchTypes.exact || matchType > matchTypes.any) reject(`unknown match type ${matchType}`);
    if ((matchType === matchTypes.exact) === (match === null))
      reject("an exact match needs a name, and other match types take none");
  }
  if (new Set(components.map(({ entityType }) => entityType)).size < components.length)
    reject("the filter names an entity type twice");
  // A strict filter excludes entities that have a type which it does not name.
  return (entity) =>
    (!strict || entity.length === components.length) &&
    components.every(({ entityType, matchType, match }) =>
      entity.some((own) => own.entityType === entityType && (matchType === matchTypes.any || own.entityName === match)),
    );
}
