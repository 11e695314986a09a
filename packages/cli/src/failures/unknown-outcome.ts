// Advice for a change that may or may not have taken effect: how to check it, and what a repeat does.

import type { ChangeError } from "@varve/client";
import type { ClusterError } from "@varve/model";

const safe = "Repeating the command is safe";

const adviceByCommand: Readonly<Record<string, readonly [check: string, repeat?: string]>> = {
  "topic create": ["topic describe <topic>", `${safe}: an existing topic stays as it is`],
  "topic alter": ["topic describe <topic>"],
  "topic remove": ["topic list", `${safe}, unless the topic has been created again`],
  "partition move": ["partition list <topic>"],
  "partition elect": ["partition list <topic>"],
  "cluster config": ["cluster config"],
  "cluster demote": ["cluster nodes"],
  "cluster readmit": ["cluster nodes"],
  "cluster remove": ["cluster nodes"],
  "controller add": ["cluster nodes"],
  "user add": ["user list"],
  "user remove": ["user list"],
  "user key create": ["user key list", "A repeat creates another key, so remove any whose secret you did not get"],
  "user key remove": ["user key list"],
  "acl allow": ["acl list"],
  "acl deny": ["acl list"],
  "acl remove": ["acl list"],
  "quota set": ["quota list"],
  "quota remove": ["quota list"],
  "mirror create": ["mirror status"],
  "mirror pause": ["mirror status"],
  "mirror resume": ["mirror status"],
  "mirror remove": ["mirror status"],
};

/**
 * Returns advice for a change that may or may not have taken effect.
 * @returns undefined if the outcome is known, or the command has no advice of its own.
 */
export function unknownOutcomeAdvice(error: ClusterError, command: string): string | undefined {
  // Checks the name, since importing the class would make every command load the SDK.
  const isUnknown = error.name === "ChangeError" && (error as ChangeError).outcome === "unknown";
  const advice = adviceByCommand[command];
  if (!isUnknown || advice === undefined) return undefined;
  const [check, repeat = safe] = advice;
  return `The change may have taken effect; \`varve ${check}\` shows whether it did. ${repeat}. Check \`varve cluster health\` if this recurs.`;
}
