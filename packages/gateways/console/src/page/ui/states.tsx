// The loading, empty, denied and error states.

import type { ComponentChildren } from "preact";
import { isTransient, type Problem, reloadAll } from "../api/request.ts";
import type { Resource } from "../api/use-resource.ts";
import { sentence } from "../text/format.ts";
import { Prose } from "./prose.tsx";

/** Renders a resource's data, or the reason that there is none. */
export function Loaded<T>({ resource, children }: { resource: Resource<T>; children(data: T): ComponentChildren }) {
  const { data, problem } = resource;
  if (data === undefined) return problem === undefined ? <Loading /> : <Failed problem={problem} />;
  return (
    <>
      {/* The banner already reports a node that does not respond. */}
      {problem !== undefined && problem.status !== 0 && (
        <Notice tone="warn">Not up to date, retrying. {sentence(problem.detail)}</Notice>
      )}
      {children(data)}
    </>
  );
}

export function Loading() {
  return (
    <div class="state" role="status">
      <span class="spinner" />
      Loading…
    </div>
  );
}

export function Empty({ title, children }: { title: string; children?: ComponentChildren }) {
  return (
    <div class="state">
      <strong>{title}</strong>
      {children && <p>{children}</p>}
    </div>
  );
}

const titles: Readonly<Record<number, string>> = {
  0: "No connection",
  400: "Invalid request",
  403: "Access denied",
  404: "Not found",
};

export function Failed({ problem }: { problem: Problem }) {
  return (
    <div class="state" role="alert">
      <strong>{titles[problem.status] ?? "The request failed"}</strong>
      <p>
        <Prose text={problem.detail} /> <Prose text={problem.advice} />
      </p>
      <code class="badge">{problem.code}</code>
      {isTransient(problem) && <span>Retrying…</span>}
      {!isTransient(problem) && problem.status !== 400 && (
        <button type="button" onClick={reloadAll}>
          Try again
        </button>
      )}
    </div>
  );
}

export function Notice({ tone, children }: { tone: "good" | "info" | "warn" | "bad"; children: ComponentChildren }) {
  return (
    <div class={`notice ${tone}`} role={tone === "bad" ? "alert" : undefined}>
      {children}
    </div>
  );
}

/** Says that a confirmed plan was not applied; see `Planned.hasChanged`. */
export const planChanged = <Notice tone="bad">The plan has changed, so nothing was applied. Check it again.</Notice>;

export function Notes({ notes, tone = "info" }: { notes: readonly string[]; tone?: "info" | "warn" | "bad" }) {
  return notes.map((note) => (
    <Notice key={note} tone={tone}>
      <Prose text={note} />
    </Notice>
  ));
}

export function ProblemNotice({ problem }: { problem: Problem | null | undefined }) {
  if (!problem) return null;
  return (
    <Notice tone="bad">
      <strong>
        <Prose text={problem.detail} />
      </strong>{" "}
      <Prose text={problem.advice} /> <code class="muted">{problem.code}</code>
    </Notice>
  );
}
