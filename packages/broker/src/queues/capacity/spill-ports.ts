// Connects the spilling of queue state to a broker's disk and memory budget.

import type { SpillPorts } from "@varve/coordinators";
import { DiskError } from "@varve/runtime";
import type { BrokerContext } from "../../context.ts";

export function spillPorts({ clock, compression, disk, logs, memory }: BrokerContext): SpillPorts {
  return {
    clock,
    gate: memory.gate("queues"),
    checksum: (bytes) => compression.crc32c(bytes),
    diskProblem: () => logs.writeRejection?.message,
    openFile() {
      if (disk.openScratch === undefined) throw new DiskError("io", "scratch", "this disk has no scratch files");
      return disk.openScratch();
    },
  };
}
