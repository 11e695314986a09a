// The error for a setting whose problem shows only at startup, such as an unreadable file.

export class ConfigError extends Error {
  override readonly name = "ConfigError";
}
