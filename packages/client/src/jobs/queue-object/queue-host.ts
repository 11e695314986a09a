// What a client lends its queue objects.

import type { ProducerRecord } from "../../base/records/producer-record.ts";
import type { Receipt } from "../../base/records/receipt.ts";
import type { ClientContext } from "../../connection/client-context.ts";
import type { TopicAdmin } from "../../log/admin/topic-admin.ts";
import type { GroupAdmin } from "../../log/group-admin/group-admin.ts";
import type { RawLog } from "../../log/producer/raw-log.ts";
import type { QueueAdmin } from "../admin/queue-admin.ts";
import type { Queues } from "../client-calls/queues.ts";
import type { JobLookups } from "../handles/job-lookups.ts";
import type { ScheduleAdmin } from "../schedules/schedule-admin.ts";
import type { PendingAdds } from "./pending-adds.ts";

export interface QueueHost {
  readonly context: ClientContext;
  readonly admin: TopicAdmin & {
    readonly groups: GroupAdmin;
    readonly queues: QueueAdmin;
    readonly schedules: ScheduleAdmin;
  };
  readonly raw: RawLog;
  readonly lookups: JobLookups;
  readonly queues: Queues;
  readonly adds: PendingAdds;
  readonly isClosing: () => boolean;
  /** `sends` gets the promise of each record that is sent. */
  readonly send: (
    topic: string,
    records: readonly ProducerRecord[],
    signal: AbortSignal | undefined,
    sends: Promise<Receipt>[],
  ) => Promise<readonly Receipt[]>;
}
