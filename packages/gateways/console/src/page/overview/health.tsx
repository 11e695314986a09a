// The cluster's status, its problems, and one linked notice for each resource that has warnings.

import type { Cluster } from "@varve/rest-api";
import type { ComponentChildren } from "preact";
import { url } from "../api/url.ts";
import { count, plural } from "../text/format.ts";
import { Badge, Figures } from "../ui/page.tsx";
import { Prose } from "../ui/prose.tsx";
import { Notice } from "../ui/states.tsx";

type Warning = Cluster["warnings"][number];

const statusTones = { healthy: "good", degraded: "warn", unavailable: "bad" } as const;
/** How many health warnings the overview shows at first, starting with the most severe. */
const noticesShown = 3;

export function HealthBadge({ cluster: { status, warnings } }: { cluster: Cluster }) {
  if (status !== "healthy" || warnings.length === 0) return <Badge tone={statusTones[status]}>{status}</Badge>;
  return <Badge tone="warn">healthy, {plural(warnings.length, "warning")}</Badge>;
}

export function Health({ cluster }: { cluster: Cluster }) {
  const { status, problems, warnings, nodes, partitionCount, isStale, underReplicated, leaderless } = cluster;
  // A stuck client's error says more than the stall that it causes.
  const sorted = warnings.toSorted((a, b) => Number("clientError" in b) - Number("clientError" in a));
  const byResource = Map.groupBy(sorted, (warning) => placeOf(warning)?.href ?? warning.what);
  const shown = [
    ...problems.map((problem) => (
      <Finding key={problem.what} {...problem} tone={status === "unavailable" ? "bad" : "warn"} />
    )),
    ...Array.from(byResource, ([key, [first, ...others]]) => {
      const place = placeOf(first!);
      return (
        <Finding key={key} {...first!} tone="warn">
          {place && <a href={place.href}>{`Open ${place.noun} ${place.name}`}</a>}
          {others.length > 0 && ` (${plural(others.length, "more warning")})`}
        </Finding>
      );
    }),
  ];
  const more = shown.splice(noticesShown);
  return (
    <>
      {shown}
      {more.length > 0 && (
        <details class="folded">
          <summary>{plural(more.length, "more finding")}</summary>
          <div class="stack">{more}</div>
        </details>
      )}
      <Figures
        figures={{
          "Nodes up": nodes.some(({ isStateUnknown }) => isStateUnknown)
            ? "Unknown"
            : `${nodes.filter(({ isUp }) => isUp).length} of ${nodes.length}`,
          Partitions: count(partitionCount),
          "Under-replicated": isStale ? "Unknown" : count(underReplicated.count),
          "Without a leader": isStale ? "Unknown" : count(leaderless.count),
        }}
      />
    </>
  );
}

function Finding(
  props: Pick<Warning, "what" | "next" | "clientError"> & { tone: "warn" | "bad"; children?: ComponentChildren },
) {
  return (
    <Notice tone={props.tone}>
      <strong>
        <Prose text={props.what} />
      </strong>{" "}
      {props.clientError && <code class="client-error">{props.clientError}</code>}
      <Prose text={props.next} /> {props.children}
    </Notice>
  );
}

/** Returns the screen that a warning links to: that of the group or queue that it names, or else of its topic. */
function placeOf({ kind, resources }: Warning) {
  const resource = resources.find(({ type }) => type === "group") ?? resources[0];
  if (resource?.type !== "topic" && resource?.type !== "group") return undefined;
  const noun = resource.type === "group" && kind.startsWith("queue-") ? "queue" : resource.type;
  return { noun, name: resource.name, href: url`#/${noun}s/${resource.name}` };
}
