// The frames of MQTT, NATS, Redis, STOMP and ZeroMQ. Shop's connections stay open until bill has published.

import { readFileSync } from "node:fs";
import { packetTypes } from "../../../../packages/gateways/mqtt/test/tables.ts";
import { commandTable } from "../../../../packages/gateways/redis/test/tables.ts";
import { commands } from "../../../../packages/gateways/stomp/test/tables.ts";
import { pairings } from "../../../../packages/gateways/zeromq/test/tables.ts";
import type { Names, Surface } from "../names.ts";
import { type FieldRules, valueByRule } from "./fields.ts";

/** A frame, or how to derive it from the input so far. */
type Frame = string | ((input: string) => string);
type Scripts = Readonly<Record<string, (names: Names) => readonly Frame[]>>;

interface Dialect {
  readonly name: string;
  readonly rows: readonly string[];
  readonly scripts: Scripts;
  /** Matches an error in the node's output. */
  readonly error: RegExp;
  /** The rows after which the node closes the connection. */
  readonly goodbyes?: readonly string[];
  readonly rejections?: Surface["rejections"];
  login(names: Names, row: string): string;
}

function surfaceOf({ scripts, error, goodbyes = [], login, ...surface }: Dialect): Surface {
  return {
    ...surface,
    entryOf: (row) =>
      scripts[row] &&
      ((names) => {
        const frames = [login(names, row), ...scripts[row]!(names)];
        return async (caller) => {
          const line = await caller.dial(surface.name);
          for (const frame of frames) {
            if (line.isClosed) break;
            line.write(typeof frame === "string" ? frame : frame(line.input));
            await caller.settle();
          }
          const found = error.exec(line.input);
          if (found !== null) throw new Error(JSON.stringify(found[0]));
          if (line.isClosed && !goodbyes.includes(row)) throw new Error("the node closed the connection");
        };
      }),
  };
}

const bytes = String.fromCharCode;
const short = (text: string) => bytes(text.length) + text;
const field = (text: string) => `\0${short(text)}`;
const subject = (names: Names) => names.of("subject");
/** Shop's own subject, or with bill as the tenant a filter for all subjects. */
const filter = (names: Names, all: string) => (names.tenant === "shop" ? subject(names) : all);

const packet = (first: number, body: string) =>
  bytes(first, ...(body.length < 128 ? [body.length] : [128 | (body.length & 127), body.length >> 7])) + body;
/** A retained message with a response topic. */
const mqttPublish = (names: Names, qos: number) =>
  packet(
    0x31 | (qos << 1),
    `${field(subject(names))}\0\x01${short(`\x08${field(names.of("subject", "reply"))}`)}from-shop`,
  );
const mqttSubscribe = (text: string) => packet(0x82, `\0\x02\0${field(text)}\x02`);
const mqttEcho = (names: Names, qos: number) => [mqttSubscribe(subject(names)), mqttPublish(names, qos)];
const mqttAck = (first: number) => packet(first, "\0\x01");

export const mqttPackets: Surface = surfaceOf({
  name: "mqtt",
  rows: Object.keys(packetTypes).filter((name) => !/^(connack|suback|unsuback|pingresp)$/.test(name)),
  // A reason code from 0x80 on, in CONNACK, PUBACK, PUBREC, SUBACK or DISCONNECT.
  error: /(^ .\0|[@P].\0.|\x90.\0.(\0|[^\0][^\x80-\xff]+)|\xe0.)[\x80-\xa2].*/s,
  goodbyes: ["connect", "disconnect"],
  login(names, row) {
    const hasWill = row.endsWith("connect");
    const will = hasWill ? `\0${field(subject(names))}${field("from-shop")}` : "";
    const clientId = field(hasWill ? `${names.tenant}-mqtt5` : "");
    return packet(
      0x10,
      `${field("MQTT")}\x05${hasWill ? "\xc6" : "\xc2"}\0\0\0${clientId}${will}${field("shop")}${field("shop-password")}`,
    );
  },
  scripts: {
    connect: () => [],
    publish: (names) => [mqttPublish(names, 1)],
    puback: (names) => [...mqttEcho(names, 1), mqttAck(0x40)],
    pubrel: (names) => [mqttPublish(names, 2), mqttAck(0x62)],
    pubrec: (names) => [...mqttEcho(names, 2), mqttAck(0x62), mqttAck(0x50)],
    pubcomp: (names) => [...mqttEcho(names, 2), mqttAck(0x62), mqttAck(0x50), mqttAck(0x70)],
    subscribe: (names) => ["", "$share/workers-mqtt5/"].map((share) => mqttSubscribe(share + filter(names, "#"))),
    unsubscribe: (names) => [packet(0xa2, `\0\x02\0${field(`$share/workers-mqtt5/${subject(names)}`)}`)],
    pingreq: () => [packet(0xc0, "")],
    disconnect: () => [packet(0xe0, "\x04")],
    auth: () => [packet(0xf0, "")],
  },
  rejections: { auth: /without an authentication method/ },
});

/** NATS has no table: its parser's result type lists the operations. */
const natsCodec = readFileSync(new URL("../../../../packages/gateways/nats/src/codec.ts", import.meta.url), "utf8");

