// The connection host on the simulated network, which splits and merges reads at random.

import { sleep } from "@varve/runtime";
import { nodeCompression } from "@varve/runtime/node";
import { createWorld } from "@varve/sim";
import { describe, expect, test } from "vitest";
import { InputBuffer, sharedReadBuffer } from "../src/input-buffer.ts";
import { nodeInputBytesMax } from "../src/limits.ts";
import { OutputMemory } from "../src/output-memory.ts";
import { encode, LineProtocol } from "./line-protocol.ts";
import { Client, createHost } from "./rig.ts";

const mib = 1_048_576;
const ones = (length: number) => new Uint8Array(length).fill(1);

async function start(world, options) {
  const { ports, logBook } = world.node("broker");
  const { tcp, clock } = world.node("client").ports;
  const rig = createHost(ports, options);
  const protocol = new LineProtocol(ports.clock);
  const address = await rig.host.listen("redis", protocol, "broker:6379");
  const pass = (durationMs = 100) => sleep(clock, durationMs);
  const connect = async (...first: (string | Uint8Array)[]) => {
    const client = new Client();
    client.socket = await tcp.connect(address, client, new AbortController().signal);
    client.send(...first);
    await pass();
    return client;
  };
  const metric = (name: string, labels = {}) =>
    ports.metrics.value(`varve_protocol_${name}`, { protocol: "redis", ...labels });
  const outputBytes = () => ports.metrics.value("varve_protocol_output_bytes");
  return { ...rig, protocol, connect, pass, metric, outputBytes, log: () => logBook.text() };
}

function simulated(scenario: (rig: Awaited<ReturnType<typeof start>>) => Promise<void>, options = {}) {
  return async () => {
    using world = createWorld({ seed: 1, turn: () => new Promise(setImmediate), compression: nodeCompression });
    await world.run(start(world, options).then(scenario), 7_200_000);
  };
}

