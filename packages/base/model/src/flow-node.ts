// The header that places a job in its flow. A flow is a tree of jobs at consecutive offsets of one batch,
// with each parent before its children.

export const flowJobsMax = 1_000;

/**
 * What a parent does when a child does not succeed. With "wait" it waits for a dead-lettered child to be redriven,
 * and fails on any other ending.
 */
export const childFailureRules = ["wait", "fail", "continue"] as const;
export type ChildFailureRule = (typeof childFailureRules)[number];

/** Indexes count from the root, which has 0. */
export interface FlowNode {
  readonly index: number;
  /** Jobs in the whole flow. */
  readonly size: number;
  /** Undefined for the root. */
  readonly parent: number | undefined;
  readonly onChildFailure: ChildFailureRule;
  readonly children: readonly number[];
}

const syntax = /^(\d{1,3})\/(\d{1,4});(\d{0,3});(\w+);([\d,]*)$/;
/** Fits a parent of all other jobs. */
export const flowNodeLengthMax: number = 32 + 4 * flowJobsMax;

/** As in `1/4;0;wait;2,3`. */
export function printFlowNode({ index, size, parent, onChildFailure, children }: FlowNode): string {
  return `${index}/${size};${parent ?? ""};${onChildFailure};${children}`;
}

/** Undefined if the text is malformed, or could form a cycle. */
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
