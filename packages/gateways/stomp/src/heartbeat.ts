// Sends a line end whenever a connection has been quiet.

import type { Connection } from "@varve/listener";
import type { Clock, Timer } from "@varve/runtime";

const lineEnd = Uint8Array.of(0x0a);
const checkMsMax = 3_600_000;

export class Heartbeat {
  /** Whether a frame was sent since the last heart-beat check. Set it with each frame. */
  hasSent = false;
  readonly #clock: Clock;
  readonly #connection: Connection;
  readonly #checkMs: number;
  #timer: Timer;

  constructor(clock: Clock, connection: Connection, intervalMs: number) {
    this.#clock = clock;
    this.#connection = connection;
    // A frame just after one check is followed by a heart-beat at the second next.
    this.#checkMs = Math.min(intervalMs / 2, checkMsMax);
    this.#timer = this.#schedule();
  }

  stop(): void {
    this.#timer.cancel();
  }

  #schedule(): Timer {
    return this.#clock.setTimer(this.#checkMs, () => {
      if (!this.hasSent) this.#connection.send(lineEnd);
      this.hasSent = !this.hasSent;
      this.#timer = this.#schedule();
    });
  }
}
