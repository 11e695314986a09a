// DeleteAcls. A removed ACL is listed under the first filter that matches it, which bounds the response.

import { ClusterError } from "@varve/model";
import type { Handler } from "../../handler.ts";
import { aclFiltersMax } from "../../limits.ts";
import { DeleteAcls } from "../../schemas/index.ts";
import { itemErrors, noError, ok } from "../admin/shared/errors.ts";
import { mapSliced } from "../admin/shared/items.ts";
import { toAclFilter, toWireAcl } from "./acl-codes.ts";
import { changeSecurity } from "./calls.ts";

export const deleteAcls: Handler<typeof DeleteAcls> = {
  schema: DeleteAcls,
  async handle({ filters }, context) {
    const outcomes = await changeSecurity(context, filters, {
      needs: "alter",
      toEntry(filter) {
        if (filters.length > aclFiltersMax)
          throw new ClusterError("POLICY_VIOLATION", `one request may have at most ${aclFiltersMax} filters`);
        return toAclFilter(filter);
      },
      bytesOf: (filter) => Object.values(filter ?? {}).join("").length,
      async call(entries, signal) {
        const matchable = entries.filter((filter) => filter !== undefined);
        const removed = matchable.length === 0 ? [] : await context.security.deleteAcls(matchable, signal);
        let next = 0;
        return entries.map((filter) => (filter === undefined ? ok([]) : removed[next++]!));
      },
    });
    const errorOf = itemErrors();
    return {
      filterResults: await mapSliced(context.clock, outcomes, (outcome) => ({
        ...errorOf(outcome),
        matchingAcls: outcome.kind === "ok" ? outcome.value.map((acl) => ({ ...noError, ...toWireAcl(acl) })) : [],
      })),
    };
  },
};
