// MQTT 3.1, 3.1.1 and 5 packets as bytes.

export { checkFirstByte, decodeConnect, decodePacket, packetLength, peekVersion } from "./decode.ts";
export {
  encodeAck,
  encodeConnack,
  encodeDisconnect,
  encodeSuback,
  encodeUnsuback,
  pingresp,
  type Recipient,
} from "./encode.ts";
export type * from "./packets.ts";
export { anyTopic, isTopicName, parseTopicFilter } from "./topics.ts";
