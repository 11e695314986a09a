// AlterClientQuotas (KIP-546), for a user or the default user.

import type { QuotaChange } from "@varve/api";
import {
  ClusterError,
  defaultQuotaUser,
  labelProblem,
  type QuotaKey,
  quotaKeys,
  quotaValueProblem,
  userNameBytesMax,
} from "@varve/model";
import type { Handler } from "../../handler.ts";
import { AlterClientQuotas } from "../../schemas/index.ts";
import type { Request } from "../../wire/schema.ts";
import { itemErrors } from "../admin/shared/errors.ts";
import { groupBy } from "../admin/shared/items.ts";
import { changeSecurity } from "./calls.ts";

type Entry = Request<typeof AlterClientQuotas>["entries"][number];

export const alterClientQuotas: Handler<typeof AlterClientQuotas> = {
  schema: AlterClientQuotas,
  async handle({ entries, validateOnly }, context) {
    const entities = groupBy(entries, ({ entity }) =>
      entity.map(({ entityType, entityName }) => `${entityType} ${entityName === null} ${entityName}`).join("\0"),
    );
    const outcomes = await changeSecurity(context, entities, {
      needs: "alter-configs",
      toEntry: ([entry, repeat]) =>
        repeat === undefined ? toQuotaChange(entry) : reject("the request names this entity more than once"),
      bytesOf: ({ user }) => user.length,
      call: (changes, signal) => context.security.alterQuotas(changes, validateOnly, signal),
    });
    const errorOf = itemErrors();
    return { entries: entities.map(([{ entity }], at) => ({ entity, ...errorOf(outcomes[at]!) })) };
  },
};

function toQuotaChange({ entity, ops }: Entry): QuotaChange {
  const user = toUser(entity);
  const set: { [Key in QuotaKey]?: number } = {};
  const unset: QuotaKey[] = [];
  for (const { key: name, value, remove } of ops) {
    const key =
      quotaKeys.find((candidate) => candidate === name) ??
      reject(`the quota ${JSON.stringify(name.slice(0, 100))} is not supported; use one of ${quotaKeys.join(", ")}`);
    if (key in set || unset.includes(key)) reject(`the request names ${key} twice`);
    const problem = remove ? undefined : quotaValueProblem(key, value);
    if (problem !== undefined) reject(problem);
    if (remove) unset.push(key);
    else set[key] = value;
  }
  return { user, set, unset };
}

function toUser([component, second]: Entry["entity"]): string {
  if (component?.entityType !== "user" || second !== undefined)
    reject("quotas apply to a user or the default user, not to client ids or IP addresses");
  const name = component.entityName;
  if (name === null) return defaultQuotaUser;
  if (name === defaultQuotaUser) reject(`the user name ${name} is reserved; the default user has a null name`);
  const problem = labelProblem("the user name", name, userNameBytesMax);
  return problem === undefined ? name : reject(problem);
}

function reject(problem: string): never {
  throw new ClusterError("INVALID_REQUEST", problem);
}
