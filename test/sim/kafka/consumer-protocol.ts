// Version 0 of the subscription and assignment that consumers exchange, for the group's only topic.

import { groupTopic } from "./plan.ts";

/** The version, a topic count of 1, and the topic's name. */
const prefix = [0, 0, ...int32(1), 0, groupTopic.length, ...Buffer.from(groupTopic)];
const noUserData = int32(0);

export const subscription = Uint8Array.from([...prefix, ...noUserData]);

export function encodeAssignment(partitions: readonly number[]): Uint8Array {
  return Uint8Array.from([...prefix, ...[partitions.length, ...partitions].flatMap(int32), ...noUserData]);
}

/** A member that the leader left out gets no bytes. */
export function decodeAssignment(assignment: Uint8Array): readonly number[] {
  if (assignment.length === 0) return [];
  const array = Buffer.from(assignment.subarray(prefix.length));
  return Array.from({ length: array.readInt32BE(0) }, (_, at) => array.readInt32BE(4 + 4 * at));
}

function int32(value: number): readonly number[] {
  return [24, 16, 8, 0].map((shift) => (value >> shift) & 0xff);
}
