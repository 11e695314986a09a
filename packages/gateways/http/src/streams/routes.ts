// Registers the routes for live streams, and ends their streams at shutdown.

import type { App, AppContext } from "../context.ts";
import { problemOf } from "../problem.ts";
import type { StreamsContext } from "./context.ts";
import { streamsUnsentBytesMax } from "./limits.ts";
import { Outlets } from "./outlet.ts";
import { socketRoute } from "./socket-route.ts";
import { sseRoute } from "./sse.ts";
import { subjectTailRoute } from "./subject-tail.ts";

export async function streamRoutes(app: App, appContext: AppContext): Promise<void> {
  const { gateway, draining } = appContext;
  const { metrics, logger } = gateway.ports;
  const evictions = metrics.counter({
    name: "varve_stream_evictions_total",
    help: "Stalled streams that were closed to free memory.",
  });
  const outlets = new Outlets(gateway.memory.allowance(streamsUnsentBytesMax), () => evictions.add(1));
  metrics.gauge(
    { name: "varve_stream_unsent_bytes", help: "Events that their sockets have not taken yet." },
    () => outlets.unsent.held,
  );
  const context: StreamsContext = {
    ...appContext,
    outlets,
    open: new Set(),
    report(error) {
      const problem = problemOf(error);
      if (problem.status === 500)
        logger.error("a stream failed", { error: error instanceof Error ? error : String(error) });
      return problem;
    },
  };
  draining.addEventListener("abort", () => {
    for (const stream of context.open) stream.shutDown(draining.reason);
  });
  sseRoute(app, context);
  subjectTailRoute(app, context);
  await socketRoute(app, context);
}
