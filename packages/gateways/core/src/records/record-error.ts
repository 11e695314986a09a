// The error for one bad record, which rejects its whole request.

import { ClusterError, type ErrorCode } from "@varve/model";

export class RecordError extends ClusterError {
  override readonly name = "RecordError";
  /** The record's position in the request, from 0. */
  readonly index: number;

  constructor(code: ErrorCode, index: number, problem: string) {
    super(code, `record ${index + 1}: ${problem}; no record was stored`);
    this.index = index;
  }

  override get help(): string {
    return this.code === "INVALID_RECORD" ? "Correct the record and send the whole request again." : super.help;
  }
}
