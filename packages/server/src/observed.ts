// The interface between a server and its HTTP listener for probes and metrics.

import type { Logger, ServerTls } from "@varve/runtime";
import type { Gatekeeper } from "@varve/security";

export interface ReadinessCheck {
  readonly name: string;
  /** Why the check fails; undefined if it passes. */
  readonly problem: string | undefined;
}

export interface Observed {
  readonly logger: Logger;
  readonly tls: ServerTls | undefined;
  /** Guards the metrics. The probes need no login. */
  readonly gatekeeper: Gatekeeper<unknown>;
  /** Renders the response to a metrics scrape. */
  exposeMetrics(): Promise<{ readonly contentType: string; readonly text: string }>;
  readiness(): readonly ReadinessCheck[];
}

export interface HttpListener {
  readonly address: string;
  close(): Promise<void>;
}
