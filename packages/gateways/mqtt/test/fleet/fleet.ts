// MQTT devices that publish, subscribe and roam between nodes while faults happen, for the simulator
// and for real processes alike.

import { sleep } from "@varve/runtime";
import {
  type Fleet,
  type FleetPace,
  type FleetPorts,
  pause,
  pick,
  type Role,
} from "../../../../../test/support/protocols/fleet.ts";
import { MqttChecker, type MqttInvariant } from "./checker.ts";
import { Device, type DeviceOptions } from "./device.ts";

export interface MqttFleetOptions extends FleetPace {
  report(invariant: MqttInvariant, what: string): void;
}

const inFlightMax = 4;
const subscribers = [
  { name: "exact-4", version: 4, qos: 2, topic: "data/#" },
  { name: "exact-5", version: 5, qos: 2, topic: "data/+/+" },
  { name: "narrow", version: 5, qos: 1, topic: "data/#", receiveMax: 1 },
  { name: "worker-a", version: 5, qos: 1, topic: "$share/workers/data/#" },
  { name: "worker-b", version: 4, qos: 1, topic: "$share/workers/data/#" },
] as const;
const publishers = [
  { name: "p0", version: 4, qos: 1 },
  { name: "p1", version: 5, qos: 1 },
  { name: "p2", version: 4, qos: 2 },
  { name: "p3", version: 5, qos: 2 },
] as const;
const workers = "the shared subscription";

export class MqttFleet implements Fleet {
  readonly checker: MqttChecker;
  readonly roles: ReadonlyMap<string, Role>;
  /** Connections that found their session. */
  #resumedCount = 0;
  readonly #options: MqttFleetOptions;
  readonly #devices = new Map<string, Device>();
  /** The status that each device must end with. */
  readonly #statuses = new Map<string, string | undefined>();
  #isBusy = true;

