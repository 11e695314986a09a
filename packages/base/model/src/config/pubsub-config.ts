// The settings of the Google Pub/Sub gateway, besides its listener.

import type { Table } from "./property.ts";

export const pubsubConfigTable = {
  "pubsub.push.allowed.hosts": {
    type: "list",
    default: [],
    restart: true,
    about:
      "Hosts that push subscriptions may post to, each as HOST, HOST:PORT or *.DOMAIN. Empty disables push. Give all nodes the same list.",
  },
} as const;
pubsubConfigTable satisfies Table;
