// What a cluster with default settings must achieve while each gray failure lasts.

import type { GrayFailure } from "../faults/gray-failures.ts";

export interface Target {
  /** Writes are prompt again this long after the fault began. Undefined if only an operator can help. */
  readonly resumeMs: number | undefined;
  /**
   * Health must name the node with one of these kinds of finding, where "down" stands for a fenced
   * broker. Empty if the fault may pass unnoticed.
   */
  readonly findings: readonly string[];
  /** Whether the node can still replicate, so that writes must also survive the loss of another. */
  readonly canReplicate?: true;
}

const unreachable = ["node-link", "node-silent", "down"];

export const targets: Readonly<Record<GrayFailure["kind"], Target>> = {
  "one-way": { resumeMs: 10_000, findings: ["node-link"] },
  "large-packets": { resumeMs: 10_000, findings: unreachable },
  "wrong-clock": { resumeMs: 10_000, findings: ["node-clock"], canReplicate: true },
  "slow-fsync": { resumeMs: 15_000, findings: ["node-disk"], canReplicate: true },
  "stalling-disk": { resumeMs: 5_000, findings: ["node-disk"] },
  "stalled-disk": { resumeMs: 5_000, findings: ["node-disk"] },
  "cut-link": { resumeMs: 10_000, findings: unreachable },
  "starved-cpu": { resumeMs: 15_000, findings: ["node-cpu"], canReplicate: true },
  flapping: { resumeMs: 5_000, findings: unreachable },
  isolated: { resumeMs: 5_000, findings: unreachable },
  "client-port": { resumeMs: undefined, findings: ["address-unreachable"] },
  "dropped-connections": { resumeMs: 10_000, findings: [], canReplicate: true },
  "dead-dns": { resumeMs: 10_000, findings: [], canReplicate: true },
  "hung-reads": { resumeMs: 15_000, findings: [] },
  "no-outbound": { resumeMs: 10_000, findings: unreachable },
};

/** Groups and jobs have at least this long to resume, since their coordinators move too. */
export const readersResumeMs = 10_000;
/** The longest wait once the cluster has resumed, also during a relapse and the node's return. */
export const promptMs = 1_000;
/** From this time on, health names the node and the median ack is within `slowdownMax` of normal. */
export const settledMs = 15_000;
export const slowdownMax = 2;