  constructor(options: MqttFleetOptions) {
    this.#options = options;
    this.checker = new MqttChecker(options.report);
    this.roles = new Map<string, Role>([
      ...subscribers.map((plan) => [plan.name, (ports: FleetPorts) => this.#subscribe(ports, plan)] as const),
      ...publishers.map((plan) => [plan.name, (ports: FleetPorts) => this.#publish(ports, plan)] as const),
      ["mortal", (ports) => this.#dieOften(ports)],
    ]);
  }

  get ackedCount(): number {
    return this.checker.ackedCount;
  }

  get counts(): { readonly repeated: number; readonly resumed: number } {
    return { repeated: this.checker.repeatCount, resumed: this.#resumedCount };
  }

  get isSubscribed(): boolean {
    return subscribers.every(({ name }) => this.#devices.get(name)?.isSubscribed);
  }

  rest(): void {
    this.#isBusy = false;
  }

  whyNotSettled(): string | undefined {
    for (const [name, { isConnected, inFlight }] of this.#devices)
      if (!isConnected || inFlight > 0) return `${name} ${isConnected ? "has messages in flight" : "cannot connect"}`;
    const names = new Set(subscribers.map(({ name, topic }) => (topic.startsWith("$share") ? workers : name)));
    return [...names].map((name) => this.checker.missing(name, "data/")).find((missing) => missing !== undefined);
  }

  /** Checks the order of deliveries, and what a new subscriber finds retained. */
  async audit(ports: FleetPorts, withinMs: number): Promise<void> {
    for (const { name } of subscribers) this.checker.checkOrder(name);
    const retained = new Map<string, string>();
    const received = (topic: string, payload: string) => retained.set(topic, payload);
    const auditor = new Device(ports, {
      clientId: "auditor",
      version: 5,
      subscription: { topic: "#", qos: 1 },
      received,
    });
    const running = auditor.run();
    const problems = () => {
      const wrong = [...this.#statuses].find(
        ([name, due]) => due !== undefined && retained.get(`status/${name}`) !== due,
      );
      return [
        ["M4", this.checker.whyRetainedIsStale("data/state/", retained)],
        ["M5", wrong && `${wrong[0]} is ${retained.get(`status/${wrong[0]}`)}, not ${wrong[1]}`],
      ].filter(([, what]) => what !== undefined) as [MqttInvariant, string][];
    };
    const endMs = ports.clock.monotonicMs() + withinMs;
    while (problems().length > 0 && ports.clock.monotonicMs() < endMs) await sleep(ports.clock, 100);
    for (const [invariant, what] of problems()) this.#options.report(invariant, what);
    auditor.stop();
    await running;
  }

  stop(): void {
    this.rest();
    for (const device of this.#devices.values()) device.stop();
  }

  #subscribe(ports: FleetPorts, { name, topic, qos, ...options }: (typeof subscribers)[number]): Promise<unknown> {
    const subscriber = topic.startsWith("$share") ? workers : name;
    const device = this.#device(ports, {
      ...options,
      clientId: name,
      subscription: { topic, qos },
      received: (from, payload) => this.checker.received(subscriber, qos, from, Number(payload)),
    });
    return Promise.all([device.run(), this.#roam(ports, device)]);
  }

  /** A publisher is "online" by a retained message, and "offline" by its will. */
  async #publish(ports: FleetPorts, { name, version, qos }: (typeof publishers)[number]): Promise<unknown> {
    const status = `status/${name}`;
    let announcements = 0;
    const announce = (): void => {
      const announcement = ++announcements;
      this.#statuses.set(name, undefined);
      // The status then stays unchecked until the next connection.
      if (device.inFlight > inFlightMax) return;
      device.publish(status, "online", 1, true, (isAcked) => {
        if (isAcked && announcement === announcements) this.#statuses.set(name, "online");
      });
    };
    const will = { topic: status, payload: "offline" };
    const device = this.#device(ports, { clientId: name, version, will, connected: announce });
    const running = Promise.all([device.run(), this.#roam(ports, device)]);
    while (this.#isBusy) {
      await pause(ports, this.#options.publishMs);
      for (let burst = 1 + Math.floor(ports.random() * 3); burst > 0; burst -= 1) {
        if (!this.#isBusy || !this.isSubscribed || device.inFlight >= inFlightMax) break;
        const retain = ports.random() < 0.3;
        const topic = `data/${retain ? "state" : "event"}/${name}`;
        const [sequence, settled] = this.checker.sending(topic, qos);
        device.publish(topic, String(sequence), qos, retain, settled);
      }
    }
    return running;
  }

  /** Devices that connect once and vanish, so that only their wills tell. */
  async #dieOften(ports: FleetPorts): Promise<void> {
    for (let count = 0; this.#isBusy; count += 1) {
      const clientId = `mortal-${count}`;
      const will = { topic: `status/${clientId}`, payload: "offline" };
      const connected = () => this.#statuses.set(clientId, "offline");
      const device = new Device(ports, { clientId, version: count % 2 === 0 ? 4 : 5, will, connected });
      const running = device.run();
      await pause(ports, this.#options.roamMs / 4);
      device.stop();
      await running;
    }
  }

  #device(ports: FleetPorts, options: DeviceOptions): Device {
    let hasSession = false;
    const connected = (sessionPresent: boolean) => {
      if (hasSession && !sessionPresent) this.#options.report("M3", `the session of ${options.clientId} is gone`);
      hasSession = true;
      this.#resumedCount += Number(sessionPresent);
      options.connected?.(sessionPresent);
    };
    const device = new Device(ports, { ...options, connected });
    this.#devices.set(options.clientId, device);
    return device;
  }

  async #roam(ports: FleetPorts, device: Device): Promise<void> {
    const ways = ["disconnect", "reset", "abandon"] as const;
    for (let dueMs = 0; this.#isBusy; await sleep(ports.clock, 250)) {
      if (ports.clock.monotonicMs() < dueMs) continue;
      if (dueMs > 0) device.leave(pick(ports, ways));
      dueMs = ports.clock.monotonicMs() + this.#options.roamMs * 2 * ports.random();
    }
  }
}
