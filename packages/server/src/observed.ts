// The interface between a server and its HTTP listener for probes and metrics.

import type { Logger, ServerTls } from "@varve/runtime";
import type { Gatekeeper } from "@varve/security";

export interface ReadinessCheck {
  readonly name: string;
  /** Why the check fails; undefined if it passes. */
  readonly problem: string | undefined;
  /** What the caller should know although the check passes. */
  readonly note?: string | undefined;
  /** True if the check only waits for the node to catch up with the cluster. `/healthz` omits such checks. */
  readonly isCatchUp?: boolean;
}

export interface Observed {
  readonly logger: Logger;
  readonly tls: ServerTls | undefined;
  /** Authenticates and authorizes requests for the metrics. The health probes need no login. */
  readonly gatekeeper: Gatekeeper<unknown>;
  /** The public host names under which the metrics are served, in lower case. Undefined allows any. */
  readonly allowedHosts?: ReadonlySet<string> | undefined;
  /** Returns true while access to the metrics cannot be decided, because the node has not loaded the users and ACLs. */
  readonly isAwaitingAcls?: () => boolean;
  /** Renders the response to a metrics scrape. */
  exposeMetrics(): Promise<{ readonly contentType: string; readonly text: string }>;
  /** Runs the checks of the liveness probe, `/livez`. Without this method, the probe passes whenever it responds. */
  liveness?(): Promise<readonly ReadinessCheck[]>;
  readiness(): readonly ReadinessCheck[] | Promise<readonly ReadinessCheck[]>;
  /** Runs the checks of `/stopz`, which all pass while the node is safe to stop. */
  stopChecks(): Promise<readonly ReadinessCheck[]>;
}

export interface HttpListener {
  readonly address: string;
  close(): Promise<void>;
}
