// CreateAcls. Creating an ACL that exists succeeds.

import type { Handler } from "../../handler.ts";
import { CreateAcls } from "../../schemas/index.ts";
import { itemErrors } from "../admin/shared/errors.ts";
import { toAcl } from "./acl-codes.ts";
import { changeSecurity } from "./calls.ts";

export const createAcls: Handler<typeof CreateAcls> = {
  schema: CreateAcls,
  async handle({ creations }, context) {
    const outcomes = await changeSecurity(context, creations, {
      needs: "alter",
      toEntry: toAcl,
      bytesOf: ({ principal, host, resourceName }) => principal.length + host.length + resourceName.length,
      call: (acls, signal) => context.security.createAcls(acls, signal),
    });
    return { results: outcomes.map(itemErrors()) };
  },
};
