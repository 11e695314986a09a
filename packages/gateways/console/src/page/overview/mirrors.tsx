// The mirrors with their lag and problems. Shows nothing in a cluster that has none.

import type { MirrorRow } from "@varve/rest-api";
import { slowPollMs, useResource } from "../api/use-resource.ts";
import { count, duration, plural } from "../text/format.ts";
import { Badge, Card } from "../ui/page.tsx";
import { Loaded } from "../ui/states.tsx";
import { column, Table } from "../ui/table.tsx";

const linesShown = 5;

const columns = [
  column<MirrorRow>("Mirror", ({ name, from }) => (
    <>
      <strong>{name}</strong>
      <small>{from}</small>
    </>
  )),
  column<MirrorRow>("State", (mirror) => <State mirror={mirror} />),
  column<MirrorRow>("Topics", ({ topicCount }) => count(topicCount)),
  column<MirrorRow>("Lag", ({ lag }) => count(lag)),
  column<MirrorRow>("Behind", ({ behindMs }) => duration(behindMs)),
];

export function Mirrors() {
  const resource = useResource<{ mirrors: readonly MirrorRow[] }>("/mirrors", slowPollMs);
  if (resource.data ? resource.data.mirrors.length === 0 : resource.problem === undefined) return null;
  return (
    <Card title="Mirrors">
      <Loaded resource={resource}>{({ mirrors }) => <Table columns={columns} rows={mirrors} />}</Loaded>
    </Card>
  );
}

function State({ mirror }: { mirror: MirrorRow }) {
  const { isPromoting, isPaused, isStandby, problems, topics, warnings, missingSchemas } = mirror;
  const stopped = topics.filter(({ state }) => state !== "copying");
  const lines = [...problems, ...stopped.map(({ name, state, problem }) => `Topic ${name}, ${state}: ${problem}`)];
  return (
    <div class="lines">
      <div>
        <Badge tone={lines.length + missingSchemas.length > 0 ? "warn" : "good"}>
          {isPromoting ? "promoting" : isPaused ? "paused" : isStandby ? "standby" : "copying"}
        </Badge>
      </div>
      <Lines lines={lines} noun="problem" />
      <Lines lines={missingSchemas.map((schema) => `Missing schema: ${schema}`)} noun="missing schema" />
      <Lines lines={warnings.map((warning) => `Warning: ${warning}`)} noun="warning" />
    </div>
  );
}

/** Shows the first lines of a list, and the rest on demand. */
function Lines({ lines, noun }: { lines: readonly string[]; noun: string }) {
  const items = lines.map((line) => <small key={line}>{line}</small>);
  return (
    <>
      {items.slice(0, linesShown)}
      {items.length > linesShown && (
        <details>
          <summary>and {plural(items.length - linesShown, `more ${noun}`)}</summary>
          <div class="lines">{items.slice(linesShown)}</div>
        </details>
      )}
    </>
  );
}
