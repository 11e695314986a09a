// Startup of a voter with a blank disk. Either the cluster is new or the node lost its term, vote
// and log, so it queries its peers before taking part in Raft. Safety arguments:
// docs/decisions/0011-raft.md.

import type { NodeId } from "@varve/model";
import { type Configuration, membersOf } from "./configuration.ts";
import type { LogEnd } from "./entry.ts";
import type { Message, MessageOf } from "./message.ts";
import { majority } from "./quorum.ts";
import type { Inquiry, RaftState } from "./state.ts";

/**
 * The upper bound on the random first id of the requests with which a node that has an empty disk asks for its
 * peers' Raft state. The id is random so that responses to an earlier incarnation do not match.
 */
const contextBound = 2 ** 31;
/**
 * After how many election timeouts a node without state asks its peers again, since members and leader may have
 * changed.
 */
const roundTimeoutsMax = 3;

/**
 * Creates the state with which a node that has a blank disk queries its peers. No request is sent until a tick or
 * a peer's connection triggers it.
 */
export function newInquiry(random: (bound: number) => number, hasLost: boolean): Inquiry {
  return {
    context: random(contextBound),
    responses: new Map(),
    activeSenders: new Set(),
    elapsedTicks: 0,
    roundTicks: 0,
    hasLost,
  };
}

/**
 * Whether this node has lost Raft state that it has not recovered. A node with an empty disk that an established
 * quorum contacts counts too: it has either lost its state, or is being added.
 */
function hasLost({ lostEnd, inquiry }: RaftState): boolean {
  return lostEnd !== undefined || inquiry?.hasLost === true || (inquiry?.activeSenders.size ?? 0) > 0;
}

/** Whether this node, or a peer that has responded to its query, has lost Raft state and not recovered it. */
export function knowsOfLoss(state: RaftState): boolean {
  return hasLost(state) || [...(state.inquiry?.responses.values() ?? [])].some((response) => response.hasLost);
}

/**
 * Discards the peers' responses to a node with a blank disk, and queries them again. Also needed when a peer
 * restarts: reported terms must postdate its last message, or they could miss a leader that has since lost its
 * disk.
 */
export function restartInquiry(state: RaftState, inquiry: Inquiry): void {
  inquiry.context += 1;
  inquiry.responses.clear();
  queryAll(state, inquiry);
}

export function tickInquiry(state: RaftState, inquiry: Inquiry): void {
  inquiry.elapsedTicks += 1;
  inquiry.roundTicks += 1;
  if (inquiry.elapsedTicks < state.options.heartbeatTicks) return;
  // All peers responded, but there is no leader yet.
  if (peersToQuery(state, inquiry).every((node) => inquiry.responses.has(node))) restartInquiry(state, inquiry);
  // A silent peer may have been removed by now. Refresh the responses, keeping the old ones
  // meanwhile.
  else if (inquiry.roundTicks >= roundTimeoutsMax * state.options.electionTicks) queryAll(state, inquiry);
  else queryPending(state, inquiry);
}

/**
 * Tells a node with a blank disk this node's Raft state. It responds in any role, even while it queries its own
 * peers, and to any sender, which may be a member this node does not know yet.
 */
export function onStateRequest(state: RaftState, { from, context }: MessageOf<"state-request">): void {
  const { log } = state;
  const { lastIndex, lastTerm, configuration, configurationIndex, commitIndex } = log;
  const isLeader = state.role.kind === "leader";
  const before = configurationIndex > commitIndex ? [log.configurationAt(configurationIndex - 1)] : [];
  const configurations = [configuration, ...before];
  state.send(from, {
    kind: "state-response",
    context,
    lastIndex,
    lastTerm,
    isLeader,
    hasLost: hasLost(state),
    configurations,
  });
}

/**
 * On a node with a blank disk, notes the sender of a message that proves a quorum exists: a leader, or a candidate
 * with entries. The message itself is dropped until the node has queried its peers.
 */
