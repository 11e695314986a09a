// What only Varve's STOMP is tested for: WebSocket messages, virtual hosts, deleted queues and errors.

import { connect } from "node:net";
import { text } from "node:stream/consumers";
import amqplib from "amqplib";
import { expect, onTestFinished, test } from "vitest";
import type { ProtocolCluster } from "../../../../../test/support/processes/protocol-cluster.ts";
import { openStomp, patience, webSocketUrlOf } from "./stomp-client.ts";

export function testStompFrames(cluster: ProtocolCluster<"stomp" | "amqp">): void {
  const webSocketUrl = webSocketUrlOf(cluster);

  test("each frame is one WebSocket message, which is text if it is valid UTF-8", async () => {
    const socket = new WebSocket(webSocketUrl, ["v12.stomp"]);
    onTestFinished(() => socket.close());
    const received: unknown[] = [];
    socket.onmessage = ({ data }) => received.push(data);
    await new Promise((resolve) => socket.addEventListener("open", resolve));
    socket.send(
      "CONNECT\naccept-version:1.2\nhost:not-a-virtual-host\n\n\0SUBSCRIBE\nid:1\ndestination:/topic/ws\n\n\0",
    );
    socket.send(
      Buffer.from("SEND\ndestination:/topic/ws\n\n\xc3\xa9\0SEND\ndestination:/topic/ws\n\n\xff\0", "latin1"),
    );
    await expect.poll(() => received.length, patience).toBe(3);
    const texts = [/^CONNECTED\n[^\0]*\0$/, /^MESSAGE\n[^\0]*\n\né\0$/].map((frame) => expect.stringMatching(frame));
    expect(received).toEqual([...texts, expect.any(Blob)]);
  });

  test("deleting a queue ends its subscribers, and a connection that knew it creates it again", async () => {
    const [sender, receiver] = [await openStomp(cluster.ports.stomp[0]!), await openStomp(webSocketUrl)];
    const inbox = await receiver.subscribe("/queue/doomed");
    await sender.send("/queue/doomed", "before");
    await inbox.bodies(1);
    const connection = await amqplib.connect(`amqp://${cluster.protocolAddresses.amqp[2]}`);
    onTestFinished(() => connection.close());
    await (await connection.createChannel()).deleteQueue("doomed");
    expect((await receiver.closed)?.headers.message).toBe("Server cancelled subscription");
    await sender.send("/queue/doomed", ["a", "b", "c"]);
    expect(await (await sender.subscribe("/queue/doomed")).bodies(3)).toEqual(["a", "b", "c"]);
  });

  test("`host` selects a virtual host if it is no host name, or if a client has named something in it", async () => {
    const connection = await amqplib.connect(`amqp://${cluster.protocolAddresses.amqp[0]}/broker.test`);
    onTestFinished(() => connection.close());
    const channel = await connection.createChannel();
    const on = (host: string) => openStomp(cluster.ports.stomp[0]!, { connectHeaders: { host } });
    const [main, fresh] = [await (await on("/")).subscribe("/topic/h"), await (await on("/new")).subscribe("/topic/h")];
    // This needs no ACL, so it must not divert other users' connections.
    await channel.assertQueue("", { exclusive: true });
    await (await on("broker.test")).send("/topic/h", "by default");
    await channel.assertExchange("named", "fanout");
    for (const host of ["broker.test", "vhost:/new", "/"]) await (await on(host)).send("/topic/h", host);
    expect([await main.bodies(2), await fresh.bodies(1)]).toEqual([["by default", "/"], ["vhost:/new"]]);
  });

  test("a transaction that names a missing queue stores none of its messages", async () => {
    const [sender, receiver] = [await openStomp(cluster.ports.stomp[0]!), await openStomp(webSocketUrl)];
    const inbox = await receiver.subscribe("/queue/atomic");
    const { id, commit } = sender.stomp.begin();
    for (const destination of ["/queue/atomic", "/amq/queue/missing"])
      sender.stomp.publish({ destination, body: "half", headers: { transaction: id } });
    commit();
    expect((await sender.closed)?.headers.message).toBe("not_found");
    await receiver.send("/queue/atomic", "later");
    expect(await inbox.bodies(1)).toEqual(["later"]);
  });

  const connectFrame = "CONNECT\naccept-version:1.2\n\n\0";
  test.each([
    ["CONNECT\naccept-version:2.0\n\n\0", /^ERROR\n.*version:1.0,1.1,1.2\n/s],
    ["SEND\ndestination:/queue/a\n\n\0", /^ERROR\n.*SEND came before CONNECT/s],
    ["CONNECT\naccept-version:1.1\nheart-beat:1,0\n\n\0", /heart-beat:0,500\n.*ERROR\n.*sent nothing for 1000 ms/s],
    [`${connectFrame}ACK\nid:7\n\n\0`, /got no message "7"/],
    [`${connectFrame}COMMIT\ntransaction:t\nreceipt:r\n\n\0`, /ERROR\n.*receipt-id:r\n.*"t" is not open/s],
    [`${connectFrame}SUBSCRIBE\nid:1\ndestination:/topic/a\nselector:a ==\n\n\0`, /ERROR\n.*selector/s],
    [
      `${connectFrame}SEND\ndestination:/topic/a\nreceipt:1\n\n\0SEND\ndestination:/amq/queue/none\nreceipt:2\n\n\0DISCONNECT\nreceipt:3\n\n\0`,
      /RECEIPT\nreceipt-id:1\n\n\0ERROR\n.*receipt-id:2\n\nthere is no queue "none"\0$/s,
    ],
  ])("the input %j ends with an ERROR", async (input, output) => {
    const socket = connect(cluster.ports.stomp[2]!, "127.0.0.1");
    socket.write(input);
    expect(await text(socket)).toMatch(output);
  });
}
