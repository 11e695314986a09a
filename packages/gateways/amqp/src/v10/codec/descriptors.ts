// The codes of the described types that the gateway reads or writes.

export const codes = {
  open: 0x10,
  begin: 0x11,
  attach: 0x12,
  flow: 0x13,
  transfer: 0x14,
  disposition: 0x15,
  detach: 0x16,
  end: 0x17,
  close: 0x18,
  error: 0x1d,
  received: 0x23,
  accepted: 0x24,
  rejected: 0x25,
  released: 0x26,
  modified: 0x27,
  source: 0x28,
  target: 0x29,
  coordinator: 0x30,
  declare: 0x31,
  discharge: 0x32,
  declared: 0x33,
  transactionalState: 0x34,
  saslMechanisms: 0x40,
  saslInit: 0x41,
  saslChallenge: 0x42,
  saslResponse: 0x43,
  saslOutcome: 0x44,
  header: 0x70,
  deliveryAnnotations: 0x71,
  messageAnnotations: 0x72,
  properties: 0x73,
  applicationProperties: 0x74,
  data: 0x75,
  amqpSequence: 0x76,
  amqpValue: 0x77,
  footer: 0x78,
  sqlFilter: 0x120,
  propertiesFilter: 0x173,
  applicationPropertiesFilter: 0x174,
  noLocalFilter: 0x468c_0000_0003,
  selectorFilter: 0x468c_0000_0004,
} as const;

const codesByName = new Map<string, number>(
  Object.entries(codes).map(([key, code]) => {
    const name = key.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`);
    return [`${code > 0xffff_ffff ? "apache.org" : "amqp"}:${name}`, code];
  }),
);

/** Returns the numeric code of a symbolic descriptor such as `amqp:open:list`, or -1 if it is unknown. */
export function codeOfSymbol(symbol: string): number {
  return codesByName.get(symbol) ?? codesByName.get(symbol.slice(0, symbol.lastIndexOf(":"))) ?? -1;
}
