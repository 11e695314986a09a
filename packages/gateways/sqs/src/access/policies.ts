// Applies the Deny statements in the `Policy` of queues and SNS topics, while ACLs are enforced.

import { cacheAllowance, type Named, type ProtocolContext, SizedCache } from "@varve/gateway";
import { SqsError, type SqsErrorType } from "../errors.ts";
import { userArnOf } from "../queues/names.ts";
import type { RecentFindings } from "../recent-findings.ts";
import { compileDenies, type Denies, type PolicyRequest } from "./deny-statements.ts";

const remedy = "correct or remove that statement; to deny a user or an address, use a deny ACL";
/** The size limit, in heap bytes, of a large node's cache of compiled policies. */
const compiledBytesMax = 33_554_432;
/**
 * The heap of a compiled policy per character, for a long list of the shortest patterns. A usual policy takes far
 * less.
 */
export const compiledBytesPerCharacter = 80;

/** An SQS queue or an SNS topic. */
export type Resource = Named<{ readonly attributes: { readonly Policy?: string } }>;

export interface Requester extends Pick<PolicyRequest, "sourceArn" | "isSecure"> {
  readonly user: string;
}

export class Policies {
  /**
   * Whether policies' Deny statements apply. Without enforced ACLs a caller can be anyone, so policies are only
   * stored.
   */
  readonly areEnforced: boolean;
  readonly #findings: RecentFindings;
  /** Compiled policies, by their text. */
  readonly #compiled: SizedCache<string, Denies>;

  constructor({ config, gateway }: ProtocolContext, findings: RecentFindings) {
    this.areEnforced = config["access.control"] === "enforce";
    this.#findings = findings;
    this.#compiled = new SizedCache(cacheAllowance(gateway.memory, compiledBytesMax));
  }

  /** Checks a policy that a client sets. @throws {SqsError} of this type, for a deny that Varve cannot evaluate. */
  validate(policy: string | undefined, type: SqsErrorType): void {
    const unsupported = policy && this.areEnforced && compileDenies(policy).unsupported;
    if (unsupported) throw new SqsError(type, `Varve cannot apply a Deny in Policy with ${unsupported}; ${remedy}`);
  }

  /**
   * Whether the resource's policy denies an action. A Deny statement that cannot be applied is reported in the
   * cluster's health.
   * @param action as in `sqs:SendMessage`.
   */
  denies({ user, ...context }: Requester, action: string, resource: Resource): boolean {
    const { attributes } = resource.attributes;
    if (!this.areEnforced || !attributes.Policy) return false;
    const compiled = this.#compile(attributes.Policy);
    if (compiled.unsupported !== undefined) this.#reportUnapplied(resource, compiled.unsupported);
    const resourceArn = `arn:aws:${action.split(":")[0]}:::${resource.name}`;
    const request = { ...context, action, resourceArn, userArn: userArnOf(user) };
    return compiled.tests.some((test) => test(request));
  }

  /**
   * Checks an action against the resource's policy.
   * @throws {SqsError} AccessDenied
   */
  require(requester: Requester, action: string, resource: Resource): void {
    if (this.denies(requester, action, resource))
      throw new SqsError("AccessDenied", `the Policy of ${resource.name} denies ${action} to ${requester.user}`);
  }

  #compile(policy: string): Denies {
    let compiled = this.#compiled.get(policy);
    if (compiled === undefined) {
      compiled = compileDenies(policy);
      this.#compiled.set(policy, compiled, compiledBytesPerCharacter * policy.length);
    }
    return compiled;
  }

  #reportUnapplied({ id, name, topic }: Resource, unsupported: string): void {
    const what = `has a Deny with ${unsupported}, which is not applied`;
    this.#findings.note(`${id} ${what}`, 1, () => ({
      kind: "unapplied-deny",
      severity: "warning",
      what: `the Policy of ${name} ${what}`,
      next: remedy,
      resources: [{ type: "topic", name: topic }],
    }));
  }
}
