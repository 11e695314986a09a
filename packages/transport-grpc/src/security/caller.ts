// The client's `SecurityApi` over one connection.

import type { SecurityApi } from "@varve/api";
import { callUnary, type UnaryCalls } from "../call-unary.ts";
import * as operations from "./operations.ts";

export function securityCaller(calls: UnaryCalls): SecurityApi {
  async function call<Request, Result>(
    operation: operations.SecurityOperation<Request, Result>,
    request: Request,
    signal: AbortSignal,
  ): Promise<Result> {
    return operation.decodeResult(await callUnary(calls, operation.path, operation.encodeRequest(request), signal));
  }
  return {
    listUsers: (signal) => call(operations.listUsers, {}, signal),
    alterUsers: (changes, signal) => call(operations.alterUsers, changes, signal),
    listAcls: (filter, signal) => call(operations.listAcls, filter, signal),
    createAcls: (acls, signal) => call(operations.createAcls, acls, signal),
    deleteAcls: (filters, signal) => call(operations.deleteAcls, filters, signal),
    listQuotas: (signal) => call(operations.listQuotas, {}, signal),
    alterQuotas: (changes, validateOnly, signal) => call(operations.alterQuotas, { changes, validateOnly }, signal),
    syncAccess: (signal) => call(operations.syncAccess, {}, signal),
    testAccess: (query, signal) => call(operations.testAccess, query, signal),
    describeCaller: (signal) => call(operations.describeCaller, {}, signal),
  };
}
