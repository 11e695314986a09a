// Heartbeat: renews a classic member's session and tells it when to rejoin.

import type { Handler } from "../../handler.ts";
import { Heartbeat } from "../../schemas/index.ts";
import { attempt } from "../values.ts";
import { errorCodeOf, failedWith } from "./errors.ts";
import { senderOf } from "./fields.ts";

export const heartbeat: Handler<typeof Heartbeat> = {
  schema: Heartbeat,
  async handle(request, { groups }) {
    const outcome = await attempt(() => groups.classicHeartbeat(senderOf(request)));
    // As in Kafka, members carry on while their coordinator loads.
    return { errorCode: failedWith(outcome, "COORDINATOR_LOAD_IN_PROGRESS") ? 0 : errorCodeOf(outcome) };
  },
};
