// Logs in the caller of one request. An earlier request on its connection counts for nothing, since a
// proxy may share that connection between clients.

import type { Credentials, HttpRequest } from "@varve/listener";
import { ClusterError } from "@varve/model";
import type { Session } from "@varve/security";
import { SqsError } from "../errors.ts";
import type { SqsPorts } from "../ports.ts";
import { readSignature } from "./signature.ts";

const noCredentials: Credentials = { kind: "none" };

/**
 * Identifies the caller of an AWS request.
 * @throws {SqsError | ClusterError}
 */
export async function logIn(
  request: HttpRequest,
  { hashing, clock }: SqsPorts,
  checksSignatures: boolean,
): Promise<Session<unknown>> {
  const signature = checksSignatures ? readSignature(request, hashing, clock.wallMs()) : undefined;
  try {
    return await request.connection.login(signature ? { kind: "signature", ...signature } : noCredentials);
  } catch (error) {
    if (!(error instanceof ClusterError) || error.code !== "SASL_AUTHENTICATION_FAILED") throw error;
    if (signature === undefined) throw new SqsError("MissingAuthenticationToken", error.message);
    const isWrong = error.details?.reason === "wrong-signature";
    throw new SqsError(isWrong ? "SignatureDoesNotMatch" : "InvalidClientTokenId", error.message);
  }
}
