// Lists a job's steps, sleeps and waits, and the events that no wait has taken.

import type { JobStep } from "@varve/rest-api";
import { visible } from "../text/fields.ts";
import { duration, plural } from "../text/format.ts";
import { Badge, type Tone } from "../ui/page.tsx";
import { column, figureColumn, Table } from "../ui/table.tsx";
import { RelativeTime } from "../ui/time.tsx";

/** A longer result or error is folded. */
const shownLengthMax = 80;

const states: Readonly<Record<JobStep["state"], readonly [label: string, tone: Tone]>> = {
  done: ["Done", "good"],
  retrying: ["Retrying", "warn"],
  failed: ["Failed", "bad"],
  waiting: ["Waiting", "info"],
  timedOut: ["Timed out", "warn"],
  abandoned: ["Abandoned", "plain"],
  pending: ["Not taken", "plain"],
};

const columns = [
  column<JobStep>("Step", ({ kind, name }) => (
    <>
      {visible(name)} {kind !== "step" && <span class="muted">{kind}</span>}
    </>
  )),
  column<JobStep>("State", ({ state, attempts = 1 }) => (
    <>
      <Badge tone={states[state][1]}>{states[state][0]}</Badge> {attempts > 1 && plural(attempts, "attempt")}
    </>
  )),
  column<JobStep>("Started", ({ startTimeMs }) => <RelativeTime ms={startTimeMs} />),
  figureColumn<JobStep>("Took", ({ startTimeMs, endTimeMs }) =>
    endTimeMs === undefined ? null : duration(Math.max(0, endTimeMs - startTimeMs)),
  ),
  column<JobStep>("Result", outcomeOf),
];

export function JobSteps({ steps }: { steps: readonly JobStep[] }) {
  return (
    <section class="job-steps" aria-label="Steps">
      <h3>Steps</h3>
      <Table columns={columns} rows={steps} />
    </section>
  );
}

/** Says what an unfinished job's steps wait for, and until when. False if they wait for nothing. */
export function waitsOf(steps: readonly JobStep[] = []) {
  const open = steps.filter(({ state }) => state === "waiting" || state === "retrying");
  return (
    open.length > 0 &&
    open.map(({ kind, name, event = name, dueTimeMs }) => (
      <div key={`${kind} ${name}`}>
        {visible(kind === "wait" ? `Event ${event}` : kind === "sleep" ? `The end of ${name}` : `A retry of ${name}`)}
        {dueTimeMs === undefined ? ", without a time limit" : kind === "wait" ? ", timing out " : ", "}
        {dueTimeMs !== undefined && <RelativeTime ms={dueTimeMs} />}
      </div>
    ))
  );
}

function outcomeOf({ result, error, isResultOmitted }: JobStep) {
  if (isResultOmitted) return <span class="muted">Too large; use varve job desc</span>;
  const text = error ?? JSON.stringify(result) ?? "";
  if (text.length <= shownLengthMax) return text && <code>{visible(text)}</code>;
  return (
    <details>
      <summary>
        <code>{visible(text.slice(0, shownLengthMax))}…</code>
      </summary>
      <pre class="stack-trace">{visible(text)}</pre>
    </details>
  );
}
