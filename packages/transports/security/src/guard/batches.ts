// Authorizes and audits calls item by item.

import type { ConfigChange, Outcome } from "@varve/api";
import { type Failure, toFailure } from "@varve/model";
import type { Caller } from "../acl/caller.ts";

type Failed = Extract<Outcome<never>, { readonly kind: "failed" }>;

/**
 * Calls `run` synchronously with the items that pass the permission check, unless all are denied.
 * @returns one result per item, in order.
 */
export function runAllowed<Item, Result>(
  items: readonly Item[],
  check: (item: Item) => Failure | undefined,
  run: (allowed: readonly Item[], hasDenials: boolean) => Promise<readonly Result[]>,
): Promise<readonly (Result | Failed)[]> {
  const denials = items.map(check);
  if (denials.every((denial) => denial === undefined)) return run(items, false);
  const allowed = items.filter((_, at) => denials[at] === undefined);
  return (allowed.length === 0 ? Promise.resolve([]) : run(allowed, true)).then((results) => {
    let next = 0;
    return denials.map((failure) => (failure === undefined ? results[next++]! : { kind: "failed", failure }));
  });
}

/** A change of settings, for an audit record. */
export function describeSettings({ set, unset }: Pick<ConfigChange, "set" | "unset">): string {
  return [...Array.from(set, ([key, value]) => `${key}=${value}`), ...unset.map((key) => `unset ${key}`)].join(", ");
}

/** The longest target in an audit record. Longer ones are shortened, since they hold text from the client. */
const targetLengthMax = 1_000;

/**
 * Converts an error to the failure to audit. A call that its client has cancelled is no server error: it may still
 * take effect, like one that has timed out.
 */
export function auditedFailure(error: unknown): Failure {
  const isCancelled = error instanceof Error && error.name === "AbortError";
  return isCancelled ? { code: "REQUEST_TIMED_OUT", message: error.message } : toFailure(error);
}

/** Writes one audit record per target, with the result at the same position. */
export async function auditEach<Result extends Outcome<unknown>>(
  caller: Caller,
  action: string,
  targets: readonly string[],
  change: Promise<readonly Result[]>,
): Promise<readonly Result[]> {
  const audit = (failureAt: (at: number) => Failure | undefined) => {
    for (const [at, target] of targets.entries())
      caller.auditChange(action, target.slice(0, targetLengthMax), failureAt(at)?.code ?? "ok");
  };
  try {
    const results = await change;
    audit((at) => (results[at]?.kind === "failed" ? results[at].failure : undefined));
    return results;
  } catch (error) {
    audit(() => auditedFailure(error));
    throw error;
  }
}

/** Writes one audit record for a change that succeeds or fails as a whole. */
export async function auditOne<Result>(
  caller: Caller,
  action: string,
  target: string,
  change: Promise<Result>,
): Promise<Result> {
  await auditEach(
    caller,
    action,
    [target],
    change.then(() => []),
  );
  return change;
}
