// Finds what the application has registered through `@opentelemetry/api`, without loading it.

/** Every copy of the API's major version 1 shares its registrations under this key. */
const registryKey = Symbol.for("opentelemetry.js.api.1");

export function registeredOpenTelemetry(): object | undefined {
  return (globalThis as { [registryKey]?: object })[registryKey];
}
