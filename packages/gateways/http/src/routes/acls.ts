// /v1/acls: list, create and delete ACLs.

import {
  type Acl,
  anonymousUser,
  ClusterError,
  clusterResource,
  describeAcl,
  everyPrincipal,
  newAclProblem,
  principalOf,
} from "@varve/model";
import {
  aclRowSchema,
  aclSpecSchema,
  array,
  listFields,
  noContent,
  object,
  pageFields,
  responses,
  text,
} from "@varve/rest-api";
import { listRowsMax } from "../admin/limits.ts";
import { sortedPageOf } from "../admin/listing.ts";
import type { App } from "../context.ts";

const tags = ["security"];
const path = "/v1/acls";

/** Returns a unique id for an ACL. It contains every field, so that a search can match any. */
function idOf(acl: Acl): string {
  const { principal, resourceType, resourceName, patternType, operation, permission, host, keyPrefix = "" } = acl;
  return JSON.stringify([principal, resourceType, resourceName, patternType, operation, permission, host, keyPrefix]);
}

function appliesTo({ principal }: Acl, user: string): boolean {
  return principal === principalOf(user) || (principal === everyPrincipal && user !== anonymousUser);
}

export function aclRoutes(app: App): void {
  app.get(
    path,
    {
      schema: {
        operationId: "listAcls",
        summary: "List ACLs by principal and resource; `search` looks at every field",
        tags,
        querystring: object(
          {},
          { ...listFields(listRowsMax), user: text("Only the ACLs that apply to this user, with those for User:*.") },
        ),
        response: responses({ 200: object({ acls: array(aclRowSchema), ...pageFields }) }),
      },
    },
    async ({ caller, query }) => {
      const all = await (await caller.client()).admin.security.listAcls(
        { includeKeyPrefixes: true },
        { signal: caller.signal },
      );
      const wanted = all.filter((acl) => query.user === undefined || appliesTo(acl, query.user));
      const { rows, ...page } = sortedPageOf(wanted, idOf, query);
      return { acls: rows.map((row) => ({ ...row, problem: newAclProblem(row) })), ...page };
    },
  );

  app.post(
    path,
    {
      schema: {
        operationId: "createAcls",
        summary: "Create ACLs, or none if one is invalid; an ACL that exists is no error",
        tags,
        body: object({ acls: { ...array(aclSpecSchema), minItems: 1, maxItems: listRowsMax } }),
        response: responses({ 204: noContent }),
      },
    },
    async ({ caller, body }, reply) => {
      await (await caller.client()).admin.security.createAcls(body.acls, { signal: caller.signal });
      return reply.code(204).send();
    },
  );

  app.delete(
    path,
    {
      schema: {
        operationId: "deleteAcl",
        summary: "Delete the one ACL with these fields, which default as when it is created",
        tags,
        querystring: aclSpecSchema,
        response: responses({ 204: noContent }),
      },
    },
    async ({ caller, query }, reply) => {
      // A filter without a name would match the ACLs of every resource.
      const { resourceName = query.resourceType === "cluster" ? clusterResource.name : "" } = query;
      if (resourceName === "") throw new ClusterError("INVALID_REQUEST", "the query needs resourceName");
      const acl = { ...query, resourceName };
      const deleted = await (await caller.client()).admin.security.deleteAcls(acl, { signal: caller.signal });
      if (deleted.length === 0) throw new ClusterError("RESOURCE_NOT_FOUND", `there is no ACL to ${describeAcl(acl)}`);
      return reply.code(204).send();
    },
  );
}
