// Follows a subject filter. The node samples a fast stream, and the page keeps only the newest
// messages and renders a few times a second, so any rate costs about the same.

import type { TailMessage } from "@varve/rest-api";
import { useEffect, useRef, useState } from "preact/hooks";
import { apiUrl, isTransient, type Problem, rejectionOf } from "../api/request.ts";
import { withQuery } from "../api/url.ts";
import { pollMs } from "../api/use-resource.ts";
import { isVisible, tailBytesMax, tailRecordsMax, tailRenderMs } from "../messages/use-tail.ts";
import { useStore } from "../store.ts";

export interface TailRow extends TailMessage {
  /** The length of the server-sent event that carried this message. */
  readonly length: number;
}

export interface SubjectTail {
  /** The received messages, newest first. */
  readonly rows: readonly TailRow[];
  readonly state: "connecting" | "open" | "ended";
  /** The number of messages that the node left out of the stream. */
  readonly skipped: number;
  readonly problem?: Problem | undefined;
}

/**
 * Streams the messages that match a subject filter. Those that arrive while `isLive` is false, or the tab is
 * hidden, are not shown.
 */
export function useSubjectTail(protocol: string, filter: string, isLive: boolean): SubjectTail {
  const [tail, setTail] = useState<SubjectTail>({ rows: [], state: "connecting", skipped: 0 });
  const shown = useRef(tail);
  shown.current = tail;
  const isWanted = useStore(isVisible) && isLive;
  const path = withQuery("/subjects/stream", { protocol, filter, sample: tailRecordsMax });
  useEffect(() => (isWanted ? follow(path, shown.current, setTail) : undefined), [path, isWanted]);
  return tail;
}

/**
 * Opens the message stream at `path`, and renders each update.
 * @returns a function that stops the stream.
 */
function follow(path: string, shown: SubjectTail, render: (tail: SubjectTail) => void): () => void {
  let next: SubjectTail = { ...shown, state: "connecting", problem: undefined };
  let rendered = shown;
  let source: EventSource;
  let retry: number | undefined;
  const stopped = new AbortController();
  const change = (changes: Partial<SubjectTail>) => {
    next = { ...next, ...changes };
  };
  const fail = (problem: Problem) => {
    if (isTransient(problem) || problem.status === 401) return change({ state: "connecting" });
    source.close();
    change({ state: "ended", problem });
  };
  const connect = () => {
    source = new EventSource(apiUrl(path));
    source.addEventListener("ready", () => change({ state: "open" }));
    source.addEventListener("message", ({ data }) => {
      change({ rows: newest([{ ...(JSON.parse(data) as TailMessage), length: data.length }, ...next.rows]) });
    });
    source.addEventListener("skipped", ({ data }) => change({ skipped: next.skipped + JSON.parse(data).count }));
    source.addEventListener("problem", ({ data }) => fail(JSON.parse(data)));
    // The browser reconnects by itself, unless the node has rejected the request.
    source.addEventListener("error", async () => {
      change({ state: "connecting" });
      if (source.readyState !== EventSource.CLOSED) return;
      const problem = await rejectionOf(path, stopped.signal).catch(() => undefined);
      if (stopped.signal.aborted) return;
      if (problem !== undefined) fail(problem);
      if (next.state !== "ended") retry = setTimeout(connect, pollMs);
    });
  };
  connect();
  const timer = setInterval(() => {
    if (rendered === next) return;
    rendered = next;
    render(next);
  }, tailRenderMs);
  return () => {
    stopped.abort();
    source.close();
    clearInterval(timer);
    clearTimeout(retry);
  };
}

function newest(rows: readonly TailRow[]): readonly TailRow[] {
  let length = 0;
  return rows.filter((row, at) => {
    length += row.length;
    return at === 0 || (at < tailRecordsMax && length <= tailBytesMax);
  });
}
