// Wires a broker's view of the cluster: its source of metadata, its age, and what that age means for clients.

import type { RequestDeadlines } from "../calls/request-deadlines.ts";
import type { BrokerCluster } from "../cluster.ts";
import type { ControllerLink } from "../controller-link/controller-link.ts";
import { MetadataFeed, type MetadataFeedOptions } from "../metadata/metadata-feed.ts";
import type { PeerMonitor } from "../observations/peer-monitor.ts";
import { ClientRedirects } from "./client-redirects.ts";
import { ViewMonitor, type ViewMonitorOptions } from "./view-monitor.ts";

export interface BrokerViewOptions
  extends Omit<MetadataFeedOptions, "committedIndex">,
    Pick<ViewMonitorOptions, "heartbeatIntervalMs" | "metadata" | "metrics" | "peerTable"> {
  readonly cluster: BrokerCluster;
  readonly link: ControllerLink;
  readonly peerMonitor: PeerMonitor;
  readonly deadlines: RequestDeadlines;
}

export interface BrokerView {
  readonly feed: MetadataFeed;
  readonly view: ViewMonitor;
  readonly redirects: ClientRedirects;
}

export function brokerView(options: BrokerViewOptions): BrokerView {
  const { cluster, link, deadlines } = options;
  const feed = new MetadataFeed({ ...options, committedIndex: link.committedIndex });
  const redirects = new ClientRedirects(deadlines);
  const view: ViewMonitor = new ViewMonitor({
    ...options,
    voters: cluster.voters,
    isOrphaned: () => link.orphaned !== undefined,
    onTick() {
      feed.check(view.stalledMs);
      redirects.tick(view.staleness, linkProblem(options));
    },
  });
  return { feed, view, redirects };
}

/**
 * Why this broker must turn its gateways' clients away, if it cannot reach another broker. A gateway needs a link
 * to every leader. Of a broken link's two ends, the demoted one gives up its clients.
 */
function linkProblem({ nodeId, metadata, peerMonitor }: BrokerViewOptions): string | undefined {
  const own = metadata.image.brokers.get(nodeId);
  const cause = own?.demotion?.cause;
  if (cause !== "link" && cause !== "silent" && !own?.isFenced) return undefined;
  const cut = peerMonitor.observations.failingLinks.find(
    ({ brokerId, failingMs, timeoutMs }) => failingMs >= timeoutMs && !metadata.image.brokers.get(brokerId)?.demotion,
  );
  return cut && `broker ${nodeId} cannot reach broker ${cut.brokerId}; connect to another node`;
}
