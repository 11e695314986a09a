// The MQTT, NATS and Redis gateways against Debian's Mosquitto, nats-server and Redis.

import { randomUUID } from "node:crypto";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import type { Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { ProtocolName } from "@varve/model";
import { type PeerName, startPeer } from "../../test/peers/peer-servers.ts";
import { settled } from "../broker-process.ts";
import type { Goal } from "../figures.ts";
import { residentBytes } from "../load/proc.ts";
import { createDeviceUsers } from "../protocols/device-users.ts";
import { startGateway, thenSettled } from "../protocols/gateway-process.ts";
import { connectDevice, fanOut, inGroups, publishQos1 } from "../protocols/mqtt-loads.ts";
import { publishJetStream, publishNats, publishRedis } from "../protocols/text-loads.ts";
import { interleaved, type Row, rowOfPairs, shown } from "../row.ts";

/** @param name has not been used. */
type Load = (port: number, name: string, seconds: number) => Promise<number>;

interface Versus {
  readonly protocol: ProtocolName;
  readonly peer: PeerName;
  readonly peerConfig?: (directory: string) => readonly string[];
  readonly unit: string;
  readonly goal: Goal;
  readonly load: Load;
  readonly peerLoad?: Load;
}

const seconds = 2;
const atLeast = (ratio: number): Goal => ({ kind: "ratio at least", ratio });

function versus(
  name: string,
  about: string,
  { protocol, peer, peerConfig, load, peerLoad = load, ...measure }: Versus,
): Row {
  return {
    name,
    about: `${about}: one broker with fsync against ${peer}`,
    pairs: 3,
    longSeconds: seconds,
    measures: { [name]: measure },
    async open({ directory }) {
      await using resources = new AsyncDisposableStack();
      const ours = resources.use(await startGateway(directory, protocol));
      const theirs = resources.use(await startPeer(peer, peerConfig));
      let runs = 0;
      const pair = async (at: number) => {
        const cells = [
          () => thenSettled(ours.pid, load(ours.port, `run${runs++}`, seconds)),
          () => peerLoad(theirs.port, `run${runs++}`, seconds),
        ] as const;
        const [value, floor] = await interleaved(at, cells);
        return { [name]: { value, floor } };
      };
      // Untimed, for the JIT compiler.
      await pair(0);
      const owned = resources.move();
      return { pair, close: () => owned.disposeAsync() };
    },
  };
}

const mosquitto = { protocol: "mqtt", peer: "mosquitto", peerConfig: () => ["set_tcp_nodelay true"] } as const;
const nats = { protocol: "nats", peer: "nats-server", unit: "messages/s" } as const;

const idleDevices: Row = rowOfPairs(
  {
    name: "mqtt-idle",
    about:
      "15,000 idle MQTT connections, each with its own user and filter: the broker's resident memory, and QoS 1 beside them",
    pairs: 1,
    longSeconds: seconds,
    measures: {
      memory: { unit: "KB per connection", goal: { kind: "at most", value: 20 } },
      connecting: { unit: "s", goal: shown },
      "publishing, against no filters": { unit: "acks/s", goal: atLeast(0.9) },
    },
  },
  async ({ directory, isQuick }) => {
    const count = isQuick ? 200 : 15_000;
    const password = randomUUID();
    await using resources = new AsyncDisposableStack();
    const secrets = resources.adopt(mkdtempSync(join(tmpdir(), "varve-bench-")), (path) =>
      rmSync(path, { recursive: true }),
    );
    writeFileSync(join(secrets, "password"), password, { mode: 0o600 });
    const flags = [
      "--access-control=enforce",
      "--super-users=User:admin",
      `--super-user-password-file=${secrets}/password`,
    ];
    const { pid, port, address } = resources.use(await startGateway(directory, "mqtt", flags));
    await createDeviceUsers(address, password, count);

    const loginOf = (username: string) => ({ username, password: Buffer.from(password) });
    const sockets: Socket[] = [];
    resources.defer(() => {
      for (const socket of sockets) socket.destroy();
    });
    const device = async (at: number) => {
      const user = `device-${at}`;
      sockets.push(await connectDevice(port, user, `devices/${user}/+/set`, loginOf(user)));
    };
    const publish = () => thenSettled(pid, publishQos1(port, "devices", 20, seconds, loginOf("admin")));
    // One subscriber makes the node read the topic in both runs.
    await device(0);
    await settled(pid);
    const [bytesBefore, beganMs] = [residentBytes(pid), performance.now()];
    await inGroups(count - 1, (at) => device(at + 1));
    const connecting = { value: (performance.now() - beganMs) / 1_000 };
    await settled(pid);
    const memory = { value: (residentBytes(pid) - bytesBefore) / 1_000 / (count - 1) };
    await publish();
    const value = await publish();
    for (const socket of sockets.splice(1)) socket.destroy();
    await settled(pid);
    return { memory, connecting, "publishing, against no filters": { value, floor: await publish() } };
  },
);

export const protocolRows: readonly Row[] = [
  versus("mqtt-qos1", "100 MQTT publishers with 20 QoS 1 messages in flight each", {
    ...mosquitto,
    unit: "acks/s",
    goal: atLeast(1),
    load: (port, name) => publishQos1(port, name, 20, seconds),
  }),
  versus("mqtt-qos1-single", "100 MQTT publishers with one QoS 1 message in flight each", {
    ...mosquitto,
    unit: "acks/s",
    goal: atLeast(0.6),
    load: (port, name) => publishQos1(port, name, 1, seconds),
  }),
  versus("mqtt-fan-out", "QoS 0 messages to 1,000 MQTT subscribers, 100 in flight", {
    ...mosquitto,
    unit: "deliveries/s",
    goal: atLeast(1),
    load: (port, name) => fanOut(port, name, 1_000, 100, seconds),
  }),
  versus("mqtt-fan-out-single", "QoS 0 messages to 1,000 MQTT subscribers, one at a time", {
    ...mosquitto,
    unit: "deliveries/s",
    goal: shown,
    load: (port, name) => fanOut(port, name, 1_000, 1, seconds),
  }),
  idleDevices,
  versus("nats-jetstream", "pipelined NATS messages, against JetStream's file store", {
    ...nats,
    peerConfig: (directory) => [`jetstream { store_dir: "${directory}" }`],
    goal: atLeast(1),
    load: (port) => publishNats(port, seconds),
    peerLoad: publishJetStream,
  }),
  versus("nats-core", "pipelined NATS messages, against core NATS", {
    ...nats,
    goal: shown,
    load: (port) => publishNats(port, seconds),
  }),
  versus("redis-publish", "pipelined PUBLISH", {
    protocol: "redis",
    peer: "redis-server",
    unit: "messages/s",
    goal: atLeast(0.5),
    load: (port) => publishRedis(port, seconds),
  }),
];
