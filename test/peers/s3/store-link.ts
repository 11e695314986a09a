// A loopback TCP proxy in front of an S3 server, which can fail or delay its requests.

import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";

export interface StoreLink extends Disposable {
  readonly port: number;
  /** Added to each request. Delayed bytes are buffered without limit, so set it only for reads. */
  delayMs: number;
  /** Ends all connections, and each new one while it is down. */
  setDown(isDown: boolean): void;
}

export async function startStoreLink(storePort: number): Promise<StoreLink> {
  const clients = new Set<Socket>();
  let isDown = false;
  const server = createServer({ noDelay: true }, (client) => {
    if (isDown) return void client.destroy();
    const store = connect({ host: "127.0.0.1", port: storePort, noDelay: true });
    clients.add(client);
    for (const socket of [client, store]) socket.on("error", () => {});
    client.on("close", () => clients.delete(client) && store.destroy());
    store.on("close", () => client.destroySoon());
    store.on("drain", () => client.resume()).pipe(client);
    client.on("data", (bytes) => {
      if (link.delayMs > 0) setTimeout(() => store.write(bytes), link.delayMs);
      else if (!store.write(bytes)) client.pause();
    });
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const link: StoreLink = {
    port: (server.address() as AddressInfo).port,
    delayMs: 0,
    setDown(value) {
      isDown = value;
      if (isDown) for (const client of clients) client.destroy();
    },
    [Symbol.dispose]() {
      link.setDown(true);
      server.close();
    },
  };
  return link;
}
