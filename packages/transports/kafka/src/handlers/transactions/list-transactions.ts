// ListTransactions (KIP-664): the transactional ids that this broker coordinates. Clients ask every broker.

import type { Handler } from "../../handler.ts";
import { ListTransactions } from "../../schemas/index.ts";
import { distinctInSteps } from "../../steps.ts";
import { errorCodeOf } from "../groups/errors.ts";
import { attempt } from "../values.ts";

/** Kafka's transaction states. Varve never reports the last two. */
const knownStates: ReadonlySet<string> = new Set([
  "Empty",
  "Ongoing",
  "PrepareCommit",
  "PrepareAbort",
  "CompleteCommit",
  "CompleteAbort",
  "PrepareEpochFence",
  "Dead",
]);

export const listTransactions: Handler<typeof ListTransactions> = {
  schema: ListTransactions,
  // Version 2 only adds a filter by regular expression.
  versions: { min: 0, max: 1 },
  async handle({ stateFilters, producerIdFilters, durationFilter }, { transactions, clock }) {
    const outcome = await attempt(() => transactions.listLocalTransactions());
    if (outcome.kind === "failed")
      return { errorCode: errorCodeOf(outcome, { NOT_COORDINATOR: "COORDINATOR_LOAD_IN_PROGRESS" }) };
    const [states, producerIds] = [
      await distinctInSteps(clock, stateFilters),
      await distinctInSteps(clock, producerIdFilters),
    ];
    const nowMs = clock.wallMs();
    return {
      unknownStateFilters: [...states].filter((state) => !knownStates.has(state)),
      transactionStates: outcome.value
        .filter(({ state }) => states.size === 0 || states.has(state))
        .filter(({ producerId }) => producerIds.size === 0 || producerIds.has(producerId))
        .filter(
          ({ startTimeMs }) =>
            durationFilter < 0 || (startTimeMs !== undefined && nowMs - startTimeMs > durationFilter),
        )
        .map(({ transactionalId, producerId, state }) => ({ transactionalId, producerId, transactionState: state })),
    };
  },
};
