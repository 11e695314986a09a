// Virtual hosts, exchanges, bindings and queues, which AMQP and STOMP share. Design: docs/decisions/0047-exchanges.md.

export { exchangeApiOf } from "./admin/api.ts";
export { argumentsJson, parseArguments, parsePolicy, plainValueOf } from "./admin/json-arguments.ts";
export { type ManagedQueue, Management } from "./admin/management.ts";
export type * from "./contract.ts";
export { ExchangeError, type ExchangeErrorKind, InequivalentError } from "./errors.ts";
export { type Address, bindingKeyOf, formatAddress, parseAddress, topicExchange } from "./message/address.ts";
export { deathHeaders } from "./message/death-headers.ts";
export type * from "./message/message.ts";
export { selectorBytesOf, selectorOf } from "./message/selector.ts";
export * from "./rabbitmq.ts";
export { QueueFullError } from "./sending/length-limit.ts";
export { awaitAcks } from "./session/await-acks.ts";
export type { ListedConnection, ListedConsumer } from "./session/directory.ts";
export { exchangesOf } from "./session/exchanges.ts";
export type { QueueFigures } from "./stores/contract.ts";
export type { BindingEntry, ExchangeEntry, PolicyEntry, QueueEntry } from "./topology/entries.ts";
export { topicNameOf } from "./topology/names.ts";
export { compilePattern } from "./topology/pattern.ts";
export { reapExchanges } from "./topology/reaper.ts";
export { bindingDigestOf } from "./topology/values.ts";
export { hostResourceOf } from "./topology/visibility.ts";
