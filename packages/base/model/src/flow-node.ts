// The header that places a job in its flow. A flow is a tree of jobs at consecutive offsets of one batch,
// with each parent before its children.

export const flowJobsMax = 1_000;

/**
 * What a parent job does when one of its child jobs does not succeed. With "wait" it waits for a dead-lettered
 * child to be redriven, and fails on any other ending.
 */
export const childFailureRules = ["wait", "fail", "continue"] as const;
export type ChildFailureRule = (typeof childFailureRules)[number];

/** A job's place in its flow, which is a tree of dependent jobs. Jobs are indexed from the root, which has 0. */
export interface FlowNode {
  readonly index: number;
  /** The number of jobs in the whole flow. */
  readonly size: number;
  /** The index of the job's parent in its flow. Undefined for the root. */
  readonly parent: number | undefined;
  readonly onChildFailure: ChildFailureRule;
  readonly children: readonly number[];
}

const syntax = /^(\d{1,3})\/(\d{1,4});(\d{0,3});(\w+);([\d,]*)$/;
/** The most characters in a job's flow header. It is enough for a parent of all other jobs in the largest flow. */
export const flowNodeLengthMax: number = 32 + 4 * flowJobsMax;

/** Formats a job's place in its flow as a header value, such as `1/4;0;wait;2,3`. */
export function printFlowNode({ index, size, parent, onChildFailure, children }: FlowNode): string {
  return `${index}/${size};${parent ?? ""};${onChildFailure};${children}`;
}

/**
 * Parses the header that gives a job's place in its flow. Undefined if the text is malformed, or could form a
 * cycle.
 */
export function parseFlowNode(text: string): FlowNode | undefined {
  const fields = text.length > flowNodeLengthMax ? null : syntax.exec(text);
  if (fields === null) return undefined;
  const [index, size] = [Number(fields[1]), Number(fields[2])];
  const parent = fields[3] === "" ? undefined : Number(fields[3]);
  const onChildFailure = childFailureRules.find((rule) => rule === fields[4]);
  const children = fields[5] === "" ? [] : fields[5]!.split(",").map(Number);
  const isValid =
    index < size &&
    size <= flowJobsMax &&
    (parent === undefined ? index === 0 : parent < index) &&
    children.every((child) => child > index && child < size);
  return isValid && onChildFailure !== undefined ? { index, size, parent, onChildFailure, children } : undefined;
}
