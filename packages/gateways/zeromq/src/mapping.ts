// Messages as records, and back. This is a stored format: docs/formats/messages.md.

import type { BusMessage, OutgoingMessage } from "@varve/gateway";
import { bytesOfSubject, protocolHeaderPrefix, protocols, separatorOfTopic, subjectOfBytes } from "@varve/model";
import { encodeMessage } from "./codec.ts";

/**
 * The record header that stores a middle frame of a message. There is one for each frame between the first and the
 * last.
 */
const frameHeader = `${protocolHeaderPrefix}zeromq.frame`;
const empty = new Uint8Array(0);

export function outgoingOf(frames: readonly Uint8Array[]): OutgoingMessage {
  return {
    subject: frames.length > 1 ? subjectOfBytes(frames[0]!) : undefined,
    payload: frames.at(-1)!,
    headers: frames.length > 2 ? frames.slice(1, -1).map((frame) => [frameHeader, frame] as const) : undefined,
  };
}

export function encodeRecord(message: BusMessage): Uint8Array {
  return encodeMessage(framesOf(message));
}

export function framesOf({ record, subject }: BusMessage): Uint8Array[] {
  const frames: Uint8Array[] = [];
  if (record.key !== null) {
    // The subject may be only the start of a long key.
    const isTranslated = separatorOfTopic(record.topic) !== protocols.zeromq.separator;
    frames.push(isTranslated ? bytesOfSubject(subject) : record.key);
    for (const { key, value } of record.headers) if (key === frameHeader) frames.push(value ?? empty);
  }
  frames.push(record.value ?? empty);
  return frames;
}
