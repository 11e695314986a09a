// Reads a request's AWS Signature Version 4, from its Authorization header or a presigned URL, and
// builds the string that the client must have signed. The node's login checks it against the key.

import type { HttpRequest } from "@varve/listener";
import { bytesOfSubject, toHex } from "@varve/model";
import type { Hashing } from "@varve/runtime";
import type { RequestSignature } from "@varve/security";
import { quoted, SqsError } from "../errors.ts";
import { sqsClockSkewMsMax, sqsPresignedSecondsMax } from "../limits.ts";
import { type Parameter, parseForm, splitTarget } from "../wire/form.ts";
import { integerOf } from "../wire/input.ts";

/** The parts of an AWS request signature, as the client sent them. */
interface Claims {
  readonly algorithm: string | undefined;
  readonly credential: string | undefined;
  readonly signedHeaders: string | undefined;
  readonly signature: string | undefined;
  readonly date: string | undefined;
  /** How long after its date the signature holds. */
  readonly lifetimeMs: number;
}

type SignedRequest = Pick<HttpRequest, "method" | "target" | "headers" | "body">;

const algorithm = "AWS4-HMAC-SHA256";
const services: readonly string[] = ["sqs", "sns", "sts"];
const credentialForm = /^([^/]{1,128})\/(\d{8})\/([\w-]{0,64})\/([\w-]{1,64})\/aws4_request$/;
const dateForm = /^(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)(\d\d)Z$/;

const incomplete = (message: string): SqsError => new SqsError("IncompleteSignature", message);
const mismatch = (message: string): SqsError => new SqsError("SignatureDoesNotMatch", message);

/** Reads the AWS region that the client was configured with from the request's signature, without verifying that. */
export function regionOf({ headers }: SignedRequest): string {
  return /\/\d{8}\/([\w-]{1,64})\//.exec(headers.get("authorization") ?? "")?.[1] ?? "us-east-1";
}

/**
 * Parses a request's AWS signature.
 * @returns undefined for an unsigned request.
 * @throws {SqsError} if it is malformed or out of date.
 */
export function readSignature(request: SignedRequest, hashing: Hashing, nowMs: number): RequestSignature | undefined {
  const { path, query } = splitTarget(request.target);
  const parameters = parseForm(query);
  const claims = claimsOfHeaders(request.headers) ?? claimsOfQuery(new Map(parameters));
  if (claims === undefined) return undefined;
  const { credential = "", signedHeaders, signature = "", date = "" } = claims;
  if (claims.algorithm !== algorithm) throw incomplete(`the request must be signed with ${algorithm}`);
  const [, accessKeyId, day, , service] = credentialForm.exec(credential) ?? [];
  if (accessKeyId === undefined || signedHeaders === undefined || !/^[\da-f]{64}$/.test(signature))
    throw incomplete("the Credential, SignedHeaders or Signature of the request is missing or malformed");
  if (!services.includes(service ?? ""))
    throw mismatch(`the credential is scoped to ${quoted(String(service))}, not to sqs, sns or sts`);
  checkDate(date, claims.lifetimeMs, nowMs);
  if (day !== date.slice(0, 8)) throw mismatch("the day of the credential's scope is not that of X-Amz-Date");

  const sha256 = (bytes: Uint8Array) => toHex(hashing.hash("sha256", bytes));
  const canonicalRequest = [
    request.method,
    canonicalPath(path),
    canonicalQuery(parameters),
    canonicalHeaders(request.headers, signedHeaders.split(";")),
    signedHeaders,
    sha256(request.body),
  ].join("\n");
  const scope = credential.slice(accessKeyId.length + 1);
  const stringToSign = [algorithm, date, scope, sha256(bytesOfSubject(canonicalRequest))].join("\n");
  return { accessKeyId, scope, stringToSign, signature };
}

