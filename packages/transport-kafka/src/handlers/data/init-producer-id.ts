// InitProducerId for idempotent producers. As in Kafka, each call allocates a new id.

import type { Handler } from "../../handler.ts";
import { InitProducerId } from "../../schemas/index.ts";
import { attempt, errorNumber } from "../values.ts";

export const initProducerId: Handler<typeof InitProducerId> = {
  schema: InitProducerId,
  // Version 6 is not stable in Kafka.
  versions: { min: 0, max: 5 },
  async handle({ transactionalId }, { api, signal }) {
    if (transactionalId) return { errorCode: errorNumber("UNSUPPORTED_VERSION"), producerEpoch: -1 };
    const identity = await attempt(() => api.initProducerId(signal));
    if (identity.kind === "ok") return identity.value;
    const { code } = identity.failure;
    // COORDINATOR_LOAD_IN_PROGRESS is the one error of this API that every client retries.
    return { errorCode: errorNumber(code === "CLUSTER_AUTHORIZATION_FAILED" ? code : "COORDINATOR_LOAD_IN_PROGRESS"), producerEpoch: -1 };
  },
};
