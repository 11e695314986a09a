// Warns about the fields that the gateway accepts, as earlier releases did, but does not act on.

import type * as messages from "../wire/messages.ts";
import type { Decoded } from "../wire/schema.ts";
import type { Registries } from "./registries.ts";

type Fields = Partial<Decoded<typeof messages.topic> & Decoded<typeof messages.subscription>>;

/**
 * Logs a warning for each field that is set but has no effect.
 * @param message a topic, a subscription or a snapshot, as a client gave it.
 */
export function warnOfInertFields({ gateway }: Registries, message: Fields | undefined): void {
  const { messageStoragePolicy: storage, expirationPolicy, pushConfig, tags } = message ?? {};
  const warn = (name: string) => gateway.ignoredOptions.warn("pubsub", "field", name);
  if (storage?.allowedPersistenceRegions.length || storage?.enforceInTransit) warn("message_storage_policy");
  if (expirationPolicy?.ttl) warn("expiration_policy");
  if (tags) warn("tags");
  for (const [name, value] of pushConfig?.attributes ?? [])
    if (name !== "x-goog-version" || value !== "v1") warn(`push_config.attributes.${name}`);
}
