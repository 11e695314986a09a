// Startup of a voter with a blank disk. Either the cluster is new or the node lost its term, vote
// and log, so it queries its peers before taking part in Raft. Safety arguments:
// docs/decisions/0011-raft.md and 0014-members-of-the-quorum.md.

import type { NodeId } from "@varve/model";
import { type Configuration, membersOf } from "./configuration.ts";
import type { LogEnd } from "./entry.ts";
import type { Message, MessageOf } from "./message.ts";
import { majority } from "./quorum.ts";
import type { Inquiry, RaftState } from "./state.ts";

/** Request ids start at random below this, so responses to an earlier incarnation do not match. */
const contextBound = 2 ** 31;
/** Election timeouts after which responses are refreshed: members and leader may have changed. */
const roundTimeoutsMax = 3;

/** No request is sent until a tick or a peer's connection triggers it. */
export function newInquiry(random: (bound: number) => number, hasLost: boolean): Inquiry {
  return { context: random(contextBound), answers: new Map(), speakers: new Set(), elapsedTicks: 0, roundTicks: 0, hasLost };
}

/**
 * Whether this node has unrecovered state. A blank node contacted by an established quorum either
 * has, or is being added.
 */
function hasLost({ lostEnd, inquiry }: RaftState): boolean {
  return lostEnd !== undefined || inquiry?.hasLost === true || (inquiry?.speakers.size ?? 0) > 0;
}

/** Whether this node or any responding peer has unrecovered state. */
export function knowsOfLoss(state: RaftState): boolean {
  return hasLost(state) || [...(state.inquiry?.answers.values() ?? [])].some((answer) => answer.hasLost);
}

/**
 * Discards all responses and queries again. Also needed when a peer restarts: reported terms must
 * postdate its last message, or they could miss a leader that has since lost its disk.
 */
export function askAnew(state: RaftState, inquiry: Inquiry): void {
  inquiry.context += 1;
  inquiry.answers.clear();
  askEverybody(state, inquiry);
}

export function tickInquiry(state: RaftState, inquiry: Inquiry): void {
  inquiry.elapsedTicks += 1;
  inquiry.roundTicks += 1;
  if (inquiry.elapsedTicks < state.options.heartbeatTicks) return;
  // All peers responded, but there is no leader yet.
  if (askedBy(state, inquiry).every((node) => inquiry.answers.has(node))) askAnew(state, inquiry);
  // A silent peer may have been removed by now. Refresh the responses, keeping the old ones
  // meanwhile.
  else if (inquiry.roundTicks >= roundTimeoutsMax * state.options.electionTicks) askEverybody(state, inquiry);
  else askUnanswered(state, inquiry);
}

/**
 * Responds in any role, even during an inquiry, and to any sender: it may be a member this node
 * does not know yet.
 */
export function onStateRequest(state: RaftState, { from, context }: MessageOf<"state-request">): void {
  const { log } = state;
  const { lastIndex, lastTerm, configuration, configurationIndex, commitIndex } = log;
  const isLeader = state.role.kind === "leader";
  const before = configurationIndex > commitIndex ? [log.configurationAt(configurationIndex - 1)] : [];
  const configurations = [configuration, ...before];
  state.send(from, { kind: "state-response", context, lastIndex, lastTerm, isLeader, hasLost: hasLost(state), configurations });
}

/**
 * Other messages are dropped during an inquiry, but a leader or a candidate with entries proves
 * that a quorum exists.
 */
export function noteSpeaker({ speakers }: Inquiry, message: Message): void {
  const { kind, from } = message;
  const isLeader = kind === "append" || kind === "heartbeat" || kind === "snapshot";
  if (isLeader || ((kind === "pre-vote-request" || kind === "vote-request") && message.lastIndex > 0)) speakers.add(from);
}

export function onStateResponse(state: RaftState, inquiry: Inquiry, message: MessageOf<"state-response">): void {
  if (message.context !== inquiry.context || !askedBy(state, inquiry).includes(message.from)) return;
  const { answers } = inquiry;
  answers.set(message.from, message);
  const term = Math.max(...[...answers.values()].map((answer) => answer.term));
  const leader = [...answers.values()].find((answer) => answer.isLeader && answer.term === term);
  if (leader !== undefined) {
    if (!isEnough(state, answers, leader.configurations)) return askUnanswered(state, inquiry);
    return settle(state, term, { index: leader.lastIndex, term: leader.lastTerm });
  }
  const first = othersIn(state, [state.log.configuration]).map((node) => answers.get(node));
  const isNew =
    !inquiry.hasLost && inquiry.speakers.size === 0 && state.isVoter && first.every((answer) => answer?.lastIndex === 0 && !answer.hasLost);
  // No node ever had an entry, so this one cannot have acknowledged any.
  if (isNew) settle(state, term, undefined);
}

/**
 * A member needs responses from all members the leader lists, since it may have voted for any of
 * them. A non-member needs only a majority, to prove that the leader is not stale.
 */
function isEnough(state: RaftState, answers: Inquiry["answers"], configurations: readonly Configuration[]): boolean {
  const isMember = configurations.some((one) => membersOf(one).includes(state.id));
  if (isMember) return othersIn(state, configurations).every((node) => answers.has(node));
  return configurations.every(({ voters }) => voters.filter((voter) => answers.has(voter)).length >= majority(voters.length));
}

/**
 * Rejoins as a follower. The node may already have voted in `term`, so it uses up that vote; it may
 * have acknowledged entries up to `lostEnd`.
 */
function settle(state: RaftState, term: number, lostEnd: LogEnd | undefined): void {
  state.inquiry = undefined;
  state.becomeFollower(term, undefined);
  if (term > 0) state.vote = state.id;
  state.lostEnd = lostEnd;
}

function askEverybody(state: RaftState, inquiry: Inquiry): void {
  inquiry.roundTicks = 0;
  ask(state, inquiry, askedBy(state, inquiry));
}

function askUnanswered(state: RaftState, inquiry: Inquiry): void {
  const unanswered = askedBy(state, inquiry).filter((node) => !inquiry.answers.has(node));
  ask(state, inquiry, unanswered);
}

function ask(state: RaftState, inquiry: Inquiry, nodes: readonly NodeId[]): void {
  inquiry.elapsedTicks = 0;
  for (const node of nodes) state.send(node, { kind: "state-request", context: inquiry.context });
}

/** Members of the local and the reported configurations, plus active senders. */
function askedBy(state: RaftState, { answers, speakers }: Inquiry): readonly NodeId[] {
  const known = othersIn(state, [state.log.configuration, ...[...answers.values()].flatMap(({ configurations }) => configurations)]);
  return [...new Set([...known, ...speakers])];
}

function othersIn({ id }: RaftState, configurations: readonly Configuration[]): readonly NodeId[] {
  return [...new Set(configurations.flatMap(membersOf))].filter((node) => node !== id);
}
