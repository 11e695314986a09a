// Warns the operator when a controller is stuck: it waits to be added, or has no leader while its
// state is lost or unknown.

import { type Message, membersOf, type Raft } from "@varve/raft";
import type { Logger } from "@varve/runtime";
import type { Peers } from "./peers.ts";

/** How many Raft ticks without a leader pass before each warning: twenty election timeouts. */
const leaderlessTicks = 200;

const metadataLostWarning =
  "No controller is active, and some have lost metadata. Start all controllers, so that one with a complete log can be elected. " +
  "If all are running and this warning repeats, no majority has a complete log: delete nothing, stop all nodes, and restore the whole data directory " +
  "of each from backups taken at the same time. Corrupt stores are kept in controller/damaged-<n>. " +
  "If this is a new controller, it only needs `varve controller add`";
const awaitingPeersWarning =
  "This controller has no metadata yet and is waiting for all other controllers to confirm whether the cluster is new";
/**
 * The warning of a controller that waits to be added. An added member that lost its disk, and has only the
 * bootstrap settings, logs it too.
 */
const nonMemberWarning =
  "This controller is not a known quorum member: unless it is a member that lost its metadata, it waits until it is added";
const spareNotice =
  "This node is not in the controller quorum, so it serves as a broker only. Add it to the quorum, or set roles=broker";

export class StallReporter {
  private readonly raft: Raft;
  private readonly peers: Peers;
  private readonly logger: Logger;
  private readonly isSpare: boolean;
  private ticks = 0;
  /** Whether a leader has listed the members without this node, whatever the settings say. */
  private isUnlisted = false;

  constructor(raft: Raft, peers: Peers, logger: Logger, isSpare: boolean) {
    this.raft = raft;
    this.peers = peers;
    this.logger = logger;
    this.isSpare = isSpare;
  }

  /** Logs that this node is no quorum member, if so. Call before the first tick. */
  start(): void {
    if (this.isNonMember && this.isSpare) this.logger.info(spareNotice, { add: this.addCommand });
    else if (this.isNonMember) this.warn();
  }

  observe(message: Message): void {
    if (message.kind !== "state-response" || !message.isLeader) return;
    const wasNonMember = this.isNonMember;
    this.isUnlisted = !message.configurations.some((one) => membersOf(one).includes(this.raft.id));
    if (this.isNonMember && !wasNonMember) this.warn();
  }

  tick(): void {
    const { status, knowsOfLoss, isInquiring } = this.raft;
    const hasLeader = status.kind !== "follower" || status.leader !== undefined;
    this.ticks = hasLeader || !(knowsOfLoss || isInquiring || this.isNonMember) ? 0 : this.ticks + 1;
    if (this.ticks < leaderlessTicks) return;
    this.ticks = 0;
    this.warn();
  }

  /**
   * Whether this node is in no known configuration, so that even a healthy leader will not contact
   * it.
   */
  get isNonMember(): boolean {
    const { configurations, id, log } = this.raft;
    return (this.isUnlisted && log.lastIndex === 0) || !configurations.some((one) => membersOf(one).includes(id));
  }

  private get addCommand(): string {
    return `varve controller add ${this.raft.id}@HOST:PORT`;
  }

  private warn(): void {
    const { knowsOfLoss, term } = this.raft;
    if (this.isNonMember && this.isSpare) return;
    if (this.isNonMember) return this.logger.warn(nonMemberWarning, { add: this.addCommand });
    // Only a warning: the peers may just be starting.
    const unreachable = this.peers.describeUnreachable();
    this.logger.warn(knowsOfLoss ? metadataLostWarning : awaitingPeersWarning, { term, unreachable });
  }
}
