// The parts of a client that its `Queue` instances share.

import type { ClientContext } from "../../connection/client-context.ts";
import type { TopicAdmin } from "../../log/admin/topic-admin.ts";
import type { UntypedProducer } from "../../log/producer/untyped-producer.ts";
import type { QueueAdmin } from "../admin/queue-admin.ts";
import type { Queues } from "../client-calls/queues.ts";
import type { JobLookups } from "../handles/job-lookups.ts";
import type { ScheduleAdmin } from "../schedules/schedule-admin.ts";
import type { PendingAdds } from "./pending-adds.ts";

/** The parts of a client that all of its `Queue` instances share. */
export interface QueueHost {
  readonly context: ClientContext;
  readonly admin: TopicAdmin & {
    readonly queues: QueueAdmin;
    readonly schedules: ScheduleAdmin;
  };
  readonly lookups: JobLookups;
  readonly queues: Queues;
  readonly adds: PendingAdds;
  readonly isClosing: () => boolean;
  /** Returns the client's shared producer. */
  readonly producer: () => UntypedProducer;
}
