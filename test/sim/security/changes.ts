// The security admin of a secure seed: changes users, ACLs and quotas one at a time, and compares
// listings and passwords with its ledger (A1).

import { type AclSpec, ChangeError, type Varve } from "@varve/client";
import { ClusterError } from "@varve/model";
import { getOrInsert } from "../../support/get-or-insert.ts";
import type { ClientContext } from "../clients/client.ts";
import { dialAs } from "../clients/dial.ts";
import { describeViolation } from "../invariants/table.ts";
import { Ledger } from "./ledger.ts";

/** Marks the names that the ledger covers. */
const prefix = "managed-";
/** Large enough that most seeds take snapshots, which happens every 1,000 records. */
const aclsPerUser = 60;
const livingMax = 3;
const loginTimeoutMs = 2_000;

export class SecurityChanges {
  /** Holds `user NAME`, `acls NAME` (how many) and `quota NAME` (its connections). */
  readonly #ledger = new Ledger();
  /** The passwords of each user, latest last. */
  readonly #passwords = new Map<string, string[]>();
  #count = 0;

  async changeOne(context: ClientContext, { admin: { security } }: Varve): Promise<void> {
    const { random } = context;
    const kind = random.pick(["user", "acls", "acls", "quota"] as const);
    const living = this.#ledger.keys(kind);
    const isNew = living.length === 0 || (living.length < livingMax && random.chance(0.5));
    const serial = ++this.#count;
    const key = isNew ? `${kind} ${prefix}${serial}` : random.pick(living);
    const name = key.slice(kind.length + 1);
    const isRemoval = !isNew && (kind === "acls" || random.chance(0.5));
    const change = (value: string, send: () => Promise<unknown>) =>
      this.#change(context, key, isRemoval ? undefined : value, send);
    if (kind === "quota")
      return change(String(serial), () => security.setQuota(name, { connections: isRemoval ? null : serial }));
    if (kind === "acls") {
      return change(String(aclsPerUser), async () => {
        if (isNew) return security.createAcls(aclsOf(name));
        const { length } = await security.deleteAcls({ principal: `User:${name}` });
        if (length !== aclsPerUser)
          report(context, `${length} of the ${aclsPerUser} ACLs of ${name} were left to delete`);
      });
    }
    await change("present", async () => {
      if (isRemoval) return security.deleteUser(name);
      const password = `password-${serial}`;
      await (isNew ? security.createUser(name, password) : security.setPassword(name, password));
      getOrInsert(this.#passwords, name, []).push(password);
    });
  }

  /** @throws {ClusterError} if a listing fails. */
  async checkListings(context: ClientContext, { admin: { security } }: Varve): Promise<void> {
    const listed = new Map<string, string>();
    for (const { name } of await security.listUsers()) listed.set(`user ${name}`, "present");
    for (const { user, values } of await security.listQuotas()) listed.set(`quota ${user}`, String(values.connections));
    for (const [principal, acls] of Map.groupBy(await security.listAcls(), (acl) => acl.principal)) {
      listed.set(`acls ${principal.slice("User:".length)}`, String(acls.length));
    }
    const difference = this.#ledger.differenceFrom(new Map([...listed].filter(([key]) => key.includes(prefix))));
    if (difference !== undefined) report(context, difference);
    context.shared.world.trace.count("security.listings-checked");
  }

  /**
   * For a stable cluster: only the latest password of each user logs in.
   * @throws {ClusterError} if a broker does not respond.
   */
  async checkPasswords(context: ClientContext): Promise<void> {
    for (const key of this.#ledger.keys("user")) {
      const username = key.slice("user ".length);
      const [latest, previous] = this.#passwords.get(username)!.toReversed();
      if (!(await logsIn(context, username, latest!)))
        report(context, `${username} cannot log in with its latest password`);
      if (previous !== undefined && (await logsIn(context, username, previous)))
        report(context, `${username} logs in with an old password`);
    }
  }

  async #change(
    context: ClientContext,
    key: string,
    value: string | undefined,
    send: () => Promise<unknown>,
  ): Promise<void> {
    let outcome = "ok";
    try {
      await send();
      this.#ledger.acknowledged(key, value);
    } catch (error) {
      if (!(error instanceof ClusterError)) throw error;
      // The ledger says that the change is valid, so only the request as a whole may fail.
      if (!(error instanceof ChangeError))
        return report(context, `changing ${key} failed with ${error.code}: ${error.message}`);
      if (error.outcome === "unknown") this.#ledger.doubt(key);
      outcome = `${error.outcome}.${error.code}`;
    }
    context.shared.world.trace.count(`security.change.${outcome}`);
  }
}

function aclsOf(name: string): readonly AclSpec[] {
  const acl = { principal: `User:${name}`, operation: "read", resourceType: "group" } as const;
  return Array.from({ length: aclsPerUser }, (_, at) => ({ ...acl, resourceName: `g${at}` }));
}

async function logsIn(context: ClientContext, username: string, password: string): Promise<boolean> {
  const caller = dialAs(
    context,
    { username, password },
    context.random.pick(context.shared.configuration.bootstrap),
    loginTimeoutMs,
  );
  try {
    return (await caller.security.describeCaller(new AbortController().signal)).user === username;
  } catch (error) {
    if (error instanceof ClusterError && error.code === "SASL_AUTHENTICATION_FAILED") return false;
    throw error;
  } finally {
    await caller.close();
  }
}

function report({ shared }: ClientContext, what: string): void {
  shared.report(describeViolation("A1", what));
}
