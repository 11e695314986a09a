// The rows that measure what accumulated state costs a broker.

import type { Row } from "../../row.ts";
import { ageingCompaction } from "./compaction.ts";
import { ageingGroups } from "./groups.ts";
import { ageingNames, ageingQueueDeletion } from "./names.ts";
import { ageingPasses } from "./passes.ts";
import { ageingProducers } from "./producers.ts";
import { ageingDelayedJobs, ageingResults, ageingScatteredJobs } from "./queues.ts";

export const ageingRows: readonly Row[] = [
  ageingGroups,
  ageingProducers,
  ageingCompaction,
  ageingDelayedJobs,
  ageingScatteredJobs,
  ageingResults,
  ageingPasses,
  ageingNames,
  ageingQueueDeletion,
];
