// InitProducerId. An idempotent producer gets a new id from any broker. A transactional one gets its
// next epoch from its coordinator, which fences its predecessors.

import type { Handler, RequestContext } from "../../handler.ts";
import { InitProducerId } from "../../schemas/index.ts";
import type { Response } from "../../wire/schema.ts";
import { attempt, errorNumber } from "../values.ts";
import { transactionError } from "./errors.ts";

const errorVersions = { producerFenced: 4, abortable: 5 };

export const initProducerId: Handler<typeof InitProducerId> = {
  schema: InitProducerId,
  // Version 6 is not stable in Kafka.
  versions: { min: 0, max: 5 },
  async handle({ transactionalId, transactionTimeoutMs, producerId, producerEpoch }, context) {
    if (!transactionalId) return initIdempotent(context);
    if (producerId < 0 !== producerEpoch < 0) return { errorCode: errorNumber("INVALID_REQUEST"), producerEpoch: -1 };
    const request = {
      transactionalId,
      timeoutMs: transactionTimeoutMs,
      current: producerId < 0 ? undefined : { producerId, producerEpoch },
    };
    const identity = await attempt(() => context.transactions.initTransactions(request, context.signal));
    if (identity.kind === "ok") return identity.value;
    return { errorCode: transactionError(identity, context.version, errorVersions), producerEpoch: -1 };
  },
};

async function initIdempotent({ api, signal }: RequestContext): Promise<Response<typeof InitProducerId>> {
  const identity = await attempt(() => api.initProducerId(signal));
  if (identity.kind === "ok") return identity.value;
  const { code } = identity.failure;
  // COORDINATOR_LOAD_IN_PROGRESS is the one error of this API that every client retries.
  return {
    errorCode: errorNumber(code === "CLUSTER_AUTHORIZATION_FAILED" ? code : "COORDINATOR_LOAD_IN_PROGRESS"),
    producerEpoch: -1,
  };
}
