// Watches how much of the brokers' resident memory is their own, and how much is mapped from files.

import { readFileSync } from "node:fs";
import type { Sample } from "./row.ts";

const pollMs = 250;

export type MemoryPeaks = Required<Pick<Sample, "anonymousMb" | "mappedMb">>;

/** @returns a function that stops watching, and returns the peaks of the mean per process. */
export function watchMemory(pids: readonly number[]): () => MemoryPeaks {
  let [anonymousMb, mappedMb] = [0, 0];
  const poll = () => {
    const statuses = pids.map((pid) => readFileSync(`/proc/${pid}/status`, "utf8"));
    const meanMb = (field: RegExp) =>
      statuses.reduce((sum, status) => sum + Number(field.exec(status)?.[1]) * 1_024, 0) / pids.length / 1e6;
    anonymousMb = Math.max(anonymousMb, meanMb(/^RssAnon:\s+(\d+)/m));
    mappedMb = Math.max(mappedMb, meanMb(/^RssFile:\s+(\d+)/m));
  };
  const timer = setInterval(poll, pollMs).unref();
  return () => {
    clearInterval(timer);
    poll();
    return { anonymousMb, mappedMb };
  };
}