export const natsOperations: Surface = surfaceOf({
  name: "nats",
  rows: natsCodec.match(/(?<=readonly kind: (?:"\w+" \| )*")\w+/g)!,
  error: /-ERR.*/,
  login: () => 'CONNECT {"user":"shop","pass":"shop-password","headers":true,"no_responders":true}\r\n',
  scripts: {
    connect: () => [],
    ping: () => ["PING\r\n"],
    pong: () => ["PONG\r\n"],
    pub: (names) => [
      `PUB ${subject(names)} ${names.of("subject", "reply")} 9\r\nfrom-shop\r\n`,
      `HPUB ${subject(names)} 12 21\r\nNATS/1.0\r\n\r\nfrom-shop\r\n`,
    ],
    sub: (names) => [`SUB ${filter(names, ">")} 1\r\n`, `SUB ${filter(names, ">")} workers-nats 2\r\n`],
    unsub: (names) => [`SUB ${subject(names)} workers-nats 1\r\n`, "UNSUB 1\r\n"],
  },
});

const redisRules: FieldRules = [
  [/publish$/, (names: Names) => [`% ${subject(names)} from-shop`]],
  [/subscribe$/, (names: Names) => [`% ${filter(names, "*")}`]],
  [/^pubsub$/, (names: Names) => ["% channels", "% shardchannels", "% numpat", `% numsub ${subject(names)}`]],
  [/^(exec|discard)$/, (names: Names) => ["multi", `publish ${subject(names)} from-shop`, "%"]],
  [/^auth$/, ["% shop shop-password"]],
  [/^(echo|select|hello)$/, ["% 3"]],
  [/^(client|cluster)$/, ["% info"]],
  [/^config$/, ["% get *"]],
  [/^/, ["%"]],
];

/** The command's inline requests. In the rules, `%` stands for its name. */
const redisScript = (command: string) => (names: Names) =>
  (valueByRule(redisRules, command, names)![0] as string[]).map((line) => `${line.replace(/^%/, command)}\r\n`);

export const redisCommands: Surface = surfaceOf({
  name: "redis",
  rows: [...commandTable.keys()],
  error: /^-[A-Z].*/m,
  goodbyes: ["quit"],
  login: () => "auth shop shop-password\r\n",
  scripts: Object.fromEntries([...commandTable.keys()].map((command) => [command, redisScript(command)])),
  rejections: { cluster: /cluster support/ },
});

const stomp = (...lines: string[]) => `${lines.join("\n")}\n\n\0`;
const stompQueue = (names: Names) => `destination:/queue/${names.of("amqp")}`;
const stompDestinations = (names: Names) => [
  stompQueue(names),
  `destination:/exchange/${names.of("exchange")}/key`,
  `destination:/topic/${subject(names)}`,
];
const stompSubscribe = (destination: string, id = 0) => stomp("SUBSCRIBE", `id:${id}`, "ack:client", destination);
const stompSettle = (command: string) => (names: Names) => [
  stompSubscribe(stompQueue(names)),
  (input: string) => stomp(command, `id:${/\nack:(.*)/.exec(input)?.[1]}`, "requeue:false"),
];
const stompTransaction =
  (...ends: string[]) =>
  (names: Names) =>
    ["BEGIN", `SEND\n${stompQueue(names)}`, ...ends].map((head) => stomp(head, "transaction:1"));

export const stompFrames: Surface = surfaceOf({
  name: "stomp",
  rows: commands,
  error: /ERROR\n.*/s,
  goodbyes: ["DISCONNECT"],
  login: (names, row) =>
    stomp(
      row === "STOMP" ? row : "CONNECT",
      "accept-version:1.2",
      // A plain name and one after `vhost:` are resolved differently.
      `host:${row === "STOMP" || row === "SEND" ? "" : "vhost:"}${names.host}`,
      "login:shop",
      "passcode:shop-password",
    ),
  scripts: {
    CONNECT: () => [],
    STOMP: () => [],
    DISCONNECT: () => [stomp("DISCONNECT")],
    SEND: (names) => stompDestinations(names).map((destination) => stomp("SEND", destination)),
    SUBSCRIBE: (names) => stompDestinations(names).map(stompSubscribe),
    UNSUBSCRIBE(names) {
      const durable = ["id:0", "durable:true", "auto-delete:false", `x-queue-name:${names.unused("amqp")}`];
      return [stomp("SUBSCRIBE", `destination:/topic/${subject(names)}`, ...durable), stomp("UNSUBSCRIBE", ...durable)];
    },
    ACK: stompSettle("ACK"),
    NACK: stompSettle("NACK"),
    BEGIN: stompTransaction(),
    COMMIT: stompTransaction("COMMIT"),
    ABORT: stompTransaction("ABORT"),
  },
});

const zmtpCommand = (name: string, body: string) => `\x04${short(short(name) + body)}`;
const zmtpMessage = (names: Names) => `\x01${short(subject(names))}\0${short("from-shop")}`;

const zeromqScript = (type: string) => (names: Names) => {
  const initiate = zmtpCommand("INITIATE", `${short("Socket-Type")}\0\0\0${short(type)}`);
  if (type.endsWith("SUB")) return [initiate, zmtpCommand("SUBSCRIBE", filter(names, ""))];
  if (/PUB|PUSH/.test(type)) return [initiate, zmtpMessage(names)];
  return /REQ|DEALER/.test(type) ? [initiate, `\x01\0${zmtpMessage(names)}`] : [initiate];
};

export const zeromqSockets: Surface = surfaceOf({
  name: "zeromq",
  rows: [...pairings.keys()],
  error: /ERROR.*/s,
  login: () =>
    `\xff${"\0".repeat(8)}\x7f\x03\x01PLAIN`.padEnd(64, "\0") +
    zmtpCommand("HELLO", short("shop") + short("shop-password")),
  scripts: Object.fromEntries([...pairings.keys()].map((type) => [type, zeromqScript(type)])),
});
