// Rows of docs/limits.md for the HTTP routes of groups, queues and replay.

import * as admin from "../../packages/gateway-http/src/admin/limits.ts";
import { constant, type Section } from "./limit-table.ts";

export const httpAdminSections: readonly Section[] = [
  {
    title: "Groups, queues and replay over HTTP",
    limits: [
      constant(admin, "listRowsMax", "Groups, queues or transactions per page", "400"),
      constant(admin, "listMeasureMs", "Time that a list spends on lag or depth", "the remaining figures are null"),
      constant(admin, "jobsPerRequestMax", "Jobs per peek, take or ack", "400"),
      constant(admin, "takeWaitMsMax", "Time that a take waits for a job", "400"),
      constant(admin, "redriveJobsMax", "Dead letters per redrive", "the response has `more`"),
      constant(admin, "longRequestsMax", "Diffs, and likewise redrives, at a time per node", "429"),
      constant(admin, "longRequestMs", "Time for a diff or redrive", "504"),
      constant(admin, "runningReplaysMax", "Running replays per node", "429"),
      constant(admin, "runningReplaysPerUserMax", "Running replays per user and node", "429"),
      constant(admin, "replayMsMax", "Duration of a replay", "it fails"),
      constant(admin, "endedReplaysMax", "Ended replays that a node remembers", "the oldest of the user with most is forgotten"),
    ],
  },
];
