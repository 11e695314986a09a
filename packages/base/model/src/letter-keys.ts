// The keys by which a broker indexes dead letters, and by which a client asks for them.

import { parseFlowNode } from "./flow-node.ts";
import { deadLetterHeaderPrefix, queueHeaders } from "./queues.ts";
import { decodeUtf8 } from "./text.ts";

type Headers = readonly { readonly key: string; readonly value: Uint8Array | null }[];

/** The most keys that one `locateDeadLetters` request may have. */
export const letterKeysMax = 16;
const originHeaders = ["topic", "partition", "offset"].map((field) => deadLetterHeaderPrefix + field);
/** The headers that {@link letterKeysOf} reads. */
export const letterKeyHeaders: string[] = [
  ...originHeaders,
  queueHeaders.jobId,
  queueHeaders.flow,
  queueHeaders.origin,
];

/** The key of the dead letter that was made from the record at this position. */
export function originKey(origin: { topic: string; partition: number; offset: number }): string {
  return `${origin.topic} ${origin.partition} ${origin.offset}`;
}

/** The key that the dead letters of one flow share: the position of its root. Undefined outside a flow. */
export function flowKeyOf(headers: Headers): string | undefined {
  const node = parseFlowNode(textOf(headers.findLast(({ key }) => key === queueHeaders.flow)));
  const [topicId, partition, offset] = textOf(headers.findLast(({ key }) => key === queueHeaders.origin)).split(" ");
  return node && offset && `${topicId} ${partition} ${Number(offset) - node.index}`;
}

/** A letter's {@link originKey}, job id and flow key, as far as it has them. */
export function letterKeysOf(headers: Headers): string[] {
  const [topic, partition, offset] = originHeaders.map((name) => textOf(headers.find(({ key }) => key === name)));
  const origin = topic && originKey({ topic, partition: Number(partition), offset: Number(offset) });
  const jobId = textOf(headers.findLast(({ key }) => key === queueHeaders.jobId));
  return [origin, jobId, flowKeyOf(headers)].filter((key): key is string => Boolean(key));
}

function textOf(header: Headers[number] | undefined): string {
  return header?.value ? decodeUtf8(header.value) : "";
}