describe("input", () => {
  test(
    "pipelined frames are handled in order across holds, and counted",
    simulated(async ({ connect, pass, pool, metric }) => {
      const client = await connect("ECHO a\nHOLD 500\nBLOB 300000\n", ones(300_000), "ECHO b\n");
      expect(client.text).toBe("a\n");
      await pass(1_000);
      expect(client.text).toBe("a\nsum 300000\nb\n");
      expect(pool.heldBytes).toBe(0);
      const totals = ["connections", "received_bytes_total", "sent_bytes_total"].map((name) => metric(name));
      expect(totals).toEqual([1, 300_035, 15]);
    }),
  );

  test("a byte at a time is copied a bounded number of times, and earlier views keep their bytes", () => {
    const input = new InputBuffer();
    const buffers = new Set<ArrayBufferLike>();
    input.append(Uint8Array.of(7, 8), 0);
    const first = input.bytes;
    input.consume(1);
    for (let count = 0; count < 60_000; count += 1) {
      input.append(Uint8Array.of(count), 0);
      buffers.add(input.bytes.buffer);
    }
    expect([...buffers].reduce((sum, { byteLength }) => sum + byteLength, 0)).toBeLessThan(4 * 60_000);
    expect([[...first], [...input.bytes.subarray(0, 3)]]).toEqual([
      [7, 8],
      [8, 0, 1],
    ]);
  });

  test(
    "a frame of known length is passed once it is complete",
    simulated(async ({ connect, pass, protocol }) => {
      const client = await connect(`BLOB ${2 * mib}\n`);
      const { receives } = protocol;
      client.send(ones(2 * mib));
      await pass(1_000);
      expect([client.text, protocol.receives - receives]).toEqual([`sum ${2 * mib}\n`, 1]);
    }),
  );

  test(
    "an announced or an endless frame over the limit closes with the protocol's error",
    simulated(async ({ connect, pass, pool, log, metric }) => {
      const announced = await connect("BLOB 2000000000\n");
      expect([announced.isClosed, pool.heldBytes]).toEqual([true, 0]);
      expect(announced.text).toBe(
        "-too-large: a frame of at least 2000000016 bytes exceeds the limit of 8388608 bytes\n",
      );
      const endless = await connect(ones(9 * mib));
      await pass(2_000);
      expect([endless.isClosed, pool.heldBytes]).toEqual([true, 0]);
      expect(endless.text).toMatch(/^-too-large/);
      expect(log()).toMatch(/closing connection protocol=redis reason=too-large/);
      expect(metric("closed_connections_total", { reason: "too-large" })).toBe(2);
    }),
  );

  test(
    "bytes sent before a close reach a held handler",
    simulated(async ({ connect, pass, protocol, metric }) => {
      const client = await connect("HOLD 1000\nECHO a\nHOLD 1000\nECHO b\nECHO unfinished");
      client.socket.end();
      await pass(3_000);
      expect(protocol.events).toEqual(["HOLD 1000", "ECHO a", "HOLD 1000", "ECHO b", "closed"]);
      expect(metric("connections")).toBe(0);
    }),
  );

  test(
    "a held connection whose peer is gone is released",
    simulated(async ({ connect, pass, protocol, metric }) => {
      (await connect("HOLD 9999999\n")).socket.destroy();
      await pass();
      expect(protocol.events).toEqual(["HOLD 9999999", "closed"]);
      (await connect("HOLD 9999999\nECHO a\n")).socket.destroy();
      await pass(31_000);
      expect([protocol.events.slice(2), metric("connections")]).toEqual([["HOLD 9999999", "closed"], 0]);
    }),
  );

  test(
    "stalled senders lose their memory to one that waits for it",
    simulated(async ({ connect, pass, pool }) => {
      const stalled = await connect("BLOB 7000000\n", ones(10));
      const waiting = await connect("BLOB 2000000\n", ones(2_000_000));
      const small = await connect("BLOB 1000\n", ones(1_000));
      expect([pool.heldBytes, waiting.text, small.text]).toEqual([7_000_013, "", "sum 1000\n"]);
      await pass(4_000);
      expect(stalled.text).toBe("-overloaded: the rest of a large frame did not arrive\n");
      expect([waiting.text, pool.heldBytes]).toEqual(["sum 2000000\n", 0]);
    }),
  );

  test(
    "a trickle does not keep a large frame's memory",
    simulated(async ({ connect, pass, pool }) => {
      const client = await connect("BLOB 1000000\n");
      for (let count = 0; count < 3; count += 1) {
        await pass(30_000);
        client.send(ones(1));
      }
      expect(pool.heldBytes).toBe(1_000_013);
      await pass(11_000);
      expect([client.text, pool.heldBytes]).toEqual(["-overloaded: a large frame arrived too slowly\n", 0]);
    }),
  );

  test(
    "the oldest small incomplete frames are dropped when all together take too much memory",
    simulated(
      async ({ connect, pass, protocol }) => {
        const [idle, oldest] = [await connect("ECHO a\n"), await connect("BLOB 9\n")];
        const held = await connect("HOLD 5000\nECHO b\n");
        const count = Math.ceil(nodeInputBytesMax / 260_000);
        await Promise.all(Array.from({ length: count }, () => connect()));
        // Past the simulated network, which would split each frame into many reads. A view counts whole.
        const start = new Uint8Array(260_000).subarray(0, 65_000);
        start.set(encode("BLOB 65100\n"));
        for (const connection of protocol.connections.slice(3)) connection.data(start);
        await pass(6_000);
        expect(oldest.text).toBe("-overloaded: the node has no memory for incomplete frames\n");
        expect([idle.isClosed, held.text]).toEqual([false, "b\n"]);
        const closed = protocol.connections.flatMap(({ isClosed }, at) => (isClosed ? [at] : []));
        expect(closed).toEqual([1, 3]);
      },
      { connectionsMax: 10_000 },
    ),
  );

  test("input from the shared read buffer survives the next read", () => {
    const input = new InputBuffer();
    const read = sharedReadBuffer().subarray(0, 2);
    input.append(read.fill(1), 0);
    input.append(read.fill(2), 0);
    read.fill(3);
    expect([...input.bytes]).toEqual([1, 1, 2, 2]);
  });

  test("the start of a frame does not pin the read that it came with", () => {
    const input = new InputBuffer();
    input.append(ones(60_000), 0);
    input.consume(59_998);
    expect([input.compact(), [...input.bytes]]).toEqual([2, [1, 1]]);
  });

  test(
    "the idle timeout counts from the last input or hold",
    simulated(async ({ connect, pass }) => {
      const client = await connect("IDLE 2000\nHOLD 5000\n");
      await pass(6_000);
      client.send("ECHO a\n");
      await pass(1_900);
      expect(client.isClosed).toBe(false);
      await pass(1_000);
      expect(client.text).toBe("a\n-idle: the client sent nothing for 2000 ms\n");
    }),
  );

  test(
    "a handler's exception closes only its connection, and stays in the log",
    simulated(async ({ connect, pass, log }) => {
      const bystander = await connect();
      const client = await connect("ECHO a\nBUG\nECHO b\n");
      expect([client.text, client.isClosed]).toEqual(["a\n-internal: internal error; see the node's log\n", true]);
      expect(log()).toContain("a secret of the handler");
      bystander.send("ECHO c\n");
      await pass();
      expect(bystander.text).toBe("c\n");
    }),
  );

  test("a handler's InvariantError reaches the process boundary", async () => {
    const run = simulated(async ({ connect }) => void (await connect("BROKEN\n")));
    await expect(run()).rejects.toThrow("shared state is broken");
  });

  test(
    "log lines about bad clients are rate-limited",
    simulated(async ({ connect, pass, log }) => {
      for (let count = 0; count < 25; count += 1) await connect("NONSENSE\n");
      expect(log().match(/reason=malformed/g)).toHaveLength(20);
      await pass(60_000);
      await connect("NONSENSE\n");
      expect(log()).toContain("omittedLines=5");
    }),
  );
});