export function recordActiveSender({ activeSenders }: Inquiry, message: Message): void {
  const { kind, from } = message;
  const isLeader = kind === "append" || kind === "heartbeat" || kind === "snapshot";
  if (isLeader || ((kind === "pre-vote-request" || kind === "vote-request") && message.lastIndex > 0))
    activeSenders.add(from);
}

export function onStateResponse(state: RaftState, inquiry: Inquiry, message: MessageOf<"state-response">): void {
  if (message.context !== inquiry.context || !peersToQuery(state, inquiry).includes(message.from)) return;
  const { responses } = inquiry;
  responses.set(message.from, message);
  const term = Math.max(...[...responses.values()].map((response) => response.term));
  const leader = [...responses.values()].find((response) => response.isLeader && response.term === term);
  if (leader !== undefined) {
    if (!hasEnoughResponses(state, responses, leader.configurations)) return queryPending(state, inquiry);
    return finishInquiry(state, term, { index: leader.lastIndex, term: leader.lastTerm });
  }
  const first = othersIn(state, [state.log.configuration]).map((node) => responses.get(node));
  const isNew =
    !inquiry.hasLost &&
    inquiry.activeSenders.size === 0 &&
    state.isVoter &&
    first.every((response) => response?.lastIndex === 0 && !response.hasLost);
  // No node ever had an entry, so this one cannot have acknowledged any.
  if (isNew) finishInquiry(state, term, undefined);
}

/**
 * Whether a node with a blank disk has heard from enough peers to rejoin. A member needs responses from all
 * members the leader lists, since it may have voted for any of them. A non-member needs only a majority, to prove
 * that the leader is not stale.
 */
function hasEnoughResponses(
  state: RaftState,
  responses: Inquiry["responses"],
  configurations: readonly Configuration[],
): boolean {
  const isMember = configurations.some((one) => membersOf(one).includes(state.id));
  if (isMember) return othersIn(state, configurations).every((node) => responses.has(node));
  return configurations.every(
    ({ voters }) => voters.filter((voter) => responses.has(voter)).length >= majority(voters.length),
  );
}

/**
 * Ends the startup of a node with a blank disk, which rejoins as a follower. The node may already have voted in
 * `term`, so it uses up that vote; it may have acknowledged entries up to `lostEnd`.
 */
function finishInquiry(state: RaftState, term: number, lostEnd: LogEnd | undefined): void {
  state.inquiry = undefined;
  state.becomeFollower(term, undefined);
  if (term > 0) state.vote = state.id;
  state.lostEnd = lostEnd;
}

function queryAll(state: RaftState, inquiry: Inquiry): void {
  inquiry.roundTicks = 0;
  query(state, inquiry, peersToQuery(state, inquiry));
}

function queryPending(state: RaftState, inquiry: Inquiry): void {
  const pending = peersToQuery(state, inquiry).filter((node) => !inquiry.responses.has(node));
  query(state, inquiry, pending);
}

function query(state: RaftState, inquiry: Inquiry, nodes: readonly NodeId[]): void {
  inquiry.elapsedTicks = 0;
  for (const node of nodes) state.send(node, { kind: "state-request", context: inquiry.context });
}

/**
 * The nodes that a node with a blank disk must query: the members of the local and the reported configurations,
 * and any node whose messages have shown that a quorum exists.
 */
function peersToQuery(state: RaftState, { responses, activeSenders }: Inquiry): readonly NodeId[] {
  const known = othersIn(state, [
    state.log.configuration,
    ...[...responses.values()].flatMap(({ configurations }) => configurations),
  ]);
  return [...new Set([...known, ...activeSenders])];
}

function othersIn({ id }: RaftState, configurations: readonly Configuration[]): readonly NodeId[] {
  return [...new Set(configurations.flatMap(membersOf))].filter((node) => node !== id);
}
