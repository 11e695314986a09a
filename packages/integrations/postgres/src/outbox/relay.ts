// One instance's relay. All instances join a consumer group on the marker topic, and the member that is
// assigned its partition is active. The election only saves work: fencing keeps the result exact.

import type { GroupRun, Varve } from "@varve/client";
import { type Attempt, type BackgroundOptions, runInBackground } from "../base/background.ts";
import { checkNames, messageOf } from "../base/options.ts";
import { abandonable, Scope, sleep } from "../base/signals.ts";
import { Database } from "../database/database.ts";
import type { Pool } from "../database/pool.ts";
import { Markers } from "./markers.ts";
import { readState } from "./relay-store.ts";
import { Sender } from "./sender.ts";
import type { OutboxTables } from "./tables.ts";
import { stopMessage, type Term, takeOver } from "./takeover.ts";
import { keepUp, publishProblem } from "./upkeep.ts";

export interface RelaySettings {
  readonly name: string;
  readonly label: string;
  readonly tables: OutboxTables;
  readonly keepSentMs: number;
}

const statementTimeoutMs = 60_000;
/** A relay that freezes or loses its network is replaced after this long. */
const sessionTimeoutMs = 10_000;
const stoppedPollMs = 1_000;

export function startRelay(settings: RelaySettings, varve: Varve, pool: Pool, options: BackgroundOptions): GroupRun {
  const { label } = settings;
  checkNames(label, options, ["signal", "onError"]);
  const database = new Database(label, pool, statementTimeoutMs);
  database.ignoreIdleErrors();
  const attempt = (given: Attempt) => standForElection(settings, varve, database, given);
  // The rows are safe in the database, so no failure is worth the application's process.
  return runInBackground(
    { name: label, varve, attempt, isPoolEnded: () => database.isEnded, isFatal: () => false },
    options,
  );
}

/** After a failure the relay leaves the group, so that an instance with a working connection takes over. */
async function standForElection(
  settings: RelaySettings,
  varve: Varve,
  database: Database,
  attempt: Attempt,
): Promise<void> {
  const { name, tables } = settings;
  const { closing, report } = attempt;
  const { id: tablesId } = await readState(database, tables, closing);
  const markers = new Markers(varve, name, tablesId);
  await markers.createTopic(closing);
  const elected = Promise.withResolvers<void>();
  // The member reads nothing and, with an explicit offset, commits nothing. So it has no lag, and closes at once.
  const member = varve.consume(markers.topic, {
    group: markers.relayId,
    from: { offset: 0 },
    commit: "manual",
    sessionTimeoutMs,
    onAssigned: (partitions) => partitions.some(({ partition }) => partition === 0) && elected.resolve(),
  });
  member.pause();
  using membership = new Scope(closing);
  member.closed.then(
    () => membership.abort(),
    (error: unknown) => membership.abort(error),
  );
  try {
    await member.ready({ signal: membership.signal });
    attempt.markReady();
    await abandonable(elected.promise, membership.signal);
    const assigned = member.signalOf({ topic: markers.topic, partition: 0 });
    using scope = new Scope(membership.signal, assigned);
    const term: Term = { varve, database, tables, tablesId, markers, report, signal: scope.signal };
    await serve(term, settings.keepSentMs).catch(async (error: unknown) => {
      if (assigned.aborted) return;
      await publishProblem(term, messageOf(error)).catch(() => {});
      throw error;
    });
  } finally {
    member.close();
  }
}

async function serve(term: Term, keepSentMs: number): Promise<void> {
  const store = await takeOver(term);
  for (;;) {
    const message = stopMessage(await readState(term.database, term.tables, term.signal));
    if (message === undefined) break;
    term.report(message);
    await publishProblem(term, message);
    await sleep(stoppedPollMs, term.signal);
  }
  const sender = new Sender(term, store);
  await Promise.race([sender.run(), keepUp(term, keepSentMs, () => sender.problem)]);
}
