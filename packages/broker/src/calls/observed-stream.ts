// Reports the messages of a peer stream, each of which shows that the peer is running.

import type { PeerStreamEvents } from "@varve/api";

export function observed<Message>(events: PeerStreamEvents<Message>, onMessage: () => void): PeerStreamEvents<Message> {
  return {
    message(message) {
      onMessage();
      events.message(message);
    },
    drained: () => events.drained(),
    closed: (error) => events.closed(error),
  };
}
