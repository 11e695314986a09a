// The parts of a client that its `Queue` instances share.

import type { ProducerRecord } from "../../base/records/producer-record.ts";
import type { Receipt } from "../../base/records/receipt.ts";
import type { ClientContext } from "../../connection/client-context.ts";
import type { TopicAdmin } from "../../log/admin/topic-admin.ts";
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
  /** Sends records through the client's shared producer, and appends each record's own promise to `sends`. */
  readonly send: (
    topic: string,
    records: readonly ProducerRecord[],
    signal: AbortSignal | undefined,
    sends: Promise<Receipt>[],
  ) => Promise<readonly Receipt[]>;
  /**
   * Sends records in one batch, so that they get consecutive offsets. They keep their order with the records of
   * `send`. Resolves to the first record's receipt.
   */
  readonly sendWhole: (topic: string, records: readonly ProducerRecord[]) => Promise<Receipt>;
}
