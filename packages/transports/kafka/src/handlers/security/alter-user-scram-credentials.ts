// AlterUserScramCredentials (KIP-554). The changes to one user succeed or fail together.

import type { UserChange } from "@varve/api";
import { ClusterError, credentialProblem, type ScramCredential, scramKeyBytes, userNameProblem } from "@varve/model";
import type { Hashing } from "@varve/runtime";
import { credentialOfSaltedPassword } from "@varve/security";
import type { Handler } from "../../handler.ts";
import { AlterUserScramCredentials } from "../../schemas/index.ts";
import type { Request } from "../../wire/schema.ts";
import { itemErrors } from "../admin/shared/errors.ts";
import { groupBy } from "../admin/shared/items.ts";
import { changeSecurity } from "./calls.ts";
import { toMechanism } from "./scram-codes.ts";

type Upsertion = Request<typeof AlterUserScramCredentials>["upsertions"][number];
type Alteration = Upsertion | Request<typeof AlterUserScramCredentials>["deletions"][number];

export const alterUserScramCredentials: Handler<typeof AlterUserScramCredentials> = {
  schema: AlterUserScramCredentials,
  async handle({ deletions, upsertions }, context) {
    const users = groupBy<Alteration>([...deletions, ...upsertions], ({ name }) => name);
    // A change to the caller's own password closes its connection, which must not abort the wait for the result.
    const isOwn = users.some(([{ name }]) => name === context.user);
    const signal = isOwn ? new AbortController().signal : context.signal;
    const outcomes = await changeSecurity({ ...context, signal }, users, {
      needs: "alter",
      toEntry: (alterations) => toUserChange(alterations, context.hashing),
      bytesOf: ({ name, set }) =>
        set.reduce((bytes, { salt, storedKey }) => bytes + salt.length + 2 * storedKey.length, name.length),
      call: (changes, timed) => context.security.alterUsers(changes, timed),
    });
    const errorOf = itemErrors();
    return { results: users.map(([{ name }], at) => ({ user: name, ...errorOf(outcomes[at]!) })) };
  },
};

function toUserChange(alterations: readonly [Alteration, ...Alteration[]], hashing: Hashing): UserChange {
  const { name } = alterations[0];
  rejectIf(userNameProblem(name));
  if (new Set(alterations.map(({ mechanism }) => toMechanism(mechanism))).size < alterations.length) {
    throw new ClusterError("DUPLICATE_RESOURCE", "the request changes the same credential twice");
  }
  return {
    name,
    set: alterations.flatMap((alteration) => ("salt" in alteration ? [toCredential(alteration, hashing)] : [])),
    remove: alterations.flatMap((alteration) => ("salt" in alteration ? [] : [toMechanism(alteration.mechanism)])),
    requires: undefined,
  };
}

function toCredential(
  { mechanism: code, salt, iterations, saltedPassword }: Upsertion,
  hashing: Hashing,
): ScramCredential {
  const mechanism = toMechanism(code);
  const keyBytes = scramKeyBytes(mechanism);
  rejectIf(saltedPassword.length === keyBytes ? undefined : `a salted password for ${mechanism} has ${keyBytes} bytes`);
  const credential = credentialOfSaltedPassword(hashing, { mechanism, salt, iterations }, saltedPassword);
  rejectIf(credentialProblem(credential));
  return credential;
}

function rejectIf(problem: string | undefined): void {
  if (problem !== undefined) throw new ClusterError("UNACCEPTABLE_CREDENTIAL", problem);
}
