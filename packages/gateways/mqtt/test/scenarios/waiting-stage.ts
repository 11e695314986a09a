// MQTT nodes, with the steps by which tests leave a session without a reader and let retention run.

import type { ServerConfig } from "@varve/model";
import { expect } from "vitest";
import { drivers } from "../../../../../test/support/protocols/drivers.ts";
import { numbered, Stage } from "../../../../../test/support/protocols/stage.ts";

export const mqtt = drivers.find(({ protocol }) => protocol === "mqtt")!;
export const mebibyte = 1_048_576;
const noise = new Uint8Array(mebibyte / 4);

export async function startWaitingStage(configOf: (node: string) => Partial<ServerConfig> = () => ({}), nodes = 3) {
  const stage = await Stage.start(nodes, (node) => ({ "log.retention.check.interval.ms": 1_000, ...configOf(node) }), [
    "mqtt",
  ]);
  const { world, varve } = stage;

  /** Leaves a session whose reader takes over a mebibyte, so that a node with a full budget gives it no turn. */
  async function leaveLargeSession(absentMs = 8_000): Promise<string> {
    stage.budgetBytes = 2 ** 31;
    await world.runFor(2_000);
    const clientId = stage.name("device");
    const client = await stage.subscriber(mqtt, clientId, { clientId, isPersistent: true });
    for (const at of numbered(50)) await client.subscribe(`${at}${"/x".repeat(199)}`);
    stage.budgetBytes = 600_000;
    await world.runFor(2_000);
    client.wire.destroy();
    await world.runFor(absentMs);
    return clientId;
  }

  /** Writes records that no session awaits, and lets retention run. */
  async function flood(mebibytes: number, waitMs = 3_000): Promise<void> {
    for (let count = 0; count < 4 * mebibytes; count += 1)
      await stage.run(varve.send("mqtt", { key: "noise", value: noise }));
    await world.runFor(waitMs);
  }

  async function configure(set: Record<string, number | boolean>): Promise<void> {
    await stage.run(varve.admin.alterConfigs("mqtt", { set }));
  }

  async function offsetAt(position: "earliest" | "latest"): Promise<number> {
    return (await stage.run(varve.admin.listOffsets("mqtt", position)))[0]!.offset;
  }

  async function retentionFindings(): Promise<string[]> {
    const { findings = [] } = await stage.run(varve.admin.describeHealth());
    return findings.map(({ kind }) => kind).filter((kind) => kind.startsWith("session-"));
  }

  /** Gives the nodes memory, and waits until retention has deleted the records before `offset`. */
  async function releaseUpTo(offset: number): Promise<void> {
    stage.budgetBytes = 2 ** 31;
    for (let step = 0; step < 20 && (await offsetAt("earliest")) <= offset; step += 1) await world.runFor(4_000);
    expect(await offsetAt("earliest")).toBeGreaterThan(offset);
  }

  /** Publishes a message for the session, and resumes and then ends it. @returns what its client gets. */
  async function resume(clientId: string): Promise<string[]> {
    const writer = await stage.publisher(mqtt);
    writer.publish(clientId, "kept");
    await stage.until(() => writer.acks === 1);
    const client = await stage.publisher(mqtt, { clientId, isPersistent: true });
    await stage.settle();
    await stage.publisher(mqtt, { clientId });
    return client.payloads;
  }

  return { stage, leaveLargeSession, flood, configure, offsetAt, retentionFindings, releaseUpTo, resume };
}
