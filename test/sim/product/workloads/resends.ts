// A caller sends arrays, of which some hold an invalid record. It follows the manual: it fixes that record, and resends
// whatever the error calls safe to resend. In half of the seeds the topic's size limit is set behind the caller's back,
// so that only the broker can reject a record, and a call is stored in part.

import { DeliveryError, type ProducerRecord, type VarveSendOptions } from "@varve/client";
import { Ledger, problem } from "../ledger.ts";
import type { Client, Workload } from "../workload.ts";
import { createTopics, read, removeAll } from "./resources.ts";
import { drawSendOptions } from "./shared-buffer.ts";

const limit = { "max.message.bytes": 2_048 };
const attemptsMax = 3;

type Flaw = (record: ProducerRecord, { random, ports }: Client) => ProducerRecord;

/** Random bytes stay too large when they are compressed. */
const oversize: Flaw = (record, { random }) => ({
  ...record,
  headers: { padding: Uint8Array.from({ length: 2 * limit["max.message.bytes"] }, () => random.below(256)) },
});
const flaws: readonly Flaw[] = [
  oversize,
  oversize,
  (record, { ports }) => ({ ...record, timestamp: Math.floor(ports.clock.wallMs()) * 1_000 }),
  (record) => ({ ...record, value: undefined as never }),
  (record) => ({ ...record, partition: 1_000 }),
];

type Outcome = "stored" | "refused" | "unknown";

export const resends: Workload = {
  name: "resends",
  guarantee: "a record that an error calls refused is not stored, so a resend stores none twice",
  start(context) {
    const { name, tag, random } = context;
    /** A leader's own ack does not promise that the record lasts, or that one attempt stores it once. */
    const ledgers = { all: new Ledger(context), leader: new Ledger({ ...context, tag: `leader.${tag}` }) };
    /** The key of a record is its value and the number of its attempt. */
    const refusedKeys = new Set<string>();
    /** The invalid records whose call was not refused as a whole. */
    const unchecked: string[] = [];
    const hasLateLimit = random.chance(0.5);
    let isLimited = !hasLateLimit;

    async function setLimit(client: Client): Promise<void> {
      await using other = await client.connect!();
      await other.admin.alterConfigs(name, { set: limit });
      isLimited = true;
    }

    /** @returns the values that have a receipt. */
    async function sendAll(client: Client, values: readonly string[], options: VarveSendOptions): Promise<string[]> {
      const acked: string[] = [];
      for (let attempt = 1, left = values; attempt <= attemptsMax && left.length > 0; attempt += 1) {
        const records: ProducerRecord[] = left.map((value) => ({ key: `${value}/${attempt}`, value }));
        const flawed = attempt === 1 && random.chance(0.4) ? random.below(records.length) : undefined;
        const flaw = random.pick(flaws);
        if (flawed !== undefined) records[flawed] = flaw(records[flawed]!, client);
        const outcomes = await client.varve.send(name, records, options).then(
          () => records.map((): Outcome => "stored"),
          (error: unknown) => records.map((_, at) => outcomeOf(error, at, flawed !== undefined)),
        );
        const isCheckable = flawed !== undefined && !(hasLateLimit && flaw === oversize);
        if (isCheckable && outcomes.includes("stored")) unchecked.push(left[flawed]!);
        acked.push(...left.filter((_, at) => outcomes[at] === "stored"));
        left = left.filter((_, at) => outcomes[at] === "refused");
        for (const value of left) refusedKeys.add(`${value}/${attempt}`);
      }
      return acked;
    }

    return {
      setUp: (client) => createTopics(client, [name], hasLateLimit ? {} : limit),
      async write(client) {
        if (!isLimited && ledgers.all.kept.length > 0) await setLimit(client);
        const options = drawSendOptions(random);
        const ledger = options.acks === "leader" ? ledgers.leader : ledgers.all;
        return ledger.writeAll(random.integer(2, 6), (values) => sendAll(client, values, options));
      },
      async check(client) {
        const records = await read(client, name);
        const durable = records.map((record) => record.text()).filter((value) => !value.startsWith("leader."));
        const refused = records.map((record) => record.keyText()!).filter((key) => refusedKeys.has(key));
        return [
          ...ledgers.all.checkStored(durable),
          ...problem("refused records are stored", refused),
          ...problem("invalid records have not stopped their call", unchecked),
        ];
      },
      remove: (client) => removeAll(client, name),
    };
  },
};

/** What the error of a call says about one of its records. */
function outcomeOf(error: unknown, at: number, hasInvalidRecord: boolean): Outcome {
  // Any other error for an invalid record is thrown before anything is sent.
  if (!(error instanceof DeliveryError)) return hasInvalidRecord ? "refused" : "unknown";
  if (error.outcome === "refused") return "refused";
  const result = error.results?.[at];
  if (result === undefined) return "unknown";
  return result instanceof DeliveryError ? outcomeOf(result, at, true) : "stored";
}
