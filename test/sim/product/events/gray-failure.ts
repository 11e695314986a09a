// One node half works for half a minute, during which the workloads must advance and health must name it.

import { defaults, serverConfigTable } from "@varve/model";
import { holdGrayFailure } from "../../liveness/episode.ts";
import type { ProductEvent } from "../event.ts";

const standard = defaults(serverConfigTable);
/** The event lasts several times as long as the others, so the workloads write less often meanwhile. */
const writePauseFactor = 5;
/** A node that has seen a peer pause extends its silence timeout for a minute. The targets hold for the plain one. */
const calmMs = 65_000;

export const grayFailure: ProductEvent = {
  name: "gray-failure",
  cost: "delays, which the targets of its kind bound",
  harmsNodes: true,
  nodeCounts: [3, 3, 3, 4, 5],
  config: {
    // The targets hold for the default timeouts, which the other seeds shorten.
    "broker.session.timeout.ms": standard["broker.session.timeout.ms"],
    "broker.heartbeat.interval.ms": standard["broker.heartbeat.interval.ms"],
    "controller.quorum.election.timeout.ms": standard["controller.quorum.election.timeout.ms"],
    "replica.lag.time.max.ms": standard["replica.lag.time.max.ms"],
    // Retention runs while a clock is wrong, and often before the peers can notice.
    "log.retention.check.interval.ms": 1_000,
    "offsets.retention.check.interval.ms": 1_000,
  },
  start: (product, random) => ({
    run: () =>
      product.operate(async () => {
        const { world, site, applications } = product;
        const resumeFaults = product.suspendFaults();
        // A virus scanner on Windows is a fault too: a file that it holds can stall a healthy node for 2 s.
        using scanners = new DisposableStack();
        for (const { node } of site.servers) {
          const { heldFiles } = node.disk;
          if (heldFiles === undefined) continue;
          scanners.adopt(heldFiles.scanChance, (scanChance) => void Object.assign(heldFiles, { scanChance }));
          heldFiles.scanChance = 0;
        }
        await product.awaitProgress();
        await product.awaitHealthy(site);
        for (const application of applications) application.writePauseMs *= writePauseFactor;
        await product.sleep(Math.max(0, product.lastFaultMs + calmMs - world.nowMs));
        await product.delaying(() =>
          holdGrayFailure(
            {
              world,
              observer: site.observer,
              slackMs: 0,
              connect: (ports) => product.connectAs(product.superUser, site, ports),
              watchWorkloads: () => product.watchWorkloads(),
              report: (what) => product.report(what),
            },
            random,
          ),
        );
        for (const application of applications) application.writePauseMs /= writePauseFactor;
        resumeFaults();
      }),
  }),
};
