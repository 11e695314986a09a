// A simulated member of a classic group, with eager rebalancing. It commits the offsets that the
// checker hands out, and reads no records.

import type { ErrorCode } from "@varve/model";
import { sleep } from "@varve/runtime";
import type { ClientContext } from "../clients/client.ts";
import { decodeAssignment, encodeAssignment, subscription } from "./consumer-protocol.ts";
import { CoordinatorClient } from "./coordinator-client.ts";
import type { GenerationChecker, Membership } from "./generation-checker.ts";
import { NetworkClient, type Request, type Response } from "./network-client.ts";
import { type ClassicMemberPlan, groupId, groupPartitions } from "./plan.ts";
import type { ApiName } from "./recoverable-errors.ts";
import { staticMemberVersions } from "./versions.ts";

const protocolType = "consumer";
const protocolName = "shuffle";
const heartbeatIntervalMs = 600;
/** The longest rebalance or session timeout of any member. */
const rebalanceMsMax = 10_000;
const rejections: readonly string[] = [
  "REBALANCE_IN_PROGRESS",
  "ILLEGAL_GENERATION",
  "UNKNOWN_MEMBER_ID",
  "FENCED_INSTANCE_ID",
];

interface Assignment extends Membership {
  readonly partitions: readonly number[];
}

/** Outlives its process, so that it can replay the commits of earlier incarnations. */
export class ClassicMember {
  readonly #plan: ClassicMemberPlan;
  readonly #checker: GenerationChecker;
  readonly #pastAssignments: Assignment[] = [];
  /** Joins without a member id that got no response. One that arrives late fences a static member. */
  #lostJoins = 0;
  #memberId = "";
  #assignment: Assignment | undefined;

  constructor(plan: ClassicMemberPlan, checker: GenerationChecker) {
    this.#plan = plan;
    this.#checker = checker;
  }

