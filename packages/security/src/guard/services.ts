// Wraps a broker's APIs for one session. Every method is spelled out in the guards, so a new
// operation does not compile until it has a rule.

import type { BrokerApi, CoordinatorApi, SecurityApi, SecurityStore } from "@varve/api";
import type { Caller } from "../acl/caller.ts";
import { guardBroker } from "./broker.ts";
import { guardGroups } from "./groups.ts";
import { guardSecurity } from "./security.ts";
import { TopicAccess } from "./topic-access.ts";

/** Unchecked. */
export interface BrokerServices {
  readonly api: BrokerApi;
  readonly groups: CoordinatorApi;
  readonly security: SecurityStore;
}

export interface ClientServices extends BrokerServices {
  readonly security: SecurityApi;
}

export function guardServices({ api, groups, security }: BrokerServices, caller: Caller): ClientServices {
  if (caller.policy.mode === "off") return { api, groups, security: guardSecurity(security, caller) };
  const topics = new TopicAccess(api, caller);
  return { api: guardBroker(api, caller, topics), groups: guardGroups(groups, caller, topics), security: guardSecurity(security, caller) };
}
