// Warns the operator when a controller is stuck: it waits to be added, or has no leader while its
// state is lost or unknown.

import { type Message, membersOf, type Raft } from "@varve/raft";
import type { Logger } from "@varve/runtime";

/** Leaderless ticks before each warning: twenty election timeouts. */
const leaderlessTicks = 200;

const lost =
  "No controller leads, and metadata is lost on some of them. Start all controllers: one that has everything leads, and gives it to the others. " +
  "Where all of them run and this comes again, no majority has everything: delete nothing, stop all nodes, and restore the whole data directory " +
  "of each from copies of one moment. What is left of damaged stores lies in controller/damaged-<n>. " +
  "If this is a new controller, it only needs `varve controller add`";
const waits =
  "This controller has no metadata yet and waits for an answer of every other one: only all of them together can tell whether the cluster is new";
/** Also logged by an added member that lost its disk and has only the bootstrap settings. */
const waitsToBeAdded =
  "This controller is none of those that it knows of: unless it was one and has lost its metadata, it waits until it is added";

export class Standstill {
  private readonly raft: Raft;
  private readonly logger: Logger;
  private ticks = 0;
  /** A leader has listed the members without this node, whatever the settings say. */
  private isUnlisted = false;

  constructor(raft: Raft, logger: Logger) {
    this.raft = raft;
    this.logger = logger;
  }

  /** To be called before the first tick. */
  begin(): void {
    if (this.isOutside) this.tell();
  }

  observe(message: Message): void {
    if (message.kind !== "state-response" || !message.isLeader) return;
    const wasOutside = this.isOutside;
    this.isUnlisted = !message.configurations.some((one) => membersOf(one).includes(this.raft.id));
    if (this.isOutside && !wasOutside) this.tell();
  }

  tick(): void {
    const { standing, knowsOfLoss, isAsking } = this.raft;
    const isLed = standing.kind !== "follower" || standing.leader !== undefined;
    this.ticks = isLed || !(knowsOfLoss || isAsking || this.isOutside) ? 0 : this.ticks + 1;
    if (this.ticks < leaderlessTicks) return;
    this.ticks = 0;
    this.tell();
  }

  /**
   * Whether this node is in no known configuration, so that even a healthy leader will not contact
   * it.
   */
  get isOutside(): boolean {
    const { configurations, id, log } = this.raft;
    return (this.isUnlisted && log.lastIndex === 0) || !configurations.some((one) => membersOf(one).includes(id));
  }

  private tell(): void {
    const { knowsOfLoss, id, term } = this.raft;
    if (this.isOutside) {
      const add = `varve controller add ${id}@HOST:PORT`;
      return this.logger.warn(waitsToBeAdded, { add });
    }
    // Only a warning: the peers may just be starting.
    this.logger.warn(knowsOfLoss ? lost : waits, { term });
  }
}
