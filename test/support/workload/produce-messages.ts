// Decodes Produce messages straight from the .proto file, independently of Varve's own codec.

import { fileURLToPath } from "node:url";
import protobuf from "protobufjs";

const contract = protobuf.loadSync(fileURLToPath(new URL("../../../proto/varve/v1/data.proto", import.meta.url)));
const request = contract.lookupType("varve.v1.ProduceRequest");
const response = contract.lookupType("varve.v1.ProduceResponse");

export const produceMethod = "/varve.v1.Data/Produce";
/** The wire value of acks=all. */
export const acksAll = 0;

export interface RequestMessage {
  readonly correlation: number;
  readonly acks: number;
  readonly entries: readonly { readonly topicId: Uint8Array; readonly partition: number; readonly batch: Uint8Array }[];
}

export interface AckMessage {
  readonly correlation: number;
  readonly results: readonly { readonly errorCode: number }[];
}

export function decodeRequest(bytes: Uint8Array): RequestMessage {
  return request.decode(bytes) as unknown as RequestMessage;
}

export function decodeAcks(bytes: Uint8Array): readonly AckMessage[] {
  return (response.decode(bytes) as unknown as { readonly answers: readonly AckMessage[] }).answers;
}
