// Wraps a broker's APIs for one session. Every method is spelled out in the guards, so a new
// operation does not compile until it has a rule.

import type {
  BrokerApi,
  BrokerQueueApi,
  BrokerTransactionApi,
  ConnectionApi,
  CoordinatorApi,
  ScheduleApi,
  ScheduleStore,
  SchemaServiceApi,
  SecurityApi,
  SecurityStore,
} from "@varve/api";
import type { Caller } from "../acl/caller.ts";
import type { Session } from "../gatekeeper.ts";
import { guardBroker } from "./broker.ts";
import { type ExchangeApiFor, guardExchanges } from "./exchanges.ts";
import { guardGroups } from "./groups.ts";
import { guardQueues } from "./queues.ts";
import { guardSchedules } from "./schedules.ts";
import { guardSecurity } from "./security.ts";
import { TopicAccess } from "./topic-access.ts";
import { guardTransactions } from "./transactions.ts";

/**
 * Returns the schema registry's API for a session. It needs no guard: the registry checks and audits by itself,
 * since only it knows the subjects that have an id.
 */
export type SchemaApiFor = (session: Session<unknown>) => SchemaServiceApi;

/** The broker's APIs without permission checks. */
export interface BrokerServices {
  readonly api: BrokerApi;
  readonly groups: CoordinatorApi;
  readonly transactions: BrokerTransactionApi;
  readonly queues: BrokerQueueApi;
  readonly schedules: ScheduleStore;
  readonly security: SecurityStore;
  readonly exchanges?: ExchangeApiFor | undefined;
  readonly schemas?: SchemaApiFor | undefined;
}

export interface ClientServices extends Omit<BrokerServices, "schedules"> {
  readonly schedules: ScheduleApi;
  readonly security: SecurityApi;
  readonly connections?: ConnectionApi;
}

export function guardServices(
  { api, groups, transactions, queues, security, ...stores }: BrokerServices,
  caller: Caller,
): ClientServices {
  const schedules = guardSchedules(stores.schedules, caller);
  if (caller.policy.mode === "off")
    return {
      api,
      groups,
      transactions,
      queues,
      schedules,
      exchanges: stores.exchanges,
      schemas: stores.schemas,
      security: guardSecurity(security, caller),
    };
  const topics = new TopicAccess(api, caller);
  return {
    api: guardBroker(api, caller, topics),
    groups: guardGroups(groups, caller, topics),
    transactions: guardTransactions(transactions, caller, topics),
    queues: guardQueues(queues, caller, topics),
    schedules,
    exchanges: stores.exchanges && guardExchanges(stores.exchanges, caller),
    schemas: stores.schemas,
    security: guardSecurity(security, caller),
  };
}
