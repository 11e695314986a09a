// Kafka's numeric codes for the SCRAM mechanisms.

import { ClusterError, type ScramMechanism, scramMechanisms } from "@varve/model";

export const mechanismCodes: Readonly<Record<ScramMechanism, number>> = { "SCRAM-SHA-256": 1, "SCRAM-SHA-512": 2 };

/**
 * Converts Kafka's code for a SCRAM mechanism to its name.
 * @throws {ClusterError} UNSUPPORTED_SASL_MECHANISM
 */
export function toMechanism(code: number): ScramMechanism {
  const mechanism = scramMechanisms.find((candidate) => mechanismCodes[candidate] === code);
  if (mechanism === undefined)
    throw new ClusterError("UNSUPPORTED_SASL_MECHANISM", `${code} is not the code of a SCRAM mechanism`);
  return mechanism;
}
