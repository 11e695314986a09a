// Limits a connection's frames that do no work, such as empty DATA (CVE-2019-9518), PRIORITY or
// unknown ones. Flow control does not cover them, so a peer could otherwise send them for ever.

import { errorCodes } from "../session.ts";
import { wastedFrames } from "../settings.ts";
import { ProtocolError } from "./frames.ts";

/**
 * Limits the HTTP/2 frames that a peer may send without doing any work, against floods. Useful frames refill the
 * budget, so that a proxy's occasional spare frame never ends a long connection.
 */
export class FrameBudget {
  #frames: number = wastedFrames.atFirst;

  earn(frames: number): void {
    this.#frames = Math.min(this.#frames + frames, wastedFrames.savedMax);
  }

  /** Counts one frame that did no work. @throws {ProtocolError} if the budget is spent. */
  spend(): void {
    if (--this.#frames < 0)
      throw new ProtocolError(errorCodes.enhanceYourCalm, "the peer sends too many frames that do no work");
  }
}
