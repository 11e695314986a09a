// Test fixture: a controller over a scripted log.

import { type Controller, type ControllerOptions, startController } from "../src/index.ts";
import { clusterId, newTopic, onePartition, registration, uuidOf } from "./images.ts";
import { inProcess, patient, type TestPorts } from "./platform.ts";
import { ScriptedLog } from "./scripted-log.ts";

/** Storage problems that controllers reported. */
export const failed: Error[] = [];

export const options: ControllerOptions = {
  nodeId: 0,
  connect: undefined,
  localBroker: () => ({ committedBounds: async (ids) => ids.map((id) => ({ id, logStart: 0, highWatermark: 0 })) }),
  sessionTimeoutMs: 6000,
  clusterId,
  defaults: onePartition,
  snapshotRecordsMin: 1000,
  onStorageFailure: (error) => failed.push(error),
};

export interface Stage {
  readonly log: ScriptedLog;
  readonly controller: Controller;
  readonly ports: TestPorts;
  /** Lets everything that can go on go on. */
  readonly rest: () => Promise<void>;
}

export async function started(
  log: ScriptedLog,
  ports: TestPorts,
  changed: Partial<ControllerOptions> = {},
): Promise<Controller> {
  const controller = startController(log, ports, { ...options, ...changed });
  await controller.whenReady(patient);
  return controller;
}

/** A started cluster with one broker; from then on the test commits. */
export function onStage(
  script: (stage: Stage) => Promise<void>,
  changed: Partial<ControllerOptions> = {},
): Promise<void> {
  return inProcess(async (ports) => {
    const log = new ScriptedLog();
    const controller = await started(log, ports, changed);
    await controller.api.registerBroker(registration(0, uuidOf(7)), patient);
    log.isPrompt = false;
    const rest = () => new Promise<void>((resolve) => ports.clock.setTimer(50, resolve));
    await script({ log, controller, ports, rest });
  });
}

export const create = (controller: Controller, ...names: readonly string[]) =>
  controller.api.createTopics(
    names.map((name) => newTopic(name)),
    false,
    patient,
  );

export const names = (controller: Controller): readonly string[] => [...controller.image.topicIds.keys()];

/** A promise's current state, without awaiting it. */
export function watch(promise: Promise<unknown>): { outcome: "waits" | "answered" | { code: unknown } } {
  const watched: ReturnType<typeof watch> = { outcome: "waits" };
  promise.then(
    () => {
      watched.outcome = "answered";
    },
    (error: { code?: unknown }) => {
      watched.outcome = { code: error.code ?? error };
    },
  );
  return watched;
}

/** A log that holds what `log` does, and whose node does not lead. */
export function followerOf(log: ScriptedLog): ScriptedLog {
  const follower = new ScriptedLog();
  follower.start = async (listener) => {
    follower.listener = listener;
    follower.deliver(log.entries);
  };
  return follower;
}
