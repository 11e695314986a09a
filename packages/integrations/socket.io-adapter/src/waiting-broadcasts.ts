// The recipients of one namespace's broadcasts that wait for their offsets. They are chosen at the emit, as by
// Socket.IO's own adapter, while recovery replays by a session's last rooms. So a socket whose rooms no longer
// agree with a waiting broadcast cannot be recovered until that broadcast is sent.

import type { Audience } from "./messages.ts";
import type { LocalSessions } from "./recovery/local-sessions.ts";
import { addresses } from "./recovery/packet-history.ts";
import type { Socket } from "./socket-io.ts";

export interface WaitingBroadcast {
  readonly audience: Audience;
  readonly recipients: Set<Socket>;
  /**
   * The sockets whose rooms have changed so that recovery would replay this broadcast wrongly. Undefined if
   * recovery does not replay it.
   */
  readonly unsettled: Set<Socket> | undefined;
}

export class WaitingBroadcasts {
  readonly #sessions: LocalSessions;
  readonly #waiting = new Set<WaitingBroadcast>();

  constructor(sessions: LocalSessions) {
    this.#sessions = sessions;
  }

  add(audience: Audience, recipients: readonly Socket[], isReplayed: boolean): WaitingBroadcast {
    const broadcast = {
      audience,
      recipients: new Set(recipients),
      unsettled: isReplayed ? new Set<Socket>() : undefined,
    };
    this.#waiting.add(broadcast);
    return broadcast;
  }

  /** Stops tracking a broadcast. Call it after the broadcast was sent. */
  remove(broadcast: WaitingBroadcast): void {
    this.#waiting.delete(broadcast);
    for (const socket of broadcast.unsettled ?? []) this.#sessions.countUnsettled(socket, -1);
  }

  /**
   * Adds a recovered socket to the waiting broadcasts that address it, since the replay of its missed packets
   * lacks those that are not yet in the log.
   */
  recovered(socket: Socket): void {
    for (const { audience, recipients } of this.#waiting) if (addresses(audience, socket.rooms)) recipients.add(socket);
  }

  roomsChanged(socket: Socket): void {
    this.#sessions.roomsChanged(socket);
    for (const { audience, recipients, unsettled } of this.#waiting) {
      if (unsettled === undefined || unsettled.has(socket)) continue;
      if (recipients.has(socket) === addresses(audience, socket.rooms)) continue;
      unsettled.add(socket);
      this.#sessions.countUnsettled(socket, 1);
    }
  }
}
