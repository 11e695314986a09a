// One instance's relay: waits for the lease, takes over, and sends until it fails, closes or loses the lease.

import type { GroupRun, Varve } from "@varve/client";
import { errorText } from "@varve/runtime";
import { type Attempt, type BackgroundOptions, runInBackground } from "../base/background.ts";
import { checkNames } from "../base/options.ts";
import { Scope, sleep } from "../base/signals.ts";
import { Database } from "../database/database.ts";
import type { Pool } from "../database/pool.ts";
import { Lease, renewalMs } from "./lease.ts";
import type { LocalRelays } from "./local-relays.ts";
import { Markers, markerTopicOf } from "./markers.ts";
import { readState } from "./relay-store.ts";
import { Sender } from "./sender.ts";
import { dropSentRowsForever } from "./sent-rows.ts";
import { reportStatusForever } from "./status.ts";
import type { OutboxTables } from "./tables.ts";
import { stopMessage, type Term, takeOver } from "./takeover.ts";

export interface RelaySettings {
  readonly name: string;
  readonly label: string;
  readonly tables: OutboxTables;
  readonly keepSentMs: number;
  readonly local: LocalRelays;
}

const statementTimeoutMs = 60_000;
/** How long a closing relay waits to release its lease as the outbox's active relay. The lease otherwise expires. */
const releaseTimeoutMs = 1_000;
/** How often a standby relay checks whether the lease is free, and a stopped one whether `resume` was called. */
const waitingPollMs = 1_000;

export function startRelay(settings: RelaySettings, varve: Varve, pool: Pool, options: BackgroundOptions): GroupRun {
  const { name, label } = settings;
  checkNames(label, options, ["signal", "onError"]);
  const attempt = (given: Attempt) => runTerm(settings, varve, pool, given);
  const waiter = { kind: "relay", name, topics: [markerTopicOf(name)] } as const;
  // The rows are safe in the database, so no failure is worth the application's process.
  const run = runInBackground({ name: label, varve, waiter, attempt, client: pool, isFatal: () => false }, options);
  settings.local.varve = varve;
  return run;
}

/**
 * Waits for the lease that makes this relay the outbox's active one, and then sends rows. After a failure it
 * releases the lease, so that an instance with working connections takes over.
 */
async function runTerm(settings: RelaySettings, varve: Varve, pool: Pool, attempt: Attempt): Promise<void> {
  const { name, label, tables, keepSentMs, local } = settings;
  const database = new Database(label, pool, statementTimeoutMs, attempt);
  using scope = new Scope(attempt.closing);
  const { signal } = scope;
  const { id: tablesId } = await readState(database, tables, signal);
  const markers = new Markers(varve, name, tablesId);
  await markers.createTopic(signal);
  const lease = new Lease(tables);
  while (!(await lease.claim(database, signal))) {
    attempt.markReady();
    await sleep(waitingPollMs, signal);
  }
  attempt.markReady();

  const term: Term = { varve, database, tables, tablesId, markers, signal, report: attempt.report };
  let sender: Sender | undefined;
  const serve = async () => {
    const store = await takeOver(term);
    await waitWhileStopped(term);
    sender = new Sender(term, store, local);
    await Promise.race([sender.run(), dropSentRowsForever(term, keepSentMs)]);
  };
  const keepLease = async () => {
    do await sleep(renewalMs, signal);
    while (await lease.renew(database, sender?.problem, signal));
  };
  let problem: string | undefined;
  try {
    await Promise.race([serve(), keepLease(), reportStatusForever(term, attempt.waits)]);
  } catch (error) {
    if (!signal.aborted) problem = errorText(error);
    throw error;
  } finally {
    scope.abort();
    await lease.release(new Database(label, pool, releaseTimeoutMs), problem).catch(() => {});
  }
}

async function waitWhileStopped({ database, tables, signal, report }: Term): Promise<void> {
  for (;;) {
    const message = stopMessage(await readState(database, tables, signal));
    if (message === undefined) return;
    report(message);
    await sleep(waitingPollMs, signal);
  }
}
