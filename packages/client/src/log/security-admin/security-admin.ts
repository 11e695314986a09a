// `varve.admin.security`: manages users, ACLs and quotas.

import {
  type AccessDecision,
  type AccessKeyDescription,
  type CallerDescription,
  type Outcome,
  type Quota,
  type SecurityApi,
  type UserChange,
  type UserDescription,
  unwrap,
} from "@varve/api";
import { type Acl, type AclFilter, ClusterError, scramMechanisms } from "@varve/model";
import type { Hashing } from "@varve/runtime";
import { deriveCredential, generateAccessKey } from "@varve/security";
import { entriesMax } from "@varve/transport-grpc";
import { ChangeError } from "../../base/errors/errors.ts";
import type { CallOptions } from "../../base/options/call-options.ts";
import type { ClientContext } from "../../connection/client-context.ts";
import {
  type AccessTest,
  type AclSpec,
  accessQueryOf,
  aclOf,
  checkAclFilter,
  checkPassword,
  checkUserName,
  type QuotaChanges,
  type QuotaClient,
  quotaChangeOf,
} from "./requests.ts";
import { syncBrokers } from "./sync-brokers.ts";

export interface CreatedAccessKey {
  readonly id: string;
  readonly user: string;
  /**
   * The access key's secret. The cluster stores only a hash, so the secret cannot be shown again.
   */
  readonly secret: string;
}

type SecurityCall<T> = (api: SecurityApi, signal: AbortSignal) => Promise<T>;

/**
 * Manages users, access keys, ACLs and quotas, as `varve.admin.security`. Reads are retried across
 * brokers. A change is sent once, and resolves when every reachable broker enforces it; if the
 * request fails as a whole, it throws `ChangeError`. Calls can also throw
 * CLUSTER_AUTHORIZATION_FAILED or SECURITY_DISABLED.
 */
export class SecurityAdmin {
  readonly #context: ClientContext;

  constructor(context: ClientContext) {
    this.#context = context;
  }

  /**
   * Creates a user. Only salted SCRAM-SHA-256 and SCRAM-SHA-512 keys are sent, never the password.
   * @param password 1 to 1,024 bytes.
   * @throws {ClusterError} DUPLICATE_RESOURCE, UNACCEPTABLE_CREDENTIAL.
   */
  createUser(name: string, password: string, options: CallOptions = {}): Promise<void> {
    return this.#storePassword(`creating user ${name}`, { name, requires: "absent" }, password, options);
  }

  /**
   * Changes a user's password, and ends the sessions of the old password, including this client's
   * if it is the same user.
   * @throws {ClusterError} RESOURCE_NOT_FOUND, UNACCEPTABLE_CREDENTIAL.
   */
  setPassword(name: string, password: string, options: CallOptions = {}): Promise<void> {
    return this.#storePassword(`changing the password of ${name}`, { name, requires: "present" }, password, options);
  }

  /**
   * Deletes a user and its access keys, and ends its sessions. Its ACLs and quota remain.
   * @throws {ClusterError} RESOURCE_NOT_FOUND
   */
  async deleteUser(name: string, options: CallOptions = {}): Promise<void> {
    checkUserName(name);
    const change: UserChange = { name, set: [], remove: "all", requires: "present" };
    await this.#changeOne(`deleting user ${name}`, (api, signal) => api.alterUsers([change], signal), options);
  }

  /** Lists the users, sorted by name. */
  listUsers(options: CallOptions = {}): Promise<readonly UserDescription[]> {
    return this.#lookUp("listing users", (api, signal) => api.listUsers(signal), options);
  }