function claimsOfHeaders(headers: SignedRequest["headers"]): Claims | undefined {
  const authorization = headers.get("authorization");
  if (authorization === undefined) return undefined;
  const [scheme, ...parts] = authorization.split(/[ ,]+/);
  const part = (name: string) => parts.find((one) => one.startsWith(`${name}=`))?.slice(name.length + 1);
  return {
    algorithm: scheme,
    credential: part("Credential"),
    signedHeaders: part("SignedHeaders"),
    signature: part("Signature"),
    date: headers.get("x-amz-date"),
    lifetimeMs: sqsClockSkewMsMax,
  };
}

function claimsOfQuery(parameters: ReadonlyMap<string, string>): Claims | undefined {
  if (!parameters.has("X-Amz-Signature")) return undefined;
  const seconds = integerOf(parameters.get("X-Amz-Expires") ?? sqsClockSkewMsMax / 1_000, 1, sqsPresignedSecondsMax);
  if (seconds === undefined) throw incomplete(`X-Amz-Expires must be from 1 to ${sqsPresignedSecondsMax}`);
  return {
    algorithm: parameters.get("X-Amz-Algorithm"),
    credential: parameters.get("X-Amz-Credential"),
    signedHeaders: parameters.get("X-Amz-SignedHeaders"),
    signature: parameters.get("X-Amz-Signature"),
    date: parameters.get("X-Amz-Date"),
    lifetimeMs: seconds * 1_000,
  };
}

/** Rejects a signature that is out of date. SDKs recognize the first words of these errors. */
function checkDate(date: string, lifetimeMs: number, nowMs: number): void {
  const ageMs = nowMs - unixMsOf(date);
  const distance = `${Math.round(Math.abs(ageMs) / 1_000)} s`;
  if (ageMs > lifetimeMs)
    throw mismatch(`Signature expired: ${date} is ${distance} before this node's time; check the client's clock`);
  if (-ageMs > sqsClockSkewMsMax)
    throw mismatch(`Signature not yet current: ${date} is ${distance} after this node's time; check the clocks`);
}

function unixMsOf(date: string): number {
  const match = dateForm.exec(date);
  if (match === null) throw incomplete("X-Amz-Date is missing, or not in the form 20260131T235959Z");
  const [year = 0, month = 0, day = 0, hour = 0, minute = 0, second = 0] = match.slice(1).map(Number);
  return Date.UTC(year, month - 1, day, hour, minute, second);
}

/**
 * Returns a request's path in the form that is signed. It is already percent-encoded, and every service but S3
 * encodes it once more.
 */
function canonicalPath(path: string): string {
  return path.replace(/\/+/g, "/").split("/").map(percentEncode).join("/");
}

function canonicalQuery(parameters: readonly Parameter[]): string {
  // The last of a repeated name counts, and the sorted form would not fix which that is.
  if (new Map(parameters).size < parameters.length) throw incomplete("a signed URL must not repeat a parameter");
  return parameters
    .filter(([name]) => name !== "X-Amz-Signature")
    .map(([name, value]) => [percentEncode(name), percentEncode(value)] as const)
    .sort(([one], [other]) => (one < other ? -1 : 1))
    .map((pair) => pair.join("="))
    .join("&");
}

function canonicalHeaders(headers: SignedRequest["headers"], names: readonly string[]): string {
  // With an unsigned target, a captured GetQueueAttributes could be replayed as DeleteQueue.
  for (const name of ["host", "x-amz-target"])
    if (headers.has(name) && !names.includes(name)) throw incomplete(`the ${name} header must be signed`);
  if (new Set(names).size < names.length) throw incomplete("SignedHeaders repeats a name");
  return names.map((name) => `${name}:${(headers.get(name) ?? "").replace(/[ \t]+/g, " ")}\n`).join("");
}

function percentEncode(text: string): string {
  return encodeURIComponent(text).replace(/[!'()*]/g, (one) => `%${one.charCodeAt(0).toString(16).toUpperCase()}`);
}
