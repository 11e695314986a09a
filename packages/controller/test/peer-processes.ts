// The processes of other nodes as a controller reaches them, in memory: each at an address, running or not.

import type { ConnectPeer, PeerConnection, PeerStream, PeerStreamEvents } from "@varve/api";
import { ClusterError } from "@varve/model";
import type { Clock } from "@varve/runtime";

interface Process {
  state: "runs" | "stops" | "has ended";
  readonly streams: Set<PeerStreamEvents<never>>;
}

export class PeerProcesses {
  private readonly clock: Clock;
  private readonly processes = new Map<string, Process>();
  /** Attempts to open a stream, to whatever address. */
  opened = 0;

  constructor(clock: Clock) {
    this.clock = clock;
  }

  readonly connect: ConnectPeer = (address) => {
    const mine = new Set<PeerStreamEvents<never>>();
    const connection: Partial<PeerConnection> = {
      address,
      openPresence: (events) => {
        this.opened += 1;
        const process = this.at(address);
        if (process.state !== "runs") {
          this.closeLater([events], process.state === "stops");
          return inert;
        }
        mine.add(events);
        process.streams.add(events);
        return inert;
      },
      close: async () => {
        for (const events of mine) if (this.at(address).streams.delete(events)) this.closeLater([events]);
      },
    };
    return connection as PeerConnection;
  };

  /** Streams that are open to the process at `address`. */
  streamCount(address: string): number {
    return this.at(address).streams.size;
  }

  start(address: string): void {
    this.at(address).state = "runs";
  }

  /** The process says that it is about to stop. */
  endPresence(address: string): void {
    this.at(address).state = "stops";
    this.breakStreams(address, true);
  }

  /** The process ends, and its kernel says so. */
  end(address: string): void {
    this.at(address).state = "has ended";
    this.breakStreams(address);
  }

  /** Closes the connections but keeps the process running. */
  breakStreams(address: string, isOrderly = false): void {
    const { streams } = this.at(address);
    this.closeLater([...streams], isOrderly);
    streams.clear();
  }

  private at(address: string): Process {
    const process = this.processes.get(address) ?? { state: "has ended", streams: new Set() };
    this.processes.set(address, process);
    return process;
  }

  private closeLater(streams: readonly PeerStreamEvents<never>[], isOrderly = false): void {
    this.clock.defer(() => {
      for (const events of streams)
        events.closed(isOrderly ? undefined : new ClusterError("NETWORK_EXCEPTION", "connection refused"));
    });
  }
}

const inert: PeerStream<never> = { send: () => true, close: () => {} };