  /**
   * Generates a key with which SQS clients sign requests as the user. Only a hash of the secret is sent.
   * @throws {ClusterError} RESOURCE_NOT_FOUND; POLICY_VIOLATION if the user or the cluster has too many keys.
   */
  async createAccessKey(user: string, options: CallOptions = {}): Promise<CreatedAccessKey> {
    checkUserName(user);
    const what = `creating an access key for ${user}`;
    const { secret, ...addAccessKey } = generateAccessKey(this.#hashing(what), this.#context.ports.entropy);
    await this.#changeKeys(what, { name: user, addAccessKey }, options);
    return { id: addAccessKey.id, user, secret };
  }

  /** Deletes an access key, and ends its sessions. @throws {ClusterError} RESOURCE_NOT_FOUND */
  async deleteAccessKey(user: string, id: string, options: CallOptions = {}): Promise<void> {
    checkUserName(user);
    await this.#changeKeys(`deleting an access key of ${user}`, { name: user, removeAccessKey: String(id) }, options);
  }

  /**
   * Lists the access keys of `options.user`, or of all users. Sorted by user, and then oldest
   * first.
   */
  listAccessKeys(
    options: CallOptions & { readonly user?: string | undefined } = {},
  ): Promise<readonly AccessKeyDescription[]> {
    return this.#lookUp("listing access keys", (api, signal) => api.listAccessKeys(options.user, signal), options);
  }

  /**
   * Creates ACLs. Creating an existing ACL succeeds, so a failed call is safe to repeat. The list
   * is not applied atomically; its deny ACLs are created first.
   * @throws {ClusterError} INVALID_REQUEST before any is created; POLICY_VIOLATION at the cluster's
   * limit.
   */
  async createAcls(specs: readonly AclSpec[], options: CallOptions = {}): Promise<void> {
    if (!Array.isArray(specs)) throw new ClusterError("INVALID_REQUEST", "createAcls takes an array of ACLs");
    const given = specs.map((spec, at) => aclOf(spec, specs.length === 1 ? "ACL" : `ACL ${at + 1} of ${specs.length}`));
    const acls = [
      ...given.filter(({ permission }) => permission === "deny"),
      ...given.filter(({ permission }) => permission === "allow"),
    ];
    let created = 0;
    try {
      for (let at = 0; at < acls.length; at += entriesMax) {
        const chunk = acls.slice(at, at + entriesMax);
        const outcomes = await this.#send("creating ACLs", (api, signal) => api.createAcls(chunk, signal), options);
        created += outcomes.filter(({ kind }) => kind === "ok").length;
        for (const outcome of outcomes) unwrap(outcome);
      }
    } catch (error) {
      if (created === 0 || !(error instanceof ClusterError)) throw error;
      // `refused` would claim that nothing changed.
      throw new ChangeError(error.code, `${error.message} (after ${created} of ${acls.length} ACLs)`, "unknown", {
        cause: error,
      });
    } finally {
      if (created > 0) await syncBrokers(this.#context, options.signal);
    }
  }

  /**
   * Deletes the matching ACLs atomically. An empty filter matches all. One that names a resource spares the ACLs
   * with a key prefix, unless it has `keyPrefix` or `includeKeyPrefixes`.
   * @returns the deleted ACLs.
   */
  async deleteAcls(filter: AclFilter, options: CallOptions = {}): Promise<readonly Acl[]> {
    checkAclFilter(filter);
    const whole = { ...filter, includeKeyPrefixes: filter.includeKeyPrefixes ?? filter.resourceName === undefined };
    return this.#changeOne("deleting ACLs", (api, signal) => api.deleteAcls([whole], signal), options);
  }

  /**
   * Lists the matching ACLs, sorted by resource and then by principal. To get those with a key
   * prefix too, set `includeKeyPrefixes`.
   */
  async listAcls(filter: AclFilter = {}, options: CallOptions = {}): Promise<readonly Acl[]> {
    checkAclFilter(filter);
    return this.#lookUp("listing ACLs", (api, signal) => api.listAcls(filter, signal), options);
  }

  /**
   * Tests whether the ACLs allow an operation, even if they are not enforced yet. Any user may ask
   * about itself.
   */
  async testAccess(test: AccessTest, options: CallOptions = {}): Promise<AccessDecision> {
    const query = accessQueryOf(test);
    return this.#lookUp("testing access", (api, signal) => api.testAccess(query, signal), options);
  }

  /**
   * Changes a quota. Each broker enforces the values separately. Rates are in bytes per second.
   * @param owner a user, where `*` is the default for users without a value of their own, or a
   * client id.
   */
  async setQuota(owner: string | QuotaClient, changes: QuotaChanges, options: CallOptions = {}): Promise<void> {
    const change = quotaChangeOf(owner, changes);
    await this.#changeOne(
      `changing the quota of ${change.clientId ?? change.user}`,
      (api, signal) => api.alterQuotas([change], false, signal),
      options,
    );
  }

  /** The quotas of users, sorted by user. */
  async listQuotas(options: CallOptions = {}): Promise<readonly Quota[]> {
    return (await this.#allQuotas(options)).filter(({ clientId }) => clientId === undefined);
  }

  /** The quotas of client ids, sorted by user and client id. `user` is empty if all users share the quota. */
  async listClientQuotas(options: CallOptions = {}): Promise<readonly Quota[]> {
    return (await this.#allQuotas(options)).filter(({ clientId }) => clientId !== undefined);
  }

  #allQuotas(options: CallOptions): Promise<readonly Quota[]> {
    return this.#lookUp("listing quotas", (api, signal) => api.listQuotas(signal), options);
  }

  /** The user that a broker sees on this client's connections. */
  whoAmI(options: CallOptions = {}): Promise<CallerDescription> {
    return this.#lookUp("describing the caller", (api, signal) => api.describeCaller(signal), options);
  }

  async #storePassword(
    what: string,
    user: Pick<UserChange, "name" | "requires">,
    password: string,
    options: CallOptions,
  ): Promise<void> {
    checkUserName(user.name);
    checkPassword(password);
    const hashing = this.#hashing(what);
    const { entropy } = this.#context.ports;
    const set = await Promise.all(
      scramMechanisms.map((mechanism) => deriveCredential({ hashing, entropy }, mechanism, password)),
    );
    await this.#changeOne(what, (api, signal) => api.alterUsers([{ ...user, set, remove: [] }], signal), options);
  }

  async #changeKeys(
    what: string,
    keys: Pick<UserChange, "name" | "addAccessKey" | "removeAccessKey">,
    options: CallOptions,
  ): Promise<void> {
    const change: UserChange = { ...keys, set: [], remove: [], requires: "present" };
    await this.#changeOne(what, (api, signal) => api.alterUsers([change], signal), options);
  }

  #hashing(what: string): Hashing {
    const { hashing } = this.#context.ports;
    if (hashing === undefined)
      throw new ClusterError("INVALID_CONFIG", `${what}: the ports given to connect() lack hashing`);
    return hashing;
  }

  async #changeOne<T>(what: string, change: SecurityCall<readonly Outcome<T>[]>, options: CallOptions): Promise<T> {
    const value = unwrap((await this.#send(what, change, options))[0]!);
    await syncBrokers(this.#context, options.signal);
    return value;
  }

  async #send<T>(what: string, change: SecurityCall<T>, options: CallOptions): Promise<T> {
    // Other admin changes take this option, and ignoring it would turn a dry run into a change.
    if ((options as { validateOnly?: unknown }).validateOnly)
      throw new ClusterError("INVALID_CONFIG", `${what}: validateOnly is not supported`);
    return this.#context.brokers.change(what, ({ security }, within) => change(security, within), options.signal);
  }

  #lookUp<T>(what: string, lookUp: SecurityCall<T>, { signal }: CallOptions): Promise<T> {
    return this.#context.brokers.lookUp(what, ({ security }, within) => lookUp(security, within), signal);
  }
}