  /** Runs one consumer instance until `shouldClose`. */
  async participate(context: ClientContext, shouldClose: () => boolean): Promise<void> {
    const isStatic = this.#plan.instanceId !== null;
    using client = new NetworkClient(context, isStatic ? staticMemberVersions : {});
    const coordinator = new CoordinatorClient(client);
    this.#memberId = "";
    this.#assignment = undefined;
    while (!shouldClose()) {
      if (this.#assignment === undefined) await this.#rebalance(coordinator, context);
      else await this.#work(coordinator, context, this.#assignment);
      await (this.#assignment === undefined ? client.backOff() : sleep(context.ports.clock, heartbeatIntervalMs));
    }
    if (!isStatic && this.#memberId !== "") await this.#leave(coordinator);
  }

  async #rebalance(coordinator: CoordinatorClient, context: ClientContext): Promise<void> {
    const joined = await this.#join(coordinator);
    if (joined === undefined) return;
    const { generationId, memberId, leader, skipAssignment } = joined;
    this.#checker.joined(joined, leader);
    const assignments = leader === memberId && !skipAssignment ? assign(joined, context) : [];
    await coordinator.ready();
    const synced = await coordinator.call(
      "SyncGroup",
      { ...this.#sender(joined), protocolType, protocolName, assignments },
      rebalanceMsMax,
    );
    if (this.#handle(coordinator, "SyncGroup", synced?.errorCode) !== "NONE") return;
    const partitions = decodeAssignment(synced!.assignment);
    this.#checker.synced(joined, partitions);
    this.#assignment = { generationId, memberId, partitions };
    this.#pastAssignments.push(this.#assignment);
    await coordinator.fetchOffsets(this.#checker);
  }

  async #join(coordinator: CoordinatorClient): Promise<Response<"JoinGroup"> | undefined> {
    const { instanceId: groupInstanceId, sessionTimeoutMs, rebalanceTimeoutMs } = this.#plan;
    const memberId = this.#memberId;
    const protocols = [{ name: protocolName, metadata: subscription }];
    const request = {
      groupId,
      memberId,
      groupInstanceId,
      sessionTimeoutMs,
      rebalanceTimeoutMs,
      protocolType,
      protocols,
    };
    await coordinator.ready();
    if (memberId === "") this.#lostJoins += 1;
    const response = await coordinator.call("JoinGroup", request, rebalanceMsMax);
    if (memberId === "" && response !== undefined) this.#lostJoins -= 1;
    const error = this.#handle(coordinator, "JoinGroup", response?.errorCode);
    if (error === "NONE" || error === "MEMBER_ID_REQUIRED") this.#memberId = response!.memberId;
    return error === "NONE" ? response : undefined;
  }

  async #work(coordinator: CoordinatorClient, { random }: ClientContext, assignment: Assignment): Promise<void> {
    const stale = this.#pastAssignments.findLast((past) => this.#checker.isStale(past));
    const draw = random.fraction();
    if (draw < 0.5) await this.#commit(coordinator, assignment);
    else if (draw < 0.7) await coordinator.fetchOffsets(this.#checker);
    // Acts as a request that was delayed across a rebalance.
    else if (draw < 0.8 && stale !== undefined) await this.#commit(coordinator, stale);
    await coordinator.ready();
    const response = await coordinator.call("Heartbeat", this.#sender(assignment));
    this.#handle(coordinator, "Heartbeat", response?.errorCode);
  }

  /** After a rejection, the next heartbeat makes the member rejoin. */
  async #commit(coordinator: CoordinatorClient, assignment: Assignment): Promise<void> {
    if (assignment.partitions.length === 0) return;
    await coordinator.ready();
    const commits = new Map(
      assignment.partitions.map((partition) => [partition, this.#checker.committing(assignment, partition)]),
    );
    const partitions = [...commits].map(([partitionIndex, { offset }]) => ({
      partitionIndex,
      committedOffset: offset,
    }));
    const response = await coordinator.call("OffsetCommit", {
      ...this.#sender(assignment),
      generationIdOrMemberEpoch: assignment.generationId,
      topics: [{ ...coordinator.topic, partitions }],
    });
    for (const [partition, { settle }] of commits) {
      const errorCode = response?.topics[0]?.partitions.find(
        ({ partitionIndex }) => partitionIndex === partition,
      )?.errorCode;
      const error = coordinator.check("OffsetCommit", errorCode, (fatal) => this.#hasCause(fatal, assignment.memberId));
      if (error === "NONE") settle("acked");
      else if (rejections.includes(error)) settle("rejected");
    }
  }

  async #leave(coordinator: CoordinatorClient): Promise<void> {
    const memberId = this.#memberId;
    await coordinator.ready();
    const response = await coordinator.call("LeaveGroup", { groupId, memberId, members: [{ memberId }] });
    coordinator.check("LeaveGroup", response && (response.errorCode || (response.members[0]?.errorCode ?? 0)));
  }

  /** Drops the assignment and the member id if the error invalidates them. */
  #handle(coordinator: CoordinatorClient, api: ApiName, errorCode: number | undefined): ErrorCode | "NONE" {
    const error = coordinator.check(api, errorCode, (fatal) => this.#hasCause(fatal, this.#memberId));
    if (rejections.includes(error)) this.#assignment = undefined;
    if (error === "UNKNOWN_MEMBER_ID" || error === "FENCED_INSTANCE_ID") this.#memberId = "";
    return error;
  }

  #hasCause(error: ErrorCode, senderId: string): boolean {
    return (
      error === "FENCED_INSTANCE_ID" &&
      this.#plan.instanceId !== null &&
      (senderId !== this.#memberId || this.#lostJoins > 0)
    );
  }

  #sender({ generationId, memberId }: Membership): Request<"Heartbeat"> {
    return { groupId, generationId, memberId, groupInstanceId: this.#plan.instanceId };
  }
}

/** Shuffles, so that an assignment left over from another generation shows as an overlap. */
function assign({ members }: Response<"JoinGroup">, { random }: ClientContext): Request<"SyncGroup">["assignments"] {
  const shuffled = random.shuffle([...groupPartitions]);
  return members.map(({ memberId }, index) => ({
    memberId,
    assignment: encodeAssignment(shuffled.filter((_, at) => at % members.length === index)),
  }));
}
