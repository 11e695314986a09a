// A request in the decision loop. It holds the result between decision and commit; the caller may
// abort at any time.

import { type MetadataImage, type MetadataRecord, recordProblem } from "@varve/metadata";
import { ClusterError } from "@varve/model";
import type { Decision } from "./decide/decision.ts";

/** A request with its response type erased. */
export interface Submission {
  /** The caller aborted. The request is skipped unless already decided. */
  readonly isAbandoned: boolean;
  /**
   * Keeps the response or error for `respond`.
   * @returns the records to write; none on failure.
   */
  decide(image: MetadataImage): Decision<unknown>["records"];
  /** Settles the request with the decided result. */
  respond(): void;
  /** Rejects the request, whatever was decided. */
  fail(error: ClusterError): void;
}

/** @returns the submission and its response, which rejects with the signal's reason on abort. */
export function submission<Response>(
  decide: (image: MetadataImage) => Decision<Response>,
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
      decide(image) {
        try {
          const { records, response } = decide(image);
          validateRecords(records);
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

/** An invalid record would crash every node that replays the log, so fail the request instead. */
function validateRecords(records: readonly MetadataRecord[]): void {
  for (const record of records) {
    const problem = recordProblem(record);
    if (problem === undefined) continue;
    throw new ClusterError(
      "UNKNOWN_SERVER_ERROR",
      `the controller produced an invalid ${record.kind} record: ${problem}`,
    );
  }
}
