// Applies topic ACLs to subjects. The rules: docs/reference/schema-registry.md.

import {
  type AclOperation,
  type AclResource,
  ClusterError,
  clusterResource,
  throwIfFailed,
  toFailure,
} from "@varve/model";
import type { Permissions } from "@varve/security";
import type { VersionEntry } from "./store/entries.ts";
import type { RegistryIndex } from "./store/registry-index.ts";

/**
 * Checks a caller's permissions in the schema registry. Each `check` method throws an authorization error, and
 * audits it.
 */
export class Access {
  readonly #session: { readonly permissions: Permissions };

  constructor(session: { readonly permissions: Permissions }) {
    this.#session = session;
  }

  mayDescribe(subject: string): boolean {
    return this.#session.permissions.allows("describe", resourceOf(subject));
  }

  check(operation: AclOperation, subject: string): void {
    throwIfFailed(this.#session.permissions.check(operation, resourceOf(subject)));
  }

  /** Requires the permission for what affects other subjects too: the global settings, and the choice of ids. */
  checkOperator(): void {
    throwIfFailed(this.#session.permissions.check("alter-configs", clusterResource));
  }

  /**
   * Looks up a subject's version that the caller may read. A caller without permission does not learn whether it
   * exists.
   */
  checkVersion(
    index: RegistryIndex,
    subject: string,
    version: number | "latest",
    includeDeleted = false,
  ): VersionEntry {
    const exact = index.versionsOf(subject, includeDeleted).filter((entry) => entry.version === version);
    if (!this.#mayReadAny(index, exact)) this.check("describe", subject);
    return index.versionOf(subject, version, includeDeleted);
  }

  checkId(index: RegistryIndex, id: number): void {
    const uses = index.usesOf(id);
    if (uses[0] === undefined || this.#mayReadAny(index, uses)) return;
    // The failure names the topic, which the caller must not learn.
    this.#session.permissions.check("describe", resourceOf(uses[0].subject));
    throw new ClusterError(
      "TOPIC_AUTHORIZATION_FAILED",
      `schema ${id} belongs to no topic that this user may describe`,
    );
  }

  /** Runs a change, and writes its result to the audit log. @param subject undefined for the global settings. */
  async audited<Result>(action: string, subject: string | undefined, change: () => Promise<Result>): Promise<Result> {
    const target = subject === undefined ? "schema registry" : `subject ${subject}`;
    try {
      const result = await change();
      this.#session.permissions.auditChange(action, target, "ok");
      return result;
    } catch (error) {
      this.#session.permissions.auditChange(action, target, toFailure(error).code);
      throw error;
    }
  }

  /**
   * Whether the caller may read any of these versions. A caller that may read a schema may read all that it
   * references.
   */
  #mayReadAny(index: RegistryIndex, versions: readonly VersionEntry[]): boolean {
    const [reached, referrers] = [[...versions], new Set<number>()];
    for (const version of reached) {
      if (this.mayDescribe(version.subject)) return true;
      for (const { id } of index.referrersOf(version)) {
        if (!referrers.has(id)) for (const use of index.usesOf(id)) reached.push(use);
        referrers.add(id);
      }
    }
    return false;
  }
}

function resourceOf(subject: string): AclResource {
  return { type: "topic", name: subject.replace(/(?<=.)-(key|value)$/, "") };
}
