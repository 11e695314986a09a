// What the parts of the schedule service share.

import type { Catalog, ScheduleOwner } from "@varve/api";
import type { Counter, Logger } from "@varve/runtime";
import type { BrokerContext } from "../context.ts";
import type { ParseCron } from "./ticks.ts";

/** What a broker needs from its server to run schedules. */
export interface ScheduleOptions {
  readonly parseCron: ParseCron;
  /** Whether the ACLs now let a user write to a topic. */
  readonly mayWrite: (owner: ScheduleOwner, topicName: string) => boolean;
  /** Whether the ACLs let a user give a new schedule this name. False for a name that other users' grants reserve. */
  readonly mayTakeName: (owner: ScheduleOwner, name: string) => boolean;
}

export interface ScheduleContext extends ScheduleOptions {
  readonly broker: BrokerContext;
  readonly catalog: Catalog;
  readonly logger: Logger;
  readonly ticks: Counter<"result">;
}
