// An ack id is a job's receipt, with what any node needs to free its stream's credit and to keep its key's order.

export interface AckId {
  readonly receipt: string;
  /** The node and StreamingPull call that count the message as outstanding for flow control. */
  readonly holder?: Holder | undefined;
  /**
   * The message's position and its predecessor's. Set only for a message with an ordering key, in an ordered
   * subscription.
   */
  readonly place?: KeyPlace | undefined;
}

export interface Holder {
  readonly nodeId: number;
  readonly streamId: number;
}

export interface KeyPlace {
  readonly partition: number;
  readonly offset: number;
  /** The offset of the key's previous message, if both were delivered together. */
  readonly previous: number | undefined;
}

const receiptLayout = /^[\w-]{1,200}(?:\.|$)/;
const suffixLayout = /^(?:\.s(\d{1,10})-(\d{1,15}))?(?:\.k(\d{1,9})-(\d{1,15})(?:-(\d{1,15}))?)?$/;

/** The last parsed suffix of an ack id, cached because the unordered messages of a stream have the same one. */
let last: Omit<AckId, "receipt"> & { readonly suffix: string } = { suffix: "", holder: undefined, place: undefined };

/**
 * Encodes the part of an ack id that names the StreamingPull call which delivered the message. It follows the
 * receipt, and precedes `placeSuffix`.
 */
export function holderSuffix(holder: Holder | undefined): string {
  return holder === undefined ? "" : `.s${holder.nodeId}-${holder.streamId}`;
}

export function placeSuffix({ partition, offset, previous }: KeyPlace): string {
  return previous === undefined ? `.k${partition}-${offset}` : `.k${partition}-${offset}-${previous}`;
}

export function decodeAckId(text: string): AckId | undefined {
  if (!receiptLayout.test(text)) return undefined;
  const dotAt = text.indexOf(".");
  const end = dotAt < 0 ? text.length : dotAt;
  if (text.slice(end) !== last.suffix) {
    const decoded = decodeSuffix(text.slice(end));
    if (decoded === undefined) return undefined;
    last = decoded;
  }
  return { receipt: text.slice(0, end), holder: last.holder, place: last.place };
}

function decodeSuffix(text: string): typeof last | undefined {
  const [suffix, nodeId, streamId, partition, offset, previous] = suffixLayout.exec(text) ?? [];
  if (suffix === undefined) return undefined;
  return {
    suffix,
    holder: nodeId === undefined ? undefined : { nodeId: Number(nodeId), streamId: Number(streamId) },
    place:
      partition === undefined
        ? undefined
        : {
            partition: Number(partition),
            offset: Number(offset),
            previous: previous === undefined ? undefined : Number(previous),
          },
  };
}
