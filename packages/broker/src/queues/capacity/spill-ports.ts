// Connects the spilling of queue state to a broker's disk and memory budget.

import type { SpillPorts } from "@varve/coordinators";
import { DiskError } from "@varve/runtime";
import { fillRatio } from "../../budget/forecast.ts";
import { floodedRatio } from "../../budget/pressure.ts";
import type { BrokerContext } from "../../context.ts";

export function spillPorts({ clock, compression, disk, logs, memory, nodeId }: BrokerContext): SpillPorts {
  return {
    clock,
    checksum: (bytes) => compression.crc32c(bytes),
    spareBytes: () => memory.bytesUntilShedding(),
    diskProblem: () => logs.writeRejection?.message,
    isEndangered: () =>
      memory.current.forecasts.some(
        (forecast) =>
          forecast.nodeId === nodeId && forecast.failedId === undefined && fillRatio(forecast) >= floodedRatio,
      ),
    openFile() {
      if (disk.openScratch === undefined) throw new DiskError("io", "scratch", "this disk has no scratch files");
      return disk.openScratch();
    },
  };
}
