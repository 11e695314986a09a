// SyncGroup: distributes the leader's assignment to the members of a classic group.

import type { Handler } from "../../handler.ts";
import { SyncGroup } from "../../schemas/index.ts";
import { attempt } from "../values.ts";
import { errorCodeOf } from "./errors.ts";
import { senderOf } from "./fields.ts";

export const syncGroup: Handler<typeof SyncGroup> = {
  schema: SyncGroup,
  async handle(request, { groups, signal }) {
    const { protocolType, protocolName, assignments } = request;
    const sync = {
      ...senderOf(request),
      protocolType: protocolType ?? undefined,
      protocolName: protocolName ?? undefined,
      assignments,
    };
    const outcome = await attempt(() => groups.syncGroup(sync, signal));
    if (outcome.kind === "ok") return outcome.value;
    return {
      errorCode: errorCodeOf(outcome, {
        COORDINATOR_LOAD_IN_PROGRESS: "REBALANCE_IN_PROGRESS",
        MESSAGE_TOO_LARGE: "UNKNOWN_SERVER_ERROR",
      }),
    };
  },
};
