// Which sockets a listener closes when the process's budget for client sockets is full.

import { once } from "node:events";
import { connect as connectHttp2 } from "node:http2";
import { connect } from "node:net";
import { type ListenOptions, splitAddress } from "@varve/runtime";
import { clientSockets } from "@varve/runtime/node";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { http2Network } from "../src/node/http2/network.ts";
import { issue, server, serverTls } from "./certificates.ts";
import { prefixed } from "./raw-http2.ts";

const method = "/varve.test.Test/Echo";
const material = await issue(server);

describe.each(["http", "https"])("with a budget of two %s sockets", (scheme) => {
  async function listen(options: Partial<ListenOptions> = {}): Promise<string> {
    const limit = vi.spyOn(clientSockets, "limits", "get").mockReturnValue({ socketsMax: 2 });
    const tls = scheme === "https" ? serverTls(material) : undefined;
    const limits = { messageBytesMax: 100, streamsPerConnectionMax: 10 };
    const listener = await http2Network().listen(
      { address: "127.0.0.1:0", methods: [method], bulkMethods: [], tls, ...limits, ...options },
      (stream) => ({ message: (bytes) => void stream.write(bytes), room() {}, ended() {}, closed() {} }),
    );
    onTestFinished(() => listener.close(0).then(() => limit.mockRestore()));
    return listener.address;
  }

  function dial(address: string) {
    const session = connectHttp2(`${scheme}://${address}`, { rejectUnauthorized: false }).on("error", () => {});
    onTestFinished(() => session.destroy());
    const closed = new Promise<false>((resolve) => session.on("close", () => resolve(false)));
    /** Opens a stream that stays open. @returns whether the server responded. */
    const call = (): Promise<boolean> => {
      const stream = session.request({ ":method": "POST", ":path": method, "content-type": "application/grpc" });
      stream.on("error", () => {}).write(prefixed(Buffer.of(1)));
      return Promise.race([closed, new Promise<true>((resolve) => stream.on("data", () => resolve(true)))]);
    };
    return { session, closed, call };
  }

  test("a newcomer replaces a silent or idle connection, and never a busy one", async () => {
    const address = await listen();
    const busy = dial(address);
    await busy.call();
    const silent = connect(splitAddress(address)).resume();
    await once(silent, "connect");
    const idle = dial(address);
    await Promise.all([once(silent, "close"), once(idle.session, "remoteSettings")]);
    expect(await dial(address).call()).toBe(true);
    await idle.closed;
    expect(await dial(address).call()).toBe(false);
    expect(await busy.call()).toBe(true);
    expect(await dial(await listen({ isForPeers: true })).call()).toBe(true);
  });

  test("streams without a login keep no newcomer out", async () => {
    const onConnection = () => ({ isAuthenticated: false, closed() {} });
    const address = await listen({ unauthenticatedBytesMax: 65_536, onConnection });
    for (let count = 0; count < 4; count++) expect(await dial(address).call()).toBe(true);
  });
});
