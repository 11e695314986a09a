// Connects a node's `ClockWatch` to its peers, its health findings and its metrics.

import type { Broker, PeerTable } from "@varve/broker";
import type { MetadataImage } from "@varve/metadata";
import type { NodeId } from "@varve/model";
import type { Metrics } from "@varve/runtime";
import type { Voter } from "../config/voters.ts";
import { clockFindings } from "./clock-findings.ts";
import { type ClockWatch, roundTripMsMax } from "./clock-watch.ts";
import { referenceNodes } from "./majority.ts";

export interface ClockWiring {
  readonly nodeId: NodeId;
  /** The controllers from the node's config, whose clocks count until the metadata lists the controllers. */
  readonly voters: readonly Voter[];
  /** Undefined on a node that is a cluster by itself. */
  readonly peerTable: PeerTable | undefined;
  readonly broker: Broker | undefined;
  readonly image: () => MetadataImage;
}

export function startComparingClocks(watch: ClockWatch, metrics: Metrics, wiring: ClockWiring): void {
  const { nodeId, voters, peerTable, broker, image } = wiring;
  const { clock } = watch;
  broker?.addHealthSource(() => clockFindings(watch.status, nodeId, image()));
  metrics.gauge(
    {
      name: "varve_clock_offset_seconds",
      help: "The machine's clock minus the cluster's time; negative if it is behind.",
    },
    () => {
      const offsetsMs = [...watch.status.offsetsMs.values()].sort((a, b) => a - b);
      const middle = [offsetsMs[(offsetsMs.length - 1) >> 1] ?? 0, offsetsMs[offsetsMs.length >> 1] ?? 0];
      // Of two middle clocks the nearer one counts, so that a wrong peer does not show as this node's offset.
      const [medianMs] = middle.sort((a, b) => Math.abs(a) - Math.abs(b));
      return (0 - Math.round(clock.correctionMs || medianMs!)) / 1_000;
    },
  );
  metrics.gauge(
    {
      name: "varve_clock_deletion_delay_seconds",
      help: "How far retention lags the clock, because no majority of nodes confirms its time.",
    },
    () => Math.max(0, clock.wallMs() - clock.deletionMs()) / 1_000,
  );
  if (peerTable === undefined) return;
  watch.start({
    nodeId,
    references() {
      const { controllers, brokers } = image();
      return referenceNodes(controllers.length > 0 ? controllers : voters, brokers.values());
    },
    read: (peer, isFresh) => (isFresh ? peerTable.probe(peer, roundTripMsMax) : peerTable.read(peer, roundTripMsMax)),
  });
}
