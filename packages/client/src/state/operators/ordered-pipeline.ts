// `orderedPipeline`: a pipeline without state that reads all its partitions in the order of their times.

import { invalidConfig } from "../../base/errors/state-errors.ts";
import type { Varve } from "../../facade/varve.ts";
import type { Pipeline } from "../../log/transaction/options.ts";
import type { RecordOf, TopicRefs } from "../../log/typed/inference.ts";
import type { TypedPipelineTransaction } from "../../log/typed/transactions.ts";
import type { Operator } from "../tasks/operator.ts";
import { type StatefulOptions, startOperator } from "./options.ts";

const stateNames = ["directory", "groupBy", "repartition", "checkKeys"] as const;

export interface OrderedPipelineOptions<T> extends Omit<StatefulOptions<RecordOf<T>>, (typeof stateNames)[number]> {
  /** The input topics. Their partition counts may differ and grow. */
  readonly topics: T;
}

/**
 * Starts a pipeline like `varve.pipeline`, but handles the records of all partitions in time order. Use
 * it if the output feeds time windows: a plain pipeline reads a backlog one partition at a time, which
 * makes most of its output late. One instance does the work, and the others stand by. See
 * docs/state.md.
 * @throws {ClusterError} INVALID_CONFIG
 */
export function orderedPipeline<const T extends TopicRefs>(
  varve: Varve,
  options: OrderedPipelineOptions<T>,
  handler: (record: RecordOf<T>, tx: TypedPipelineTransaction) => unknown,
): Pipeline {
  return startOperator(varve, "orderedPipeline", options, ["topics"], handler, () => {
    const unknown = stateNames.find((name) => (options as StatefulOptions<never>)[name] !== undefined);
    if (unknown !== undefined) throw invalidConfig(`orderedPipeline has no option "${unknown}"`);
    const topics: TopicRefs = options.topics;
    return { signature: "ordered", streams: [topics].flat(), onMerged: handler as Operator["onMerged"] };
  });
}
