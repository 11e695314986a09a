// Asks the node what the user may do, so that a screen can disable the rest. The brokers still check
// every request, so a permission counts as given until the node says otherwise.

import type { PermissionCheck, PermissionResult, Session } from "@varve/rest-api";
import { useEffect } from "preact/hooks";
import { changes, preview } from "../api/request.ts";
import { Store, useStore } from "../store.ts";

/**
 * A permission to check, such as `["write", "topic", "orders"]` or `["alter", "cluster"]`. Without a name, any
 * resource of the type will do. A queue counts as a group.
 */
type Permission = readonly [
  operation: PermissionCheck["operation"],
  type: PermissionCheck["resourceType"],
  name?: string | undefined,
];

/**
 * What a control requires of the user: one permission, or any one of `anyOf`. A denial names the first of those.
 * With `isStrict`, the requirement applies even if access control is in permissive mode.
 */
export type Need = Permission | { readonly anyOf: readonly Permission[]; readonly isStrict?: boolean };

export interface Denial {
  /** Why the user is denied, as a sentence: `User bob lacks the write permission on topic "orders".` */
  readonly reason: string;
  /** What an administrator can do about it. It introduces `grant`, if there is one. */
  readonly advice: string;
  /** The arguments of the `varve acl allow` command that grants the permission. Absent if an ACL denies it. */
  readonly grant?: { readonly args: readonly string[]; readonly flags: Readonly<Record<string, string | true>> };
}

/** The most permissions that one request can check. */
const checksMax = 200;

/** The user's login session. It is set before any screen renders. */
export const currentSession = new Store<Session | undefined>(undefined);
/** The loaded results of permission checks, keyed by the permission's JSON. */
const results = new Store<ReadonlyMap<string, PermissionResult>>(new Map());
/** The permission checks of the current event loop turn, which share one request. */
let batch: { readonly permissions: Map<string, Permission>; readonly loaded: Promise<void> } | undefined;

/** Why the user may not do something that takes all of `needs`. Undefined if they may, or until that is known. */
export function useDenial(...needs: readonly Need[]): Denial | undefined {
  useStore(results);
  const session = useStore(currentSession);
  // Any change may be one of the user's own ACLs.
  useEffect(() => void loadPermissions(needs), [JSON.stringify(needs), session, useStore(changes)]);
  return denialOf(needs);
}

/** Why the user may not do something that takes all of `needs`, judged only from the permissions already loaded. */
export function denialOf(needs: readonly Need[]): Denial | undefined {
  for (const need of needs) {
    const field = "anyOf" in need && need.isStrict ? "isGranted" : "isAllowed";
    const options = optionsOf(need);
    if (options.every((option) => results.value.get(JSON.stringify(option))?.[field] === false))
      return describe(options[0]!);
  }
  return undefined;
}

export function resetPermissions(session: Session): void {
  results.set(new Map());
  currentSession.set(session);
}

/** Asks the node whether the user has these permissions. Resolves even if the request fails. */
export async function loadPermissions(needs: readonly Need[]): Promise<void> {
  if (needs.length === 0 || currentSession.value?.accessControl === "off") return;
  batch ??= { permissions: new Map(), loaded: Promise.resolve().then(sendBatch) };
  for (const permission of needs.flatMap(optionsOf)) batch.permissions.set(JSON.stringify(permission), permission);
  await batch.loaded;
}

async function sendBatch(): Promise<void> {
  const pending = [...batch!.permissions];
  const { user } = currentSession.value!;
  batch = undefined;
  while (pending.length > 0) {
    const sent = pending.splice(0, checksMax);
    const checks = sent.map(([, [operation, resourceType, resourceName]]) => ({
      operation,
      resourceType,
      resourceName,
    }));
    const response = await preview<{ results: PermissionResult[] }>("/session/permissions", { checks }).catch(
      () => undefined,
    );
    if (response === undefined || currentSession.value?.user !== user) return;
    results.set(new Map([...results.value, ...sent.map(([key], at) => [key, response.results[at]!] as const)]));
  }
}

function optionsOf(need: Need): readonly Permission[] {
  return "anyOf" in need ? need.anyOf : [need];
}

function describe(permission: Permission): Denial {
  const [operation, type, name] = permission;
  const { user } = currentSession.value!;
  const noun = type.replace("-", " ");
  const named = name === undefined ? `any ${noun}` : `${noun} ${JSON.stringify(name)}`;
  const what = `the ${operation} permission on ${type === "cluster" ? "the cluster" : named}`;
  if (results.value.get(JSON.stringify(permission))?.isDenied) {
    const advice = "A deny wins over every allow, so an administrator must delete it.";
    return { reason: `An ACL denies user ${user} ${what}.`, advice };
  }
  return {
    reason: `User ${user} lacks ${what}.`,
    advice: "An administrator can grant it:",
    grant: { args: [user, operation], flags: { [type]: type === "cluster" || (name ?? "NAME") } },
  };
}
