// A member of a classic group: its stored fields, its session and its waiting JoinGroup or SyncGroup request.

import type { GroupProtocol, JoinedGroup, JoinGroupRequest, SyncGroupResponse } from "@varve/api";
import { storableClientId } from "../decide/validate.ts";
import type { StoredClassicMember } from "../records/record.ts";

export const noBytes: Uint8Array = new Uint8Array(0);

/** Estimated memory for the objects of a member, and of each of its protocols. */
const overheadBytes = 256;

export interface ClassicMember extends Omit<StoredClassicMember, "subscription" | "protocolNames" | "assignment"> {
  readonly protocols: readonly GroupProtocol[];
  /** The member's encoded assignment from the last completed rebalance. */
  assignment: Uint8Array;
  /** The monotonic time of the member's last request. The session does not expire while a request is waiting. */
  lastSeenMs: number;
  /** Whether the member has yet to ask for the assignment of this generation. */
  owesSync: boolean;
  join?: PromiseWithResolvers<JoinedGroup> | undefined;
  sync?: PromiseWithResolvers<SyncGroupResponse> | undefined;
}

/**
 * Builds a classic member from its JoinGroup request.
 * @param previous the same member before it rejoined, or the static member that it replaces.
 */
export function joiningMember(
  memberId: string,
  request: JoinGroupRequest,
  previous: ClassicMember | undefined,
  nowMs: number,
): ClassicMember {
  return {
    memberId,
    instanceId: previous?.instanceId ?? request.instanceId,
    clientId: storableClientId(request.clientId),
    clientHost: request.clientHost,
    sessionTimeoutMs: request.sessionTimeoutMs,
    rebalanceTimeoutMs: request.rebalanceTimeoutMs,
    protocols: request.protocols.map(({ name, metadata }) => ({ name, metadata: new Uint8Array(metadata) })),
    assignment: previous?.assignment ?? noBytes,
    lastSeenMs: nowMs,
    owesSync: previous?.owesSync ?? false,
  };
}

/**
 * Builds a classic member from its stored form. Only the selected protocol's metadata is stored, and it stands in
 * for the rest until the member rejoins.
 */
export function loadedMember(
  { subscription, protocolNames, ...stored }: StoredClassicMember,
  nowMs: number,
): ClassicMember {
  return {
    ...stored,
    protocols: protocolNames.map((name) => ({ name, metadata: subscription })),
    lastSeenMs: nowMs,
    owesSync: false,
  };
}

export function storedMember(member: ClassicMember, protocolName: string): StoredClassicMember {
  const { protocols, lastSeenMs, owesSync, join, sync, ...stored } = member;
  return {
    ...stored,
    subscription: metadataOf(member, protocolName),
    protocolNames: protocols.map(({ name }) => name),
  };
}

export function metadataOf({ protocols }: ClassicMember, protocolName: string): Uint8Array {
  return protocols.find(({ name }) => name === protocolName)?.metadata ?? noBytes;
}

/**
 * Returns an upper bound on the bytes that a member takes in memory and in the group's record, without its
 * assignment.
 */
export function sizeOf({ memberId, instanceId = "", clientId, clientHost, protocols }: ClassicMember): number {
  const texts = [memberId, instanceId, clientId, clientHost, ...protocols.map(({ name }) => name)];
  const textBytes = texts.reduce((sum, text) => sum + 3 * text.length, 0);
  const blobs = [...new Set(protocols.map(({ metadata }) => metadata))];
  return blobs.reduce((sum, blob) => sum + overheadBytes + blob.length, overheadBytes + textBytes);
}

export function sessionDeadlineMs({ join, sync, lastSeenMs, sessionTimeoutMs }: ClassicMember): number {
  return join === undefined && sync === undefined ? lastSeenMs + sessionTimeoutMs : Number.POSITIVE_INFINITY;
}

export function rejectParked(member: ClassicMember, error: unknown): void {
  member.join?.reject(error);
  member.sync?.reject(error);
  member.join = undefined;
  member.sync = undefined;
}
