// What a caller may see in a listing. These checks leave no trace in the audit log.

import type { BusCaller } from "@varve/gateway";
import type { AclResource } from "@varve/model";
import type { Declarations } from "./declarations.ts";
import type { BindingEntry, ExchangeEntry, QueueEntry } from "./entries.ts";
import { defaultVirtualHost, isSecretName, topicNameOf } from "./names.ts";

export type Declared = ExchangeEntry | QueueEntry | BindingEntry;

/**
 * Whether the caller may see a declaration. A server-named queue shows only to its user or with `read`, since its
 * name lets anyone send to it.
 */
export function isShown(state: Declarations, caller: BusCaller, entry: Declared | undefined): boolean {
  if (entry === undefined) return false;
  if (entry.kind === "binding") {
    const source = state.byId(entry.sourceId);
    const isPredeclared = source?.version === 0;
    return (isPredeclared || isShown(state, caller, source)) && isShown(state, caller, state.byId(entry.destinationId));
  }
  if (entry.kind === "queue" && entry.isCreating) return false;
  const { principal, permissions } = caller.session;
  const resource = { type: "topic", name: entry.resource } as const;
  if (entry.kind === "exchange" || !isSecretName(entry.name)) return permissions.allows("describe", resource);
  return entry.user === principal.user || permissions.allows("read", resource);
}

/**
 * Returns the ACL resource that stands for a virtual host: the topic name of its default exchange. An ACL on the
 * prefix of the host's topic names covers it.
 */
export function hostResourceOf(virtualHost: string): AclResource {
  return { type: "topic", name: topicNameOf(virtualHost, "amq.default") };
}

/** Whether a virtual host exists, and the caller may see it or anything that was declared in it. */
export function isHostShown(state: Declarations, caller: BusCaller, virtualHost: string): boolean {
  if (virtualHost === defaultVirtualHost) return true;
  if (!state.hasVirtualHost(virtualHost)) return false;
  const { permissions } = caller.session;
  const resource = hostResourceOf(virtualHost);
  if (permissions.allows("describe", resource) || permissions.allows("create", resource)) return true;
  for (const entry of state.declaredIn(virtualHost)) if (isShown(state, caller, entry)) return true;
  return false;
}