describe("logins", () => {
  test(
    "a client may send 64 KiB frames for 10 s until it logs in",
    simulated(
      async ({ connect, pass }) => {
        const large = await connect("BLOB 100000\n");
        expect(large.text).toMatch(/^-too-large: .* 65536 bytes before a login\n$/);
        const wrong = await connect("LOGIN alice guess\n");
        const alice = await connect("LOGIN alice secret\nBLOB 100000\n", ones(100_000));
        await pass(12_000);
        expect(wrong.text).toBe("-SASL_AUTHENTICATION_FAILED\n-login-timeout: no login within 10000 ms\n");
        expect([alice.text, alice.isClosed]).toEqual(["hello alice\nsum 100000\n", false]);
      },
      { mode: "enforce" },
    ),
  );

  test(
    "removing the user closes its connection",
    simulated(
      async ({ connect, pass, setUsers }) => {
        const alice = await connect("LOGIN alice secret\n");
        setUsers();
        await pass();
        expect([alice.text, alice.isClosed]).toEqual(["hello alice\n-login-ended: the user was removed\n", true]);
      },
      { mode: "enforce" },
    ),
  );

  const node: { cause?: string } = { cause: "the feature level is too low" };
  test(
    "a login waits briefly for a node that cannot serve, then fails with a retriable error",
    simulated(
      async ({ connect, pass }) => {
        const early = await connect("LOGIN\n");
        await pass(6_000);
        const late = await connect("LOGIN\n");
        node.cause = undefined;
        await pass();
        expect([early.text, late.text]).toEqual(["-BROKER_NOT_AVAILABLE\n", "hello ANONYMOUS\n"]);
      },
      { unavailable: () => node.cause },
    ),
  );
});

