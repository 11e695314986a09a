// A request in the decision loop. It holds the result between decision and commit; the caller may
// abort at any time.

import { type MetadataImage, type MetadataRecord, recordProblem } from "@varve/metadata";
import { ClusterError, type Steps } from "@varve/model";
import { type Decide, decideInSteps } from "./decide/decision.ts";

const recordsPerStep = 1_024;

/** A request that waits in the controller's decision loop, with its response type erased. */
export interface Submission {
  /** Whether the caller has aborted. The request is then skipped unless it is already decided. */
  readonly isAbandoned: boolean;
  /**
   * Decides the request, and keeps the response or error for `respond`.
   * @returns the records to write; none on failure.
   */
  decide(image: MetadataImage): Steps<readonly MetadataRecord[]>;
  /** Settles the request with the decided result. */
  respond(): void;
  /** Rejects the request, whatever was decided. */
  fail(error: ClusterError): void;
}

/**
 * Wraps an operation for the decision loop.
 * @returns the submission and its response, which rejects with the signal's reason on abort.
 */
export function submission<Response>(
  decide: Decide<Response>,
  signal: AbortSignal,
): { readonly submission: Submission; readonly response: Promise<Response> } {
  let settle: () => void = () => {};
  const { promise, resolve, reject } = Promise.withResolvers<Response>();
  const abandon = () => reject(signal.reason);
  signal.addEventListener("abort", abandon, { once: true });
  return {
    response: promise,
    submission: {
      get isAbandoned() {
        return signal.aborted;
      },
      *decide(image) {
        try {
          const { records, response } = yield* decideInSteps(decide, image);
          yield* validateRecords(records);
          settle = () => resolve(response);
          return records;
        } catch (error) {
          if (!(error instanceof ClusterError)) throw error;
          settle = () => reject(error);
          return [];
        }
      },
      respond() {
        signal.removeEventListener("abort", abandon);
        settle();
      },
      fail(error) {
        signal.removeEventListener("abort", abandon);
        reject(error);
      },
    },
  };
}

/** Fails the request if one of its records is invalid, since that would crash every node that replays the log. */
function* validateRecords(records: readonly MetadataRecord[]): Steps {
  for (const [at, record] of records.entries()) {
    if ((at + 1) % recordsPerStep === 0) yield;
    const problem = recordProblem(record);
    if (problem === undefined) continue;
    throw new ClusterError(
      "UNKNOWN_SERVER_ERROR",
      `the controller produced an invalid ${record.kind} record: ${problem}`,
    );
  }
}