describe("output", () => {
  test("a turn's small frames become one chunk that subscribers share, and large ones are not copied", () => {
    const memory = new OutputMemory();
    const frames = [encode("a"), encode("bc"), ones(mib), encode("d")];
    const chunks = memory.join(frames, false);
    expect([chunks.length, chunks[0], chunks[1] === frames[2], chunks[2]]).toEqual([
      3,
      encode("abc"),
      true,
      encode("d"),
    ]);
    const others = Array.from({ length: 999 }, () => memory.join([...frames], false));
    expect(others.every((other) => other === chunks)).toBe(true);
    expect(memory.heldBytes).toBeLessThan(1.5 * mib);
    for (const written of [chunks, ...others]) memory.release(written);
    expect(memory.heldBytes).toBe(0);
  });

  test(
    "a sender is told when the reader is behind and when it has caught up",
    simulated(async ({ connect, pass, protocol }) => {
      const client = await connect();
      client.socket.pause();
      let sent = 1;
      for (; protocol.connections[0].send(ones(100_000)); sent += 1) await pass(10);
      await pass(1_000);
      expect([sent < 30, protocol.events]).toEqual([true, []]);
      client.socket.resume();
      await pass(1_000);
      expect([client.bytes, protocol.events]).toEqual([sent * 100_000, ["writable"]]);
    }),
  );

  test(
    "a reader is dropped when its output passes the limit, or stalls",
    simulated(async ({ connect, pass, protocol, metric, outputBytes }) => {
      const [flooded, stalled] = [await connect(), await connect()];
      for (const { socket } of [flooded, stalled]) socket.pause();
      for (let count = 0; count < 33; count += 1) protocol.connections[0].send(ones(mib));
      protocol.connections[1].send(ones(2 * mib));
      await pass(1_000);
      expect(flooded.isClosed).toBe(true);
      // A slow reader looks the same until it has emptied much of the kernels' buffers.
      await pass(59 * 60_000);
      expect(stalled.isClosed).toBe(false);
      await pass(90_000);
      expect([metric("closed_connections_total", { reason: "slow-reader" }), outputBytes()]).toEqual([2, 0]);
    }),
  );

  test(
    "the oldest backlogs are dropped when all output together takes too much memory",
    simulated(async ({ connect, pass, protocol, outputBytes }) => {
      const clients: Client[] = [];
      for (let count = 0; count < 5; count += 1) {
        const client = await connect();
        clients.push(client);
        client.socket.pause();
        // A view keeps its whole buffer alive.
        protocol.connections[count].send(new Uint8Array(60 * mib).subarray(0, 2 * mib));
      }
      await pass();
      expect(clients.map(({ isClosed }) => isClosed)).toEqual([true, false, false, false, false]);
      expect(outputBytes()).toBeLessThan(256 * mib);
    }),
  );
});

test(
  "a connection over the limit is told so, and a freed place is used again",
  simulated(
    async ({ connect, pass }) => {
      const first = await connect();
      const second = await connect("ECHO a\n");
      expect(second.text).toBe("-overloaded: the node has reached its limit of 1 connections\n");
      first.socket.end();
      await pass();
      expect((await connect("ECHO a\n")).text).toBe("a\n");
    },
    { connectionsMax: 1 },
  ),
);

test(
  "at the limit, the oldest connection without a login gives way",
  simulated(
    async ({ connect, metric }) => {
      const login = "LOGIN alice secret\n";
      const clients = [await connect(login), await connect(), await connect(), await connect(login)];
      expect(clients.map(({ isClosed }) => isClosed)).toEqual([false, true, false, false]);
      const [last, rejected] = [await connect(login), await connect(login)];
      expect([last.text, rejected.text, metric("connections")]).toEqual([
        "hello alice\n",
        "-overloaded: the node has reached its limit of 3 connections\n",
        3,
      ]);
    },
    { mode: "enforce", connectionsMax: 3 },
  ),
);

test(
  "draining closes every connection, then lets the protocol store its state",
  simulated(async ({ connect, pass, host, protocol }) => {
    const [polite, stubborn] = [await connect(), await connect("NAME stubborn\n")];
    const drained = host.drain(4_000);
    await pass(1_000);
    expect([polite.isClosed, stubborn.isClosed]).toEqual([true, false]);
    await expect(connect()).rejects.toThrow(/refused/);
    await drained;
    expect(protocol.events.slice(1)).toEqual(["closed", "closed", "stored"]);
  }),
);
